package dev.assetmanagerd.storage.http;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.sun.net.httpserver.HttpServer;
import com.sun.net.httpserver.HttpsConfigurator;
import com.sun.net.httpserver.HttpsServer;
import dev.assetmanagerd.storage.blob.InvalidLocationException;
import dev.assetmanagerd.storage.http.HttpSourceException.Kind;
import dev.assetmanagerd.testsupport.TestCertificateAuthority;
import java.io.ByteArrayOutputStream;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.nio.channels.Channels;
import java.nio.channels.ReadableByteChannel;
import java.security.KeyStore;
import java.util.List;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicInteger;
import javax.net.ssl.KeyManagerFactory;
import javax.net.ssl.SSLContext;
import javax.net.ssl.TrustManagerFactory;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;

/** TLS connections to a real server with this test's own certificate. */
@Timeout(60)
class EncryptedSourceTest {
  private static final byte[] BYTES = new byte[200_000];
  private static final ExecutorService THREADS = Executors.newCachedThreadPool();
  private static final AtomicInteger PLAIN_REQUESTS = new AtomicInteger();
  private static HttpsServer server;
  private static HttpServer plain;
  private static SSLContext trusting;

  static {
    new Random(3).nextBytes(BYTES);
  }

  @BeforeAll
  static void start() throws Exception {
    trusting = contextWithCertificate("images.test");
    server = HttpsServer.create(loopback(), 0);
    server.setHttpsConfigurator(new HttpsConfigurator(trusting));
    server.setExecutor(THREADS);
    server.createContext("/a", new RangedFile(BYTES, "\"1\""));
    server.start();
    plain = HttpServer.create(loopback(), 0);
    plain.createContext(
        "/a",
        exchange -> {
          PLAIN_REQUESTS.incrementAndGet();
          new RangedFile(BYTES, "\"1\"").handle(exchange);
        });
    plain.start();
    server.createContext(
        "/down",
        exchange -> {
          exchange
              .getResponseHeaders()
              .set("Location", "http://images.test:" + plain.getAddress().getPort() + "/a");
          exchange.sendResponseHeaders(302, -1);
          exchange.close();
        });
  }

  /** Returns a context that has a new certificate for a host, and trusts no other. */
  private static SSLContext contextWithCertificate(String host) throws Exception {
    String password = "changeit";
    KeyStore store =
        TestCertificateAuthority.valid()
            .subject("CN=" + host)
            .addSanDnsName(host)
            .setIsCertificateAuthority(true)
            .buildSelfSigned()
            .toKeyStore(password.toCharArray());
    KeyManagerFactory keys = KeyManagerFactory.getInstance(KeyManagerFactory.getDefaultAlgorithm());
    keys.init(store, password.toCharArray());
    TrustManagerFactory trust =
        TrustManagerFactory.getInstance(TrustManagerFactory.getDefaultAlgorithm());
    trust.init(store);
    SSLContext context = SSLContext.getInstance("TLS");
    context.init(keys.getKeyManagers(), trust.getTrustManagers(), null);
    return context;
  }

  @AfterAll
  static void stop() {
    server.stop(0);
    plain.stop(0);
    THREADS.shutdownNow();
  }

  private static InetSocketAddress loopback() {
    return new InetSocketAddress(InetAddress.getLoopbackAddress(), 0);
  }

  private static HttpSource source(SSLContext tls) {
    return new HttpSource(
        HttpSourceOptions.of(List.of("images.test:*", "other.test:*"), true, true),
        new FilteringDnsResolver(
            host -> new InetAddress[] {InetAddress.getLoopbackAddress()},
            address -> Optional.empty()),
        tls);
  }

  private static String url(String host, String path) {
    return "https://" + host + ":" + server.getAddress().getPort() + path;
  }

  @Test
  void trustedServerIsRead() throws Exception {
    try (HttpSource source = source(trusting)) {
      assertThat(source.stat(url("images.test", "/a")).orElseThrow().sizeBytes())
          .isEqualTo(BYTES.length);
      ByteArrayOutputStream all = new ByteArrayOutputStream();
      try (ReadableByteChannel channel = source.open(url("images.test", "/a"), 0)) {
        Channels.newInputStream(channel).transferTo(all);
      }
      assertThat(all.toByteArray()).isEqualTo(BYTES);
    }
  }

  @Test
  void untrustedCertificateIsRefused() throws Exception {
    try (HttpSource source = source(SSLContext.getDefault())) {
      assertRefused(() -> source.stat(url("images.test", "/a")));
      assertRefused(() -> source.open(url("images.test", "/a"), 0));
    }
  }

  @Test
  void certificateForAnotherNameIsRefused() {
    try (HttpSource source = source(trusting)) {
      assertRefused(() -> source.stat(url("other.test", "/a")));
    }
  }

  @Test
  void redirectFromHttpsToHttpIsRefused() throws Exception {
    try (HttpSource source = source(trusting)) {
      String target = "http://images.test:" + plain.getAddress().getPort() + "/a";
      assertThat(source.stat(target)).as("plain HTTP is allowed").isPresent();
      int before = PLAIN_REQUESTS.get();

      assertThatThrownBy(() -> source.stat(url("images.test", "/down")))
          .isInstanceOf(InvalidLocationException.class)
          .hasMessageContaining("https is required");
      assertThat(PLAIN_REQUESTS).hasValue(before);
    }
  }

  private static void assertRefused(org.assertj.core.api.ThrowableAssert.ThrowingCallable call) {
    assertThatThrownBy(call)
        .isInstanceOfSatisfying(
            HttpSourceException.class,
            e -> assertThat(e.kind()).as(e.toString()).isEqualTo(Kind.REFUSED))
        .hasMessageContaining("certificate that is not trusted");
  }
}
