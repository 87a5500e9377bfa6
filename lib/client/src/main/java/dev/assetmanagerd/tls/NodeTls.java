package dev.assetmanagerd.tls;

import com.linecorp.armeria.common.TlsKeyPair;
import com.linecorp.armeria.common.TlsProvider;
import io.grpc.netty.GrpcSslContexts;
import io.grpc.util.AdvancedTlsX509KeyManager;
import io.grpc.util.AdvancedTlsX509TrustManager;
import io.grpc.util.AdvancedTlsX509TrustManager.SslSocketAndEnginePeerVerifier;
import io.netty.handler.ssl.OpenSslSessionContext;
import io.netty.handler.ssl.SslContext;
import io.netty.handler.ssl.SslContextBuilder;
import java.io.IOException;
import java.net.Socket;
import java.security.GeneralSecurityException;
import java.security.cert.CertificateException;
import java.security.cert.CertificateExpiredException;
import java.security.cert.X509Certificate;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;
import javax.net.ssl.SSLEngine;
import javax.net.ssl.SSLException;
import javax.net.ssl.X509ExtendedKeyManager;
import javax.net.ssl.X509ExtendedTrustManager;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * TLS for the servers and clients of a node. It follows a {@link TlsIdentitySource}: new
 * connections use the current identity, and existing ones do not change.
 *
 * <p>Thread-safe.
 */
