package dev.assetmanagerd.clustertests;

import com.linecorp.armeria.client.WebClient;
import com.linecorp.armeria.common.HttpResponse;
import com.linecorp.armeria.common.SessionProtocol;
import com.linecorp.armeria.common.TlsKeyPair;
import com.linecorp.armeria.server.Server;
import dev.assetmanagerd.clustertests.builderd.BuilderdStandIn;
import dev.assetmanagerd.testsupport.TestCertificateAuthority;
import io.netty.handler.ssl.ClientAuth;
import io.netty.pkitesting.X509Bundle;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.concurrent.atomic.LongAdder;

/**
 * Receives calls for the stand-in of builderd, and requires certificates. It accepts only one call
 * per connection, so that each call uses the current certificate.
 */
final class EncryptedBuilderd implements AutoCloseable {
  /** For calls on a connection that accepts no more calls. */
  private static final Duration CALL_MAX = Duration.ofSeconds(30);

  private final LongAdder calls = new LongAdder();
  private final Server server;

  EncryptedBuilderd(
      BuilderdStandIn builderd, X509Bundle certificate, TestCertificateAuthority clients) {
    WebClient plain = WebClient.of(builderd.endpoint().replace("http:", "h1c:"));
    server =
        Server.builder()
            .port(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), SessionProtocol.HTTPS)
            .tls(
                TlsKeyPair.of(
                    certificate.getKeyPair().getPrivate(), certificate.getCertificatePath()))
            .tlsCustomizer(
                tls -> tls.trustManager(clients.certificate()).clientAuth(ClientAuth.REQUIRE))
            .serviceUnder(
                "/",
                (context, request) -> {
                  calls.increment();
                  var _ = context.initiateConnectionShutdown(CALL_MAX);
                  return HttpResponse.of(plain.execute(request));
                })
            .build();
    server.start().join();
  }

  /** Returns the value for BUILDERD_ENDPOINT. */
  String endpoint() {
    return "https://127.0.0.1:" + server.activeLocalPort();
  }

  /** Returns the number of calls. */
  long calls() {
    return calls.sum();
  }

  @Override
  public void close() {
    server.close();
  }
}
