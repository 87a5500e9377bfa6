package dev.assetmanagerd.server;

import dev.assetmanagerd.api.v1.StorageBackend;
import dev.assetmanagerd.asset.AccessTracker;
import dev.assetmanagerd.asset.AssetFiles;
import dev.assetmanagerd.asset.AssetQueries;
import dev.assetmanagerd.asset.AssetReads;
import dev.assetmanagerd.asset.AssetSettings;
import dev.assetmanagerd.asset.Deletion;
import dev.assetmanagerd.asset.LocalCopies;
import dev.assetmanagerd.asset.Registration;
import dev.assetmanagerd.asset.SignatureCheck;
import dev.assetmanagerd.asset.StoredContent;
import dev.assetmanagerd.audit.AuditListing;
import dev.assetmanagerd.audit.v1.AuditServiceGrpc;
import dev.assetmanagerd.base.Threads;
import dev.assetmanagerd.build.BuildListing;
import dev.assetmanagerd.build.Builds;
import dev.assetmanagerd.build.v1.BuildServiceGrpc;
import dev.assetmanagerd.call.CallInterceptor;
import dev.assetmanagerd.call.CallReads;
import dev.assetmanagerd.call.RegistryAccess;
import dev.assetmanagerd.cluster.peer.NodeLinks;
import dev.assetmanagerd.config.NodeConfig;
import dev.assetmanagerd.garbage.GarbageCounters;
import dev.assetmanagerd.garbage.GarbageDuties;
import dev.assetmanagerd.importer.ImportService;
import dev.assetmanagerd.importer.v1.ImportServiceGrpc;
import dev.assetmanagerd.lease.LeaseService;
import dev.assetmanagerd.lease.Leasing;
import dev.assetmanagerd.lease.WorkingLeases;
import dev.assetmanagerd.lease.v1.LeaseServiceGrpc;
import dev.assetmanagerd.prepare.CacheCleanup;
import dev.assetmanagerd.prepare.CopiesAhead;
import dev.assetmanagerd.prepare.Preparation;
import dev.assetmanagerd.prepare.PrepareCounters;
import dev.assetmanagerd.prepare.RegistryAssets;
import dev.assetmanagerd.process.FailPoints;
import dev.assetmanagerd.raft.LeadershipListener;
import dev.assetmanagerd.raft.ReplicatedRegistry;
import dev.assetmanagerd.storage.blob.BlobReader;
import dev.assetmanagerd.storage.blob.BlobStore;
import dev.assetmanagerd.storage.place.Placement;
import dev.assetmanagerd.telemetry.Meters;
import dev.assetmanagerd.transfer.TransferModule;
import dev.assetmanagerd.transfer.TransferSettings;
import io.grpc.ServerServiceDefinition;
import java.time.Clock;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.Executor;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.stream.Stream;

/**
 * Puts the services for assets of one node together.
 *
 * <p>Give {@link #leadershipListener()} to the Raft node and {@link #services()} to the server.
 * Close it after the server has stopped, before the registry is closed. Thread-safe.
 */
public final class AssetModule implements AutoCloseable {
  private static final Duration ACCESS_FLUSH_INTERVAL = Duration.ofSeconds(5);
  private static final int FETCH_THREADS = 64;
  private static final int WAITING_THREADS = 256;
  private static final int CLOSING_THREADS = 16;

  private final ScheduledExecutorService timer = Threads.timer("asset-timer");
  private final ThreadPoolExecutor fetchers = Threads.unqueued("asset-fetch-%d", FETCH_THREADS);
  private final ExecutorService localPaths = Threads.unqueued("asset-local-%d", WAITING_THREADS);
  private final ExecutorService preparing = Threads.unqueued("asset-prepare-%d", WAITING_THREADS);
  private final ExecutorService closers = Threads.pool("asset-close-%d", CLOSING_THREADS);
  private final AccessTracker access;
  private final GarbageDuties garbage;
  private final TransferModule transfers;
  private final CopiesAhead ahead;
  private final CacheCleanup cleanup;
  private final Preparation preparation;
  private final ImportService imports;
  private final RolloutParts rollouts;
  private final LeadershipRelay leadership = new LeadershipRelay();
  private final List<ServerServiceDefinition> services;

