package dev.assetmanagerd.server.node;

import static org.assertj.core.api.Assertions.assertThat;

import dev.assetmanagerd.base.Scheduler;
import dev.assetmanagerd.call.ApiServices;
import dev.assetmanagerd.config.NodeConfig;
import dev.assetmanagerd.feature.NodeContext;
import dev.assetmanagerd.process.RecentLogBuffer;
import dev.assetmanagerd.server.TestNode;
import dev.assetmanagerd.setup.ResourceCloser;
import dev.assetmanagerd.setup.TlsSetup;
import dev.assetmanagerd.setup.node.DataDirectoryLock;
import java.nio.file.Path;
import java.util.concurrent.CompletableFuture;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

@Tag("slow")
class NodeFeaturesTest {

  @TempDir Path directory;

  /** Starts the features alone: it waits for no leader, and opens no port for the API. */
  @Test
  void everyMethodOfOurProtoFilesIsBound() throws Exception {
    NodeConfig config = new TestNode(directory).config();
    try (ResourceCloser parts = new ResourceCloser()) {
      parts.add(DataDirectoryLock.take(config));
      TlsSetup security = parts.add(TlsSetup.open(config, new Scheduler()));
      var resources =
          NodeResources.open(
              config,
              NodeServer.Environment.standard(),
              security,
              parts.add(RecentLogBuffer.start()),
              parts);
      var first = parts.add(new BootstrapOrJoin(config, security, () -> {}));
      var member = NodeRaftMember.start(resources, first.options(new CompletableFuture<>()), parts);

      NodeContext node = NodeFeatures.start(resources, member, parts).node();

      assertThat(
              Stream.concat(node.rpcs().services().stream(), node.plainRpcs().services().stream()))
          .flatExtracting(service -> service.getServiceDescriptor().getMethods())
          .containsExactlyInAnyOrderElementsOf(
              ApiServices.all().stream()
                  .flatMap(service -> service.getMethods().stream())
                  .toList());
    }
  }
}
