package dev.assetmanagerd.agent.cluster;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.sun.net.httpserver.HttpsConfigurator;
import com.sun.net.httpserver.HttpsServer;
import dev.assetmanagerd.testsupport.TestCertificateAuthority;
import dev.assetmanagerd.transfer.v1.SignedRequest;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.time.InstantSource;
import java.util.Map;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.Supplier;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.SSLContext;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class PresignedBucketClientTest {
  @AutoClose("shutdownNow")
  private final ScheduledExecutorService timer = Executors.newSingleThreadScheduledExecutor();

  @ParameterizedTest
  @CsvSource({
    "https, https_proxy, '', CONNECT localhost",
    "https, HTTPS_PROXY, 'host, 10.0.0.0/8', CONNECT localhost",
    "https, https_proxy, 'other, .LOCALHOST', TLS",
    "https, https_proxy, 'localhost:1', CONNECT localhost",
    "https, https_proxy, *, TLS",
    "https, http_proxy, '', TLS",
    "http, http_proxy, '', PUT http://local",
    "http, https_proxy, '', PUT /pack"
  })
  void proxyForTheSchemeIsUsedUnlessTheHostIsExcepted(
      String scheme, String variable, String except, String sent, @TempDir Path directory)
      throws Exception {
    Path pack = Files.writeString(directory.resolve("pack"), "bytes");
    // One socket is both proxy and store: the first bytes tell which of them was meant.
    try (ServerSocket server = new ServerSocket(0, 1, InetAddress.getLoopbackAddress());
        PresignedBucketClient bucket =
            new PresignedBucketClient(
                timer,
                InstantSource.system(),
                Map.of(variable, "localhost:" + server.getLocalPort(), "no_proxy", except))) {
      Future<String> first =
          timer.submit(() -> {
            try (server;
                Socket client = server.accept()) {
              return new String(client.getInputStream().readNBytes(17), UTF_8);
            }
          });
      SignedRequest put =
          SignedRequest.newBuilder()
              .setMethod("PUT")
              .setUrl(scheme + "://localhost:" + server.getLocalPort() + "/pack")
              .build();

      assertThatThrownBy(() -> bucket.put(() -> put, pack)).isInstanceOf(IOException.class);

      assertThat(first.get()).startsWith(sent.equals("TLS") ? "\u0016\u0003" : sent);
    }
  }

  @ParameterizedTest
  @CsvSource({"600, 300", "60, 30", "-3600, 2"})
  void signatureIsRenewedAfterHalfItsTime(int validSeconds, int usedSeconds) {
    AtomicLong now = new AtomicLong(1_000_000);
    AtomicInteger signatures = new AtomicInteger();
    try (var bucket =
        new PresignedBucketClient(timer, () -> Instant.ofEpochSecond(now.get()), Map.of())) {
      Supplier<SignedRequest> signed =
          bucket.renewing(
              () ->
                  SignedRequest.newBuilder()
                      .setUrl("url-" + signatures.incrementAndGet())
                      .setExpiresAt(now.get() + validSeconds)
                      .build(),
              Duration.ofMinutes(5));

      assertThat(signed.get().getUrl()).isEqualTo("url-1");
      now.addAndGet(usedSeconds - 1);
      assertThat(signed.get().getUrl()).isEqualTo("url-1");
      now.incrementAndGet();
      assertThat(signed.get().getUrl()).isEqualTo("url-2");
    }
  }

  @Test
  void hostThatLacksTheAuthorityOfTheBucketNamesTheCure(@TempDir Path directory) throws Exception {
    KeyManagerFactory keys = KeyManagerFactory.getInstance(KeyManagerFactory.getDefaultAlgorithm());
    keys.init(new TestCertificateAuthority("own").node("s3").toKeyStore(new char[0]), new char[0]);
    SSLContext tls = SSLContext.getInstance("TLS");
    tls.init(keys.getKeyManagers(), null, null);
    HttpsServer server =
        HttpsServer.create(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0), 0);
    server.setHttpsConfigurator(new HttpsConfigurator(tls));
    server.start();
    SignedRequest put =
        SignedRequest.newBuilder()
            .setMethod("PUT")
            .setUrl("https://localhost:" + server.getAddress().getPort() + "/pack")
            .build();
    Path pack = Files.writeString(directory.resolve("pack"), "bytes");

    try (PresignedBucketClient bucket =
        new PresignedBucketClient(timer, InstantSource.system(), Map.of())) {
      bucket.setOffered(true);
      assertThatThrownBy(() -> bucket.put(() -> put, pack)).isInstanceOf(IOException.class);

      assertThat(bucket.isUsable()).isFalse();
      assertThat(bucket.warning().orElseThrow()).contains("not trusted", "trustStore");
    } finally {
      server.stop(0);
    }
  }
}