public final class NodeTls implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(NodeTls.class);

  private final TlsIdentitySource source;
  private final PeerCertificateRules rules;
  private final List<String> protocols;
  private final AdvancedTlsX509KeyManager keys = new AdvancedTlsX509KeyManager();
  private final AdvancedTlsX509TrustManager nodes;
  private final AdvancedTlsX509TrustManager known;
  private final ConnectionSecurity toNodes;
  private final boolean ofNode;

  /**
   * @param source source of the identity; closed together with this object
   * @param rules rules for the certificates of others
   * @param protocols accepted versions of TLS, such as {@code TLSv1.3}
   * @throws IllegalStateException if this Java runtime does not support TLS as needed
   */
  public NodeTls(TlsIdentitySource source, PeerCertificateRules rules, List<String> protocols) {
    this(source, rules, protocols, true);
  }

  /**
   * @param ofNode false for an agent, whose certificate must not be a node's
   */
  public NodeTls(
      TlsIdentitySource source,
      PeerCertificateRules rules,
      List<String> protocols,
      boolean ofNode) {
    this.ofNode = ofNode;
    this.source = source;
    this.rules = rules;
    this.protocols = List.copyOf(protocols);
    try {
      this.nodes = trusting(rules::requireNode);
      this.known = trusting(rules::requireKnown);
      source.follow(this::take);
      this.toNodes = trustingServers(nodes);
    } catch (GeneralSecurityException e) {
      throw new IllegalStateException("TLS cannot be set up: " + e, e);
    }
  }

  private ConnectionSecurity trustingServers(AdvancedTlsX509TrustManager servers) {
    try {
      SslContext context =
          GrpcSslContexts.forClient()
              .keyManager(keys)
              .trustManager(servers)
              .protocols(protocols)
              .build();
      // A resumed session would keep a certificate that has been replaced.
      if (context.sessionContext() instanceof OpenSslSessionContext sessions) {
        sessions.setSessionCacheEnabled(false);
      } else {
        context.sessionContext().setSessionTimeout(1);
      }
      return channel -> channel.sslContext(context);
    } catch (SSLException e) {
      throw new IllegalStateException("TLS cannot be set up: " + e, e);
    }
  }

  private AdvancedTlsX509TrustManager trusting(Check check) throws GeneralSecurityException {
    return AdvancedTlsX509TrustManager.newBuilder()
        .setVerification(
            rules.byHost()
                ? AdvancedTlsX509TrustManager.Verification.CERTIFICATE_AND_HOST_NAME_VERIFICATION
                : AdvancedTlsX509TrustManager.Verification.CERTIFICATE_ONLY_VERIFICATION)
        .setSslSocketAndEnginePeerVerifier(new Verifier(check))
        .build();
  }

  private AdvancedTlsX509TrustManager trustingOnly(SpiffeServerIds ids) {
    try {
      AdvancedTlsX509TrustManager servers = trusting(server -> rules.requireServer(server, ids));
      source.follow(identity -> takeAuthorities(servers, identity));
      return servers;
    } catch (GeneralSecurityException e) {
      throw new IllegalStateException("TLS cannot be set up: " + e, e);
    }
  }

  private static void takeAuthorities(AdvancedTlsX509TrustManager trust, TlsIdentity identity) {
    try {
      trust.updateTrustCredentials(identity.authorities().toArray(X509Certificate[]::new));
    } catch (IOException | GeneralSecurityException e) {
      throw new IllegalStateException("authorities that could be read cannot be used", e);
    }
  }

  private void take(TlsIdentity identity) {
    // Authorities come before the key, so that peers with new certificates are never refused.
    takeAuthorities(nodes, identity);
    takeAuthorities(known, identity);
    keys.updateIdentityCredentials(
        identity.chain().toArray(X509Certificate[]::new), identity.key());
    OwnCertificateCheck.objection(identity, rules)
        .filter(why -> ofNode)
        .ifPresent(why -> log.warn("other nodes would refuse this node's certificate: {}", why));
  }

  /** The current key and certificate. */
  public X509ExtendedKeyManager keys() {
    return keys;
  }

  /**
   * Trusts only nodes. Their certificates have the name of a node, and those of servers also the
   * host name.
   */
  public X509ExtendedTrustManager nodes() {
    return nodes;
  }

  /** Whether the verified certificate of a connection belongs to a node. */
  public boolean isNode(X509Certificate certificate) {
    return rules.isNode(certificate);
  }

  /** Connections to other nodes. */
  public ConnectionSecurity toNodes() {
    return toNodes;
  }

  /** Connections to any server of a trusted authority. */
  public ConnectionSecurity toKnown() {
    return trustingServers(known);
  }

  /** Connections to the servers with these IDs. */
  ConnectionSecurity to(SpiffeServerIds ids) {
    return trustingServers(trustingOnly(ids));
  }

  /** The accepted versions of TLS. */
  public List<String> protocols() {
    return protocols;
  }

  /** Whether the identity was taken back. Then no new connections are made or accepted. */
  public boolean isWithdrawn() {
    return source.isWithdrawn();
  }

  /** The current identity. */
  public TlsIdentity identity() {
    return source.current();
  }

  /**
   * Why other nodes with the same configuration would refuse this node's certificate; empty if they
   * would accept it.
   */
  public Optional<String> objection() {
    return OwnCertificateCheck.objection(identity(), rules);
  }

  /** Trusts nodes and all other known clients. */
  public X509ExtendedTrustManager known() {
    return known;
  }

  /** Configures a server that accepts nodes and all other known clients. */
  public void server(SslContextBuilder context) {
    context.protocols(protocols).keyStoreType(ClientTls.KEY_STORE_TYPE);
    if (!rules.byHost()) {
      context.trustManager(known);
    }
  }

  /** Configures a client that accepts all known servers. */
  public void client(SslContextBuilder context) {
    server(context);
    if (!rules.byHost()) {
      context.endpointIdentificationAlgorithm(null);
    }
  }

  /** Configures a client that, with SPIFFE, accepts only the servers with these IDs. */
  public Consumer<SslContextBuilder> clientOf(SpiffeServerIds ids) {
    if (rules.byHost()) {
      return this::client;
    }
    AdvancedTlsX509TrustManager servers = trustingOnly(ids);
    return context -> {
      client(context);
      context.trustManager(servers);
    };
  }

  /** TLS for HTTP servers and clients. It trusts every certificate of the authorities. */
  public TlsProvider provider() {
    return new TlsProvider() {
      @Override
      public @Nullable TlsKeyPair keyPair(String hostname) {
        TlsIdentity identity = source.current();
        return isWithdrawn() ? null : TlsKeyPair.of(identity.key(), identity.chain());
      }

      @Override
      public List<X509Certificate> trustedCertificates(String hostname) {
        return source.current().authorities();
      }
    };
  }

  @Override
  public void close() {
    source.close();
  }

  /** A check of a certificate that a trusted authority has issued. */
  private interface Check {
    void require(X509Certificate certificate) throws CertificateException;
  }

  private final class Verifier implements SslSocketAndEnginePeerVerifier {
    private final Check check;

    Verifier(Check check) {
      this.check = check;
    }

    @Override
    public void verifyPeerCertificate(X509Certificate[] chain, String authType, Socket socket)
        throws CertificateException {
      verify(chain);
    }

    @Override
    public void verifyPeerCertificate(X509Certificate[] chain, String authType, SSLEngine engine)
        throws CertificateException {
      verify(chain);
    }

    private void verify(X509Certificate[] chain) throws CertificateException {
      if (isWithdrawn()) {
        throw new CertificateException("the SPIFFE agent has withdrawn this program's identity");
      }
      requireNotExpired();
      check.require(chain[0]);
    }
  }

  /**
   * The other side would refuse an expired certificate, too, but its error would not give the
   * reason.
   */
  private void requireNotExpired() throws CertificateException {
    TlsIdentity own = source.current();
    try {
      own.certificate().checkValidity();
    } catch (CertificateExpiredException e) {
      throw new CertificateException(
          "this program's own certificate has expired at %s and was not renewed: no new connections"
              .formatted(own.expiry()),
          e);
    }
  }
}
