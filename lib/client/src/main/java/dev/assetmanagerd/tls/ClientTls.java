package dev.assetmanagerd.tls;

import io.grpc.netty.GrpcSslContexts;
import io.netty.handler.ssl.SslContext;
import java.security.cert.X509Certificate;
import java.util.List;
import java.util.function.Consumer;
import javax.net.ssl.SSLException;

/** TLS for clients that end before their certificate expires, such as commands. */
public final class ClientTls {
  /**
   * Netty passes each key through a key store in memory, with an empty password. The default type
   * would hash that password thousands of times, which takes longer than a handshake.
   */
  static final String KEY_STORE_TYPE = "JKS";

  private ClientTls() {}

  /**
   * Mutual TLS that checks servers' certificates against their host names.
   *
   * @throws IllegalArgumentException if TLS cannot use the identity
   */
  public static ConnectionSecurity of(TlsIdentity identity) {
    try {
      SslContext context =
          GrpcSslContexts.forClient()
              .keyStoreType(KEY_STORE_TYPE)
              .keyManager(identity.key(), identity.chain())
              .trustManager(identity.authorities())
              .build();
      return channel -> channel.sslContext(context);
    } catch (SSLException e) {
      throw new IllegalArgumentException("TLS cannot be set up: " + e.getMessage(), e);
    }
  }

  /**
   * TLS without a client certificate. The client identifies itself in another way.
   *
   * @throws IllegalArgumentException if TLS cannot use the authorities
   */
  public static ConnectionSecurity trusting(List<X509Certificate> authorities) {
    try {
      SslContext context = GrpcSslContexts.forClient().trustManager(authorities).build();
      return channel -> channel.sslContext(context);
    } catch (SSLException e) {
      throw new IllegalArgumentException("TLS cannot be set up: " + e.getMessage(), e);
    }
  }

  /** Mutual TLS that accepts the servers with these IDs, whatever their host names. */
  public static ConnectionSecurity ofSpiffe(TlsIdentity identity, SpiffeServerIds servers) {
    return new NodeTls(
            new Constant(identity),
            PeerCertificateRules.bySpiffeId(identity.certificate(), List.of()),
            List.of("TLSv1.3", "TLSv1.2"),
            /* ofNode= */ false)
        .to(servers);
  }

  private record Constant(TlsIdentity current) implements TlsIdentitySource {
    @Override
    public void follow(Consumer<TlsIdentity> listener) {
      listener.accept(current);
    }

    @Override
    public void close() {}
  }
}
