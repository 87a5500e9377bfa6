package dev.assetmanagerd.tls;

import java.security.cert.CertificateException;
import java.security.cert.X509Certificate;
import java.util.List;

/**
 * The SPIFFE IDs of the servers that a client means to call. SPIFFE has no host names, so only
 * these tell such a server from any other workload that listens at its address.
 *
 * @param option the setting that lists them, for errors
 * @param ids whole IDs, or paths in the client's trust domain; either may end in {@code /*}
 */
public record SpiffeServerIds(String option, List<String> ids) {
  /**
   * @throws IllegalArgumentException if one is not {@linkplain #isId an ID}
   */
  public SpiffeServerIds {
    ids = List.copyOf(ids);
    for (String id : ids) {
      if (!isId(id)) {
        throw new IllegalArgumentException(
            "%s: \"%s\" is neither a SPIFFE ID nor a path such as /service/name"
                .formatted(option, id));
      }
    }
  }

  public static boolean isId(String text) {
    String whole = whole(text, "spiffe://domain");
    return whole.startsWith("spiffe://") && NodeCertificateNames.isName(whole);
  }

  private static String whole(String id, String domain) {
    return id.startsWith("/") ? domain + id : id;
  }

  /**
   * @param domain the client's trust domain, as in {@code spiffe://example}
   */
  void require(X509Certificate server, String domain) throws CertificateException {
    var names = new NodeCertificateNames(ids.stream().map(id -> whole(id, domain)).toList());
    if (!names.match(server)) {
      throw new CertificateException(
          "the server has the SPIFFE ID %s, but must have one of %s; if it is the right server, list its ID in %s"
              .formatted(NodeCertificateNames.holder(server), String.join(", ", ids), option));
    }
  }
}
