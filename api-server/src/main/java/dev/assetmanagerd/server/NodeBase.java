package dev.assetmanagerd.server;

import dev.assetmanagerd.config.NodeConfig;
import dev.assetmanagerd.process.RecentLog;
import dev.assetmanagerd.server.health.BlobStoreProbe;
import dev.assetmanagerd.setup.BlobStores;
import dev.assetmanagerd.setup.Closing;
import dev.assetmanagerd.setup.DataDirectoryLock;
import dev.assetmanagerd.setup.NodeSecurity;
import dev.assetmanagerd.setup.OpenedStore;
import dev.assetmanagerd.setup.PrepareRoots;
import dev.assetmanagerd.setup.StartException;
import dev.assetmanagerd.storage.place.Placement;
import dev.assetmanagerd.storage.place.ReadyCopies;
import dev.assetmanagerd.telemetry.Metrics;
import java.time.Clock;
import java.util.concurrent.Executor;

/**
 * The parts that a node needs before it takes part in its cluster.
 *
 * @param io runs work that may block
 */
record NodeBase(
    NodeConfig config,
    NodeSecurity security,
    RecentLog recentLog,
    Metrics metrics,
    OpenedStore store,
    Observation observed,
    Placement placement,
    BlobStoreProbe probe,
    Executor io) {

  /**
   * Opens these parts.
   *
   * @param parts receives all that must be closed
   * @throws StartException if one of them cannot be used as configured
   */
  static NodeBase open(NodeConfig configured, Closing parts) throws StartException {
    parts.add(DataDirectoryLock.take(configured)); // before anything is touched
    RecentLog recentLog = parts.add(RecentLog.start());
    NodeSecurity security = parts.add(NodeSecurity.open(configured));
    NodeConfig config = NodeParts.comingBack(configured, security);
    Metrics metrics = parts.add(new Metrics());
    OpenedStore store = NodeMetrics.measured(parts.add(BlobStores.open(config)), config, metrics);
    Observation observed = parts.add(new Observation(config));
    ReadyCopies copies = parts.add(new ReadyCopies(config.prepareRoots()));
    copies.start();
    Placement placement = new Placement(config.prepareRoots(), Clock.systemUTC(), copies);
    PrepareRoots.check(placement, NodeCache.placedFrom(config, store.blobs()), config.prepare());
    BlobStoreProbe probe =
        parts.add(new BlobStoreProbe(store.blobs(), store::hanging, System::nanoTime));
    security.identity().ifPresent(any -> metrics.certificate(security::identity));
    store.steps().ifPresent(metrics::store);
    return new NodeBase(
        config,
        security,
        recentLog,
        metrics,
        store,
        observed,
        placement,
        probe,
        NodeThreads.io(parts));
  }
}
