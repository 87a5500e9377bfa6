package dev.assetmanagerd.tls;

import java.net.URI;
import java.security.cert.CertificateException;
import java.security.cert.X509Certificate;
import java.util.List;
import java.util.Optional;

/**
 * Identifies nodes and other peers by their certificates.
 *
 * <p>With certificates in files, a server's certificate must match its host name. With SPIFFE,
 * every peer is identified by the only URI in its certificate. The URI must be in this program's
 * own trust domain, because the authorities may also serve others. Immutable.
 */
public final class PeerCertificateRules {
  private static final int SIGNS_CERTIFICATES = 5;
  private static final int SIGNS_REVOCATIONS = 6;

  private final NodeCertificateNames nodes;
  private final Optional<NodeCertificateNames> domain;

  private PeerCertificateRules(NodeCertificateNames nodes, Optional<NodeCertificateNames> domain) {
    this.nodes = nodes;
    this.domain = domain;
  }

  /**
   * Rules for certificates in files. Servers need their host name in the certificate, and nodes
   * also one of these names.
   */
  public static PeerCertificateRules byHost(NodeCertificateNames nodes) {
    return new PeerCertificateRules(nodes, Optional.empty());
  }

  /**
   * Rules for SPIFFE.
   *
   * @param own this program's certificate
   * @param nodes SPIFFE IDs of the nodes; if empty, all nodes have the same ID as this program
   * @throws IllegalArgumentException when the certificate has no SPIFFE ID
   */
  public static PeerCertificateRules bySpiffeId(X509Certificate own, List<String> nodes) {
    String id = spiffeId(own);
    return new PeerCertificateRules(
        new NodeCertificateNames(nodes.isEmpty() ? List.of(id) : nodes), domainOf(id));
  }

  private static String spiffeId(X509Certificate own) {
    List<String> uris = NodeCertificateNames.uris(own);
    if (uris.size() != 1 || !uris.getFirst().startsWith("spiffe://")) {
      throw new IllegalArgumentException(
          "the certificate must have exactly one URI, a SPIFFE ID: " + uris);
    }
    return uris.getFirst();
  }

  private static Optional<NodeCertificateNames> domainOf(String id) {
    return Optional.of(new NodeCertificateNames(List.of(trustDomain(id) + "/*")));
  }

  private static String trustDomain(String id) {
    return "spiffe://" + URI.create(id).getRawAuthority();
  }

  /** Whether a server's certificate must match its host name. */
  boolean byHost() {
    return domain.isEmpty();
  }

  /** Whether a certificate of a trusted authority belongs to a node. */
  public boolean isNode(X509Certificate certificate) {
    return nodes.match(certificate);
  }

  /**
   * Fails unless a certificate of a trusted authority belongs to a node.
   *
   * @throws CertificateException saying whose it is
   */
  void requireNode(X509Certificate certificate) throws CertificateException {
    requireKnown(certificate);
    nodes.require(certificate);
  }

  /**
   * With SPIFFE, fails unless a certificate of a trusted authority has one of the IDs. With files,
   * the host name identifies a server.
   */
  void requireServer(X509Certificate certificate, SpiffeServerIds ids) throws CertificateException {
    requireKnown(certificate);
    if (!byHost()) {
      ids.require(certificate, trustDomain(spiffeId(certificate))); // it is in our own domain
    }
  }

  /**
   * Fails if a certificate of a trusted authority does not identify its owner, or is of another
   * trust domain.
   *
   * @throws CertificateException saying whose it is
   */
  void requireKnown(X509Certificate certificate) throws CertificateException {
    if (domain.isEmpty()) {
      return;
    }
    boolean[] usage = certificate.getKeyUsage();
    if (certificate.getBasicConstraints() >= 0
        || (usage != null && (usage[SIGNS_CERTIFICATES] || usage[SIGNS_REVOCATIONS]))) {
      throw new CertificateException(
          "the certificate of %s is a CA certificate, which cannot identify a client or node"
              .formatted(NodeCertificateNames.holder(certificate)));
    }
    if (NodeCertificateNames.uris(certificate).size() != 1) {
      throw new CertificateException(
          "the certificate of %s must have exactly one SPIFFE ID, but has %s"
              .formatted(
                  NodeCertificateNames.holder(certificate),
                  NodeCertificateNames.uris(certificate)));
    }
    if (!domain.get().match(certificate)) {
      throw new CertificateException(
          "%s is not in this trust domain: %s"
              .formatted(NodeCertificateNames.holder(certificate), domain.get()));
    }
  }

  /** Whether there are names that identify nodes. */
  boolean knowsNodes() {
    return !nodes.isEmpty();
  }
}
