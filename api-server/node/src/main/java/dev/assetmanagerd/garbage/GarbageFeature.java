package dev.assetmanagerd.garbage;

import com.google.common.util.concurrent.RateLimiter;
import dev.assetmanagerd.api.v1.GarbageCollectRequest;
import dev.assetmanagerd.api.v1.GarbageCollectResponse;
import dev.assetmanagerd.api.v1.StorageBackend;
import dev.assetmanagerd.asset.StoredContent;
import dev.assetmanagerd.base.Threads;
import dev.assetmanagerd.call.CallScope;
import dev.assetmanagerd.call.RegistryAccess;
import dev.assetmanagerd.feature.NodeContext;
import dev.assetmanagerd.garbage.v1.GarbageServiceGrpc;
import dev.assetmanagerd.leader.JobRunner;
import dev.assetmanagerd.leader.LeaderJob;
import dev.assetmanagerd.leader.Schedule;
import dev.assetmanagerd.recovery.RecoveryService;
import dev.assetmanagerd.recovery.VmNotes;
import dev.assetmanagerd.recovery.VmRecovery;
import dev.assetmanagerd.recovery.v1.RecoveryServiceGrpc;
import dev.assetmanagerd.storage.blob.BlobParts;
import dev.assetmanagerd.storage.blob.BlobStore;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.Executor;
import java.util.function.BooleanSupplier;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;

/** Garbage collection: the {@link Reaper}, the {@link GarbageCollection} and the sweeps. */
public final class GarbageFeature {
  static final Duration REAPER_INTERVAL = Duration.ofSeconds(1);
  private static final Duration PART_SWEEP_INTERVAL = Duration.ofHours(1);

  private final JobRunner reaper;
  private final GarbageCollection collection;

  /**
   * Starts the jobs, and serves all calls except {@link #collect}.
   *
   * @param backend the backend that assets in the configured store are recorded with
   */
  public GarbageFeature(
      NodeContext node,
      GarbageOptions options,
      Supplier<StorageBackend> backend,
      BlobStore blobs,
      BlobParts parts,
      StoredContent content,
      VmNotes notes,
      Supplier<List<String>> hostClaims) {

    Executor threads = node.threads(Threads.pool("blob-delete-%d", Reaper.S3_AT_ONCE));
    RegistryAccess registry = node.registry();
    ExpiredAssets expired = new ExpiredAssets(node, inDoubt(options, notes));
    this.reaper = node.leaderJob("asset-reaper", Schedule.every(REAPER_INTERVAL));
    reaper.start(
        new Reaper(
            node,
            backend,
            new CheckedDeleter(registry, backend, blobs),
            (term, condemned) -> notes.deletable(condemned),
            expired,
            RateLimiter.create(options.rateLimit()),
            threads,
            REAPER_INTERVAL,
            System::nanoTime));
    this.collection =
        new GarbageCollection(
            node, options, RateLimiter.create(options.rateLimit()), reaper::wake, System::nanoTime);
    PartSweep partSweep = new PartSweep(node, parts, blobs);
    MissingBlobs missing = new MissingBlobs(registry, backend, blobs);
    OrphanSweep sweep =
        new OrphanSweep(
            node,
            options,
            new OrphanBlobs(
                registry,
                backend,
                blobs,
                new OwnUploads(node, options),
                reaper::wake,
                node.failPoints()),
            missing,
            blobs,
            partSweep,
            new IndexSweep(registry, blobs),
            expired,
            notes);
    node.serve(
        RecoveryServiceGrpc.bindService(
            new RecoveryService(
                new VmRecovery(registry, notes, hostClaims),
                new StoreCheck(node, backend, blobs, missing, notes, threads)::run)));
    node.serve(
        GarbageServiceGrpc.bindService(
            new GarbageService(
                new Explanation(registry, backend, options, node.clock()),
                sweep,
                new DeletedAssets(registry, backend, blobs, content))));
    if (options.enabled()) {
      // The registry of a cluster that has yet to recover is out of date.
      UnaryOperator<LeaderJob> asOwner =
          job ->
              term -> {
                if (notes.reconciler().isCurrent()) {
                  job.run(term);
                }
              };
      node.leaderJob("snapshot-collector", Schedule.every(REAPER_INTERVAL))
          .start(asOwner.apply(collection::deleteExpiredSnapshots));
      node.leaderJob("asset-collector", Schedule.spread(options.interval()))
          .start(asOwner.apply(collection::runOnSchedule));
      node.leaderJob("asset-sweeper", Schedule.spread(options.sweepInterval()))
          .start(asOwner.apply(sweep::runOnSchedule));
      node.leaderJob("upload-sweeper", Schedule.spread(PART_SWEEP_INTERVAL))
          .start(asOwner.apply(partSweep::runOnSchedule));
    }
  }

  /**
   * Whether the registry may be outdated. A short rollback cannot be detected, so the guide has
   * operators turn collection off after any.
   */
  public static BooleanSupplier inDoubt(GarbageOptions options, VmNotes notes) {
    return () ->
        !options.enabled() || !notes.reconciler().isCurrent() || notes.ownership().keepsOrphans();
  }

  /** Collects on request. Blocks until it is done or the deadline has passed. */
  public GarbageCollectResponse collect(GarbageCollectRequest request) {
    return collection.run(CallScope.current(), request);
  }

  /** Wakes the reaper, because there is something to delete. */
  public void reap() {
    reaper.wake();
  }
}