  /**
   * @param config of this node
   * @param defaultDeadline for calls whose caller sent none; the transfer of an upload's bytes does
   *     not count
   * @param registry of this node; the caller closes it
   * @param blobs the configured store
   * @param copies provides blobs for which the store has no files on this host
   * @param transferSettings for uploads
   * @param placement where VM directories are allowed
   * @param builds lets calls wait for images that are being built; the caller closes it
   * @param links to the other nodes
   * @param executor runs the work after a wait for the cluster, such as queries. It must not refuse
   *     tasks, and must not use the threads that serve calls, because some of these wait
   * @param clock wall time
   * @param failPoints faults for tests; off otherwise
   */
  AssetModule(
      NodeConfig config,
      Duration defaultDeadline,
      ReplicatedRegistry registry,
      BlobStore blobs,
      LocalCopies copies,
      TransferSettings transferSettings,
      Placement placement,
      Builds builds,
      SignatureCheck signatures,
      NodeLinks links,
      Executor executor,
      Clock clock,
      FailPoints failPoints) {
    // When all are busy, a call fetches on its own thread: it never waits for the bytes of others.
    fetchers.setRejectedExecutionHandler(new ThreadPoolExecutor.CallerRunsPolicy());
    RegistryAccess calls = new RegistryAccess(registry, defaultDeadline, executor);
    String nodeId = config.cluster().nodeId();
    AssetSettings assets = config.storage().assets();
    AssetFiles files = new AssetFiles(assets.backend(), blobs, copies);
    CallReads reads = new CallReads(closers);
    StoredContent content = new StoredContent(copies.cache(), assets.fetchTimeout());
    this.access = new AccessTracker(registry, timer, ACCESS_FLUSH_INTERVAL);
    this.garbage =
        new GarbageDuties(
            config.garbage(),
            assets.backend(),
            registry,
            calls,
            blobs,
            transferSettings.parts(),
            content,
            clock,
            failPoints);
    this.transfers =
        new TransferModule(
            nodeId,
            calls,
            assets,
            transferSettings,
            blobs,
            files,
            signatures,
            reads,
            timer,
            clock,
            failPoints);
    this.ahead = new CopiesAhead(placement.copies(), files, calls, config.prepare());
    this.cleanup = new CacheCleanup(copies.cache(), placement.copies(), calls);
    this.preparation =
        new Preparation(
            new RegistryAssets(
                calls,
                new WorkingLeases(calls, timer, "prepare:" + nodeId + ":", WorkingLeases.TTL),
                config.leases(),
                config.garbage().maxAge(),
                clock),
            assets.backend(),
            blobs,
            files,
            fetchers,
            placement,
            ahead,
            signatures,
            config.prepare(),
            failPoints);

    Map<StorageBackend, BlobReader> readers = copies.readers(assets.backend(), blobs);
    this.imports = new ImportService(calls, assets, config.leases(), readers, content, clock);
    this.rollouts = new RolloutParts(config, calls, files, ahead, access, signatures, links);
    leadership.add(garbage);
    leadership.add(rollouts.leadershipListener());
    AssetService service =
        new AssetService(
            transfers,
            new Registration(calls, blobs, copies, content, signatures, assets),
            new AssetReads(calls, files, assets.fetchTimeout(), localPaths, access),
            new AssetQueries(calls, builds, failPoints, executor),
            new Leasing(calls, config.leases()),
            new Deletion(calls, config.garbage().undeleteWindow(), garbage::reap, failPoints),
            garbage,
            preparation,
            preparing,
            timer);
    this.services =
        Stream.concat(
                Stream.of(
                    dev.assetmanagerd.api.v1.AssetManagerServiceGrpc.bindService(service),
                    dev.assetmanagerd.api.deploy.v1.AssetManagerServiceGrpc.bindService(service),
                    LeaseServiceGrpc.bindService(new LeaseService(calls, config.leases())),
                    BuildServiceGrpc.bindService(new BuildListing(calls)),
                    AuditServiceGrpc.bindService(new AuditListing(calls)),
                    ImportServiceGrpc.bindService(imports),
                    garbage.service()),
                Stream.concat(transfers.services().stream(), rollouts.services().stream()))
            .toList();
  }

  /** All services for assets. Each call must pass a {@link CallInterceptor} first. */
  public List<ServerServiceDefinition> services() {
    return services;
  }

  /**
   * Must be told when this node starts and stops leading, because the leader collects garbage and
   * warms hosts.
   */
  public LeadershipListener leadershipListener() {
    return leadership;
  }

  RolloutParts rollouts() {
    return rollouts;
  }

  /** Adds metrics of the garbage collected and the assets prepared and prefetched on this node. */
  void registerMetrics(Meters meters) {
    garbage.registerMetrics(meters);
    preparation.registerMetrics(meters);
    rollouts.prefetcher().registerMetrics(meters);
  }

  /** Counters of garbage collection on this node. */
  public GarbageCounters garbageCounters() {
    return garbage.counters();
  }

  /** Counters of the assets prepared on this node. */
  public PrepareCounters prepareCounters() {
    return preparation.counters();
  }

  /** Number of uploads that run on this node now. */
  public int runningUploads() {
    return transfers.runningUploads();
  }

  /** Number of downloads that run on this node now. */
  public int runningDownloads() {
    return transfers.runningDownloads();
  }

  AccessTracker access() {
    return access;
  }

  /** Stops the work in the background. Drops times of access that are not stored yet. */
  @Override
  public void close() {
    rollouts.close();
    access.close();
    garbage.close();
    transfers.close();
    imports.close();
    ahead.close();
    cleanup.close();
    Threads.stop(timer);
    Threads.stop(localPaths);
    Threads.stop(preparing);
    Threads.stop(fetchers);
    Threads.stop(closers);
  }
}
