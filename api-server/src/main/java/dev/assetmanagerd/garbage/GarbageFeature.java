package dev.assetmanagerd.garbage;

import com.google.common.util.concurrent.RateLimiter;
import dev.assetmanagerd.api.v1.AssetManagerServiceGrpc;
import dev.assetmanagerd.api.v1.StorageBackend;
import dev.assetmanagerd.asset.StoredBlobHasher;
import dev.assetmanagerd.audit.GoneAssets;
import dev.assetmanagerd.base.JobSchedule;
import dev.assetmanagerd.base.Threads;
import dev.assetmanagerd.call.RpcTable;
import dev.assetmanagerd.call.registry.RegistryAccess;
import dev.assetmanagerd.feature.NodeContext;
import dev.assetmanagerd.garbage.v1.GarbageServiceGrpc;
import dev.assetmanagerd.leader.JobRunner;
import dev.assetmanagerd.leader.LeaderJob;
import dev.assetmanagerd.recovery.v1.RecoveryServiceGrpc;
import dev.assetmanagerd.settings.GarbageOptions;
import dev.assetmanagerd.storage.blob.BlobStore;
import dev.assetmanagerd.storage.blob.UploadPartStore;
import dev.assetmanagerd.store.StoreOwnership;
import dev.assetmanagerd.usage.FreedSpace;
import dev.assetmanagerd.vm.erasure.ErasureRecords;
import dev.assetmanagerd.vm.recovery.RecoveryService;
import dev.assetmanagerd.vm.recovery.VmReconciler;
import dev.assetmanagerd.vm.recovery.VmRecovery;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.Executor;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;

/** Garbage collection: the {@link DeletionWorker}, the {@link GarbageCollection} and the sweeps. */
public final class GarbageFeature {
  static final Duration REAPER_INTERVAL = Duration.ofSeconds(1);
  private static final Duration PART_SWEEP_INTERVAL = Duration.ofHours(1);

  private final JobRunner reaper;

  /**
   * Starts the jobs, and binds the calls.
   *
   * @param backend the backend that assets in the configured store are recorded with
   */
  public GarbageFeature(
      NodeContext node,
      GarbageOptions options,
      FreedSpace.Delays delays,
      Supplier<StorageBackend> backend,
      BlobStore blobs,
      UploadPartStore parts,
      StoredBlobHasher content,
      StoreOwnership ownership,
      VmReconciler reconciler,
      DeletionGate gate,
      Supplier<List<String>> hostClaims) {

    Executor threads = node.threads(Threads.pool("blob-delete-%d", DeletionWorker.S3_AT_ONCE));
    RegistryAccess registry = node.registry();
    DeletedAssetPurger expired = new DeletedAssetPurger(node, gate);
    this.reaper = node.leaderJob("asset-reaper", JobSchedule.every(REAPER_INTERVAL));
    reaper.start(
        new DeletionWorker(
            node,
            backend,
            new SafeBlobDeleter(registry, backend, blobs),
            gate,
            expired,
            RateLimiter.create(options.rateLimit()),
            threads,
            REAPER_INTERVAL,
            node.scheduler()::nanoTime));
    var collection =
        new GarbageCollection(
            node,
            options,
            RateLimiter.create(options.rateLimit()),
            reaper::wake,
            node.scheduler()::nanoTime);
    UploadPartSweep partSweep = new UploadPartSweep(node, parts, blobs);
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
                node.failPoints(),
                node.scheduler()::nanoTime),
            missing,
            blobs,
            partSweep,
            new BlockIndexSweep(registry, blobs),
            expired,
            ownership,
            reconciler);
    RpcTable rpcs = node.rpcs();
    rpcs.add(
        RecoveryServiceGrpc.bindService(
            new RecoveryService(
                new VmRecovery(registry, ownership, reconciler, hostClaims),
                new LostBlobCheck(node, backend, blobs, missing, ownership, reconciler, threads)
                    ::run)));
    var explanation = new GarbageExplanation(registry, backend, options, node.clock());
    var deleted = new DeletedAssets(registry, backend, blobs, content);
    rpcs.blocking(
        AssetManagerServiceGrpc.getGarbageCollectMethod(),
        (scope, request) ->
            FreedSpace.addedTo(
                collection.run(scope, request), registry, scope, delays, request.getNow()));
    var gone = new GoneAssets(registry);
    rpcs.blocking(
        GarbageServiceGrpc.getExplainAssetMethod(),
        (scope, request) ->
            gone.orGone(request.getAssetId(), () -> explanation.explain(scope, request)));
    new RetentionService(registry, options, node.clock()).bindTo(rpcs);
    rpcs.blocking(GarbageServiceGrpc.getSweepOrphansMethod(), sweep::run);
    rpcs.blocking(GarbageServiceGrpc.getListDeletedAssetsMethod(), deleted::list);
    rpcs.blocking(GarbageServiceGrpc.getUndeleteAssetMethod(), deleted::undelete);
    rpcs.blocking(GarbageServiceGrpc.getPurgeDeletedAssetsMethod(), deleted::purge);
    if (options.enabled()) {
      // The registry of a cluster that has yet to recover is out of date.
      UnaryOperator<LeaderJob> asOwner =
          job ->
              term -> {
                if (gate.rights().mayCollect()) {
                  job.run(term);
                }
              };
      node.leaderJob("snapshot-collector", JobSchedule.every(REAPER_INTERVAL))
          .start(asOwner.apply(collection::deleteExpiredSaves));
      node.leaderJob("asset-collector", JobSchedule.spread(options.interval()))
          .start(asOwner.apply(collection::runOnSchedule));
      node.leaderJob("asset-sweeper", JobSchedule.spread(options.sweepInterval()))
          .start(asOwner.apply(sweep::runOnSchedule));
      node.leaderJob("upload-sweeper", JobSchedule.spread(PART_SWEEP_INTERVAL))
          .start(asOwner.apply(partSweep::runOnSchedule));
    }
    ErasedBlobSweep.start(node, new ErasureRecords(registry, blobs, backend), gate, reaper::wake);
  }

  /** Wakes the reaper, because there is something to delete. */
  public void reap() {
    reaper.wake();
  }
}
