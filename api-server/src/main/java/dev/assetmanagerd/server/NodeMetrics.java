package dev.assetmanagerd.server;

import dev.assetmanagerd.config.NodeConfig;
import dev.assetmanagerd.raft.RaftNode;
import dev.assetmanagerd.setup.OpenedStore;
import dev.assetmanagerd.telemetry.BlobTimers;
import dev.assetmanagerd.telemetry.Metrics;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Clock;
import java.util.LinkedHashMap;
import java.util.Locale;
import java.util.Map;

/** Adds metrics that need the configuration, or several parts of a node. */
final class NodeMetrics {
  private NodeMetrics() {}

  /** Returns the store with its operations measured. */
  static OpenedStore measured(OpenedStore store, NodeConfig config, Metrics metrics) {
    BlobTimers timers =
        metrics.blobs(config.storage().kind().name().toLowerCase(Locale.ROOT), store.retries());
    return new OpenedStore(
        timers.measured(store.blobs()),
        timers.measured(store.parts()),
        store.direct(),
        store.steps(),
        store.retries(),
        store.resources());
  }

  /** Shows Raft, the registry, and the disks. */
  static void registerMetrics(NodeConfig config, RaftNode raft, Metrics metrics) {
    metrics.raft(raft, Clock.systemUTC());
    metrics.disks(volumes(config));
  }

  /** The directories by their content. Several may be on one file system. */
  private static Map<String, Path> volumes(NodeConfig config) {
    Map<String, Path> volumes = new LinkedHashMap<>();
    volumes.put("data", config.cluster().dataDirectory());
    config.storage().root().ifPresent(root -> volumes.put("blobs", root));
    Path cache = config.storage().cache().directory();
    if (Files.isDirectory(cache)) { // missing if all blobs are files on this host
      volumes.put("cache", cache);
    }
    config.prepareRoots().forEach(root -> volumes.put("prepare:" + root, root));
    return volumes;
  }
}
