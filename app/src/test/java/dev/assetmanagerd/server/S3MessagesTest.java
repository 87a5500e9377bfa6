package dev.assetmanagerd.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.linecorp.armeria.common.HttpResponse;
import com.linecorp.armeria.server.Server;
import dev.assetmanagerd.base.Scheduler;
import dev.assetmanagerd.server.health.node.BlobStoreProbe;
import dev.assetmanagerd.server.node.ObjectStoreFixture;
import dev.assetmanagerd.storage.s3.S3Checksums;
import dev.assetmanagerd.testsupport.FaultProxy;
import dev.assetmanagerd.testsupport.S3Server;
import java.io.IOException;
import java.net.InetAddress;
import java.net.InetSocketAddress;
import java.net.URI;
import java.nio.file.Path;
import java.util.Optional;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

@Tag("slow")
class S3MessagesTest {
  @RegisterExtension final Servers servers = new Servers();
  @TempDir private Path directory;

  @Test
  void unknownCertificateIsNamedWithTheSettingThatHelps() {
    try (Server server =
        Server.builder()
            .https(new InetSocketAddress(InetAddress.getLoopbackAddress(), 0))
            .tlsSelfSigned()
            .serviceUnder("/", (context, request) -> HttpResponse.of(200))
            .build()) {
      server.start().join();
      URI endpoint = URI.create("https://127.0.0.1:" + server.activeLocalPort());

      assertThatThrownBy(servers.node(directory).useBucket(endpoint, "bucket")::launch)
          .hasMessageContainingAll("certificate is not trusted", "javax.net.ssl.trustStore")
          .hasMessageNotContaining("Exception");
    }
  }

  @Test
  void readinessSaysInWordsThatTheServerIsGone() throws IOException {
    FaultProxy proxy = FaultProxy.start(S3Server.shared().endpoint());
    try (var node =
        new ObjectStoreFixture(
            directory,
            S3Checksums.WHEN_SUPPORTED,
            S3Server.shared().newBucket(),
            proxy.endpoint())) {
      proxy.close();

      try (var probe =
          new BlobStoreProbe(node.store, Optional::empty, System::nanoTime, new Scheduler())) {
        assertThat(probe.problem().orElseThrow())
            .contains("Connection refused")
            .doesNotContain("Exception");
      }
    }
  }
}
