package dev.assetmanagerd.server;

import dev.assetmanagerd.config.NodeConfig;
import dev.assetmanagerd.process.FailPoints;
import dev.assetmanagerd.server.node.NodeServer;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/** A node in the test's process, for tests outside this package. */
public final class RunningNode implements AutoCloseable {
  private final NodeServer server;

  /** Returns when the node listens, which may be before it leads. */
  public RunningNode(Map<String, String> environment, FailPoints failPoints) throws Exception {
    server =
        NodeServer.start(
            NodeConfig.read(environment), failPoints, new CompletableFuture<>(), () -> {});
  }

  public boolean hasBeenReady() {
    return server.firstReady().isDone();
  }

  public void awaitReady() throws Exception {
    server.firstReady().get(2, TimeUnit.MINUTES);
  }

  @Override
  public void close() {
    server.close();
  }
}
