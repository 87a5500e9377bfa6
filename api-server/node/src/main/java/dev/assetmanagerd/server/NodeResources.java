package dev.assetmanagerd.server;

import dev.assetmanagerd.asset.AssetSettings;
import dev.assetmanagerd.config.NodeConfig;
import dev.assetmanagerd.config.StorageOptions;
import dev.assetmanagerd.move.CurrentStore;
import dev.assetmanagerd.move.Store;
import dev.assetmanagerd.move.Stores;
import dev.assetmanagerd.process.LogLevels;
import dev.assetmanagerd.process.RecentLog;
import dev.assetmanagerd.recovery.AwaitedRestore;
import dev.assetmanagerd.server.health.BlobStoreProbe;
import dev.assetmanagerd.server.health.StoreHealth;
import dev.assetmanagerd.setup.BlobStores;
import dev.assetmanagerd.setup.Closing;
import dev.assetmanagerd.setup.NodeSecurity;
import dev.assetmanagerd.setup.OpenedStore;
import dev.assetmanagerd.setup.PrepareRoots;
import dev.assetmanagerd.setup.StartException;
import dev.assetmanagerd.storage.place.Placement;
import dev.assetmanagerd.storage.place.ReadyCopies;
import dev.assetmanagerd.telemetry.BlobTimers;
import dev.assetmanagerd.telemetry.Metrics;
import dev.assetmanagerd.telemetry.RaftTracing;
import dev.assetmanagerd.telemetry.StoreMetrics;
import dev.assetmanagerd.telemetry.Tracing;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Clock;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.concurrent.Executor;
import java.util.stream.Stream;

/**
 * What a node opens before it takes part in its cluster. None of it needs Raft.
 *
 * @param io for files and the store. Its queue has no limit, but the calls in flight have one
 */
record NodeResources(
    NodeConfig config,
    NodeSecurity security,
    RecentLog recentLog,
    Metrics metrics,
    Stores stores,
    CurrentStore store,
    Tracing tracing,
    RaftTracing raftTracing,
    LogLevels logLevels,
    Placement placement,
    StoreHealth storeHealth,
    AwaitedRestore restore,
    Executor io) {
  private static final int IO_THREADS = 64;

  /**
   * Opens the resources.
   *
   * @param parts receives all that must be closed
   * @throws StartException if one of them cannot be used as configured
   */
  static NodeResources open(
      NodeConfig config, NodeSecurity security, RecentLog recentLog, Closing parts)
      throws StartException {
    Metrics metrics = parts.add(new Metrics());
    Stores stores = openStores(config, metrics, parts);
    CurrentStore store = new CurrentStore(stores);
    Tracing tracing = parts.add(Tracing.start(config.tracing()));
    LogLevels logLevels = parts.add(new LogLevels(config.log().level().name(), System::nanoTime));
    ReadyCopies copies = parts.add(new ReadyCopies(config.prepareRoots()));
    copies.start();
    Placement placement = new Placement(config.prepareRoots(), Clock.systemUTC(), copies);
    PrepareRoots.check(placement, NodeCache.placedFrom(config, store), config.prepare());
    BlobStoreProbe probe =
        parts.add(new BlobStoreProbe(new CurrentStore(stores), stores::hanging, System::nanoTime));
    security.registerMetrics(metrics);

    metrics
        .meters()
        .counter(
            "assetmanager_trace_spans_lost",
            "Spans that were made and could not be sent",
            tracing::lostSpans);
    metrics.disks(volumes(config));
    Executor io = parts.add(new WarmThreads("io", IO_THREADS));
    return new NodeResources(
        config,
        security,
        recentLog,
        metrics,
        stores,
        store,
        tracing,
        new RaftTracing(tracing),
        logLevels,
        placement,
        new StoreHealth(store, probe),
        new AwaitedRestore(),
        io);
  }

  private static Stores openStores(NodeConfig config, Metrics metrics, Closing parts)
      throws StartException {
    Map<String, BlobTimers> timers = new HashMap<>();
    List<Store> stores = new ArrayList<>();
    List<StartException> failures = new ArrayList<>();
    for (NodeConfig each :
        Stream.concat(Stream.of(config), config.withNextStore().stream()).toList()) {
      try {
        OpenedStore store = parts.add(BlobStores.open(each));
        if (stores.isEmpty()) {
          store.steps().ifPresent(steps -> StoreMetrics.bind(steps, metrics.meters()));
        }
        stores.add(measured(store, each, metrics, timers));
      } catch (StartException e) {
        failures.add(
            each.equals(config)
                ? e
                : new StartException(StorageOptions.NEXT_STORE_FILE + ": " + e.getMessage(), e));
      }
    }
    if (stores.isEmpty()) {
      throw failures.get(0);
    }
    if (failures.isEmpty()) {
      return new Stores(stores.get(0), stores.stream().skip(1).findAny());
    }
    boolean isNext = !stores.get(0).name().equals(StorageOptions.name(config.values()));
    return Stores.withOneAway(stores.get(0), isNext, String.valueOf(failures.get(0).getMessage()));
  }

  private static Store measured(
      OpenedStore store, NodeConfig config, Metrics metrics, Map<String, BlobTimers> byKind) {
    BlobTimers timers =
        byKind.computeIfAbsent(
            config.storage().kind().name().toLowerCase(Locale.ROOT),
            kind -> metrics.blobs(kind, store.retries()));
    AssetSettings assets = config.storage().assets();
    return new Store(
        StorageOptions.name(config.values()),
        assets.backend(),
        assets.maxBytes(),
        timers.measured(store.blobs()),
        timers.measured(store.parts()),
        store.direct(),
        store::hanging);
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
