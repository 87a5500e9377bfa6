package dev.assetmanagerd.storage.s3;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import dev.assetmanagerd.storage.http.WebProxy;
import dev.assetmanagerd.testsupport.FreePorts;
import dev.assetmanagerd.testsupport.S3Server;
import java.io.IOException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("slow")
@Tag("clients")
class S3ProxyTest {
  @Test
  void realProxyCarriesTheRequestsUnlessARangeCoversTheStore(@TempDir Path temp)
      throws IOException {
    assumeTrue(Files.exists(Path.of("/usr/bin/tinyproxy")), "needs tinyproxy");
    URI store = S3Server.shared().endpoint();
    Path log = temp.resolve("log");
    try (FreePorts ports = new FreePorts()) {
      int port = ports.next();
      Path config =
          Files.writeString(
              temp.resolve("config"), "Listen 127.0.0.1\nBasicAuth me s3cret\nPort " + port + "\n");
      Process proxy =
          new ProcessBuilder("tinyproxy", "-dc", config.toString())
              .redirectErrorStream(true)
              .redirectOutput(log.toFile())
              .start();
      try {
        await().until(() -> Files.readString(log).contains("Accepting connections"));
        String url = "http://me:s3cret@127.0.0.1:" + port;

        probe(
            temp.resolve("spool"), Map.of("http_proxy", url, "no_proxy", "localhost,127.0.0.0/8"));
        assertThat(log).content().doesNotContain("CONNECT " + store.getAuthority());

        probe(
            temp.resolve("spool"), Map.of("HTTP_PROXY", url, "NO_PROXY", ".corp.test,10.0.0.0/8"));
        assertThat(log).content().contains("CONNECT " + store.getAuthority());
      } finally {
        proxy.destroyForcibly();
      }
    }
  }

  private static void probe(Path spool, Map<String, String> environment) throws IOException {
    S3Server server = S3Server.shared();
    S3BlobStore.open(
            S3TestOptions.through(
                WebProxy.forScheme("http", environment),
                server.endpoint(),
                server.newBucket(),
                spool))
        .close();
  }
}
