package dev.assetmanagerd.server;

import dev.assetmanagerd.asset.AccessTracker;
import dev.assetmanagerd.asset.AssetIndexes;
import dev.assetmanagerd.asset.AssetQueries;
import dev.assetmanagerd.asset.AssetReads;
import dev.assetmanagerd.asset.AssetSettings;
import dev.assetmanagerd.asset.Deletion;
import dev.assetmanagerd.asset.RecordedDigests;
import dev.assetmanagerd.asset.Registration;
import dev.assetmanagerd.asset.StoredContent;
import dev.assetmanagerd.base.Threads;
import dev.assetmanagerd.build.Builds;
import dev.assetmanagerd.call.CallReads;
import dev.assetmanagerd.call.RegistryAccess;
import dev.assetmanagerd.config.AccessOptions;
import dev.assetmanagerd.config.NodeConfig;
import dev.assetmanagerd.erasure.ErasureRecords;
import dev.assetmanagerd.erasure.ErasureWatch;
import dev.assetmanagerd.feature.NodeContext;
import dev.assetmanagerd.fleet.Fleet;
import dev.assetmanagerd.garbage.GarbageFeature;
import dev.assetmanagerd.host.files.AssetFiles;
import dev.assetmanagerd.host.files.LocalCopies;
import dev.assetmanagerd.host.files.SignatureCheck;
import dev.assetmanagerd.host.prepare.AssetSource;
import dev.assetmanagerd.host.prepare.CopiesAhead;
import dev.assetmanagerd.host.prepare.Preparation;
import dev.assetmanagerd.lease.Leasing;
import dev.assetmanagerd.lease.WorkingLeases;
import dev.assetmanagerd.manifest.HostFacts;
import dev.assetmanagerd.prepare.CacheCleanup;
import dev.assetmanagerd.prepare.RegistryAssets;
import dev.assetmanagerd.prepare.RegistryContent;
import dev.assetmanagerd.process.FailPoints;
import dev.assetmanagerd.raft.ReplicatedRegistry;
import dev.assetmanagerd.recovery.StoreIdentity;
import dev.assetmanagerd.recovery.StoreOwnership;
import dev.assetmanagerd.recovery.VmNotes;
import dev.assetmanagerd.set.SetService;
import dev.assetmanagerd.set.v1.SetServiceGrpc;
import dev.assetmanagerd.storage.blob.BlobStore;
import dev.assetmanagerd.storage.place.Placement;
import dev.assetmanagerd.storage.place.ReadyCopies;
import dev.assetmanagerd.transfer.DirectPacks;
import dev.assetmanagerd.transfer.SetBlobs;
import dev.assetmanagerd.transfer.TransferModule;
import dev.assetmanagerd.transfer.TransferSettings;
import dev.assetmanagerd.vm.OwnerService;
import dev.assetmanagerd.vm.OwnerWaits;
import dev.assetmanagerd.vm.VmEraser;
import dev.assetmanagerd.vm.VmService;
import dev.assetmanagerd.vm.v1.OwnerServiceGrpc;
import dev.assetmanagerd.vm.v1.VmServiceGrpc;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Executor;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.function.Supplier;

/** The asset API, with the uploads, garbage collection and VM directories behind its calls. */
record AssetFeature(
    AssetFiles files,
    AssetIndexes indexes,
    StoredContent content,
    AccessTracker access,
    TransferModule transfers,
    CopiesAhead ahead,
    AssetSource source,
    Preparation preparation,
    DirectPacks direct,
    VmNotes notes) {
  private static final Duration ACCESS_FLUSH_INTERVAL = Duration.ofSeconds(5);
  private static final int FETCH_THREADS = 64;
  private static final int WAITING_THREADS = 256;
  private static final int CLOSING_THREADS = 16;

  /**
   * What the features of assets are built on.
   *
   * @param registry of this node, for writes that bypass {@link RegistryAccess}
   * @param blobs the configured store
   * @param copies provides blobs for which the store has no files on this host
   * @param placement where VM directories are allowed
   * @param builds lets calls wait for images that are being built
   * @param lineage differs for a cluster that was founded anew or restored
   */
  record Inputs(
      NodeConfig config,
      AssetSettings assets,
      ReplicatedRegistry registry,
      BlobStore blobs,
      StoreIdentity identity,
      LocalCopies copies,
      TransferSettings transfers,
      Placement placement,
      Builds builds,
      SignatureCheck signatures,
      String lineage) {}

  /** Starts the feature. A stop drops times of access that are not stored yet. */
  static AssetFeature start(
      NodeContext node, Inputs in, Supplier<List<String>> hostClaims, Supplier<Fleet> fleet) {
    Executor closers = node.threads(Threads.pool("asset-close-%d", CLOSING_THREADS));
    ThreadPoolExecutor fetchers = node.threads(Threads.unqueued("asset-fetch-%d", FETCH_THREADS));
    // When all are busy, a call fetches on its own thread: it never waits for the bytes of others.
    fetchers.setRejectedExecutionHandler(new ThreadPoolExecutor.CallerRunsPolicy());
    Executor preparing = node.threads(Threads.unqueued("asset-prepare-%d", WAITING_THREADS));
    Executor localPaths = node.threads(Threads.unqueued("asset-local-%d", WAITING_THREADS));
    ScheduledExecutorService timer = node.threads(Threads.timer("asset-timer"));

    NodeConfig config = in.config();
    RegistryAccess calls = node.registry();
    FailPoints failPoints = node.failPoints();
    BlobStore blobs = in.blobs();
    AssetSettings assets = in.assets();
    AssetFiles files =
        new AssetFiles(
            assets.backend(),
            blobs,
            in.copies(),
            asset -> calls.readLocal(view -> view.channels().otherTargets(asset.getId())),
            new RecordedDigests(calls),
            in.signatures());
    AssetIndexes indexes = new AssetIndexes(files);
    StoredContent content = new StoredContent(in.copies().cache(), assets.fetchTimeout());
    Optional<ReadyCopies> ready = in.placement().copies();
    node.closeAtStop(new CacheCleanup(in.copies().cache(), ready, calls));
    CopiesAhead ahead =
        node.closeAtStop(
            new CopiesAhead(ready, files, new RegistryContent(calls), config.prepare()));
    TransferModule transfers =
        node.closeAtStop(
            new TransferModule(
                node.nodeId(),
                calls,
                assets,
                in.transfers(),
                blobs,
                files,
                indexes,
                in.signatures(),
                new CallReads(closers),
                timer,
                node.clock(),
                failPoints));
    VmNotes notes =
        new VmNotes(
            node,
            new StoreOwnership(
                node, blobs, in.identity(), config.cluster().clusterId(), in.lineage()),
            blobs,
            assets::backend);
    notes.start();
    var garbage =
        new GarbageFeature(
            node,
            config.garbage(),
            assets::backend,
            blobs,
            in.transfers().parts(),
            content,
            notes,
            hostClaims);
    AccessTracker access =
        node.closeAtStop(new AccessTracker(in.registry(), timer, ACCESS_FLUSH_INTERVAL));
    var leases =
        new WorkingLeases(calls, timer, "prepare:" + node.nodeId() + ":", WorkingLeases.TTL);
    AssetSource source =
        new RegistryAssets(
            calls,
            leases,
            config.leases(),
            config.garbage().maxAge(),
            blobs,
            notes::requireResumable,
            node.clock());
    Preparation preparation =
        new Preparation(
            source,
            files,
            fetchers,
            in.placement(),
            ahead,
            in.signatures(),
            config.prepare(),
            HostFacts.ofThisHost(config.rollouts().prefetch().hostLabels()),
            failPoints);
    preparation.registerMetrics(node.meters());

    AssetService service =
        new AssetService(
            transfers,
            new Registration(calls, blobs, in.copies(), content, in.signatures(), assets),
            new AssetReads(calls, files, assets.fetchTimeout(), localPaths, access),
            new AssetQueries(calls, in.builds(), failPoints, node.io()),
            new Leasing(calls, config.leases()),
            new Deletion(calls, config.garbage().undeleteWindow(), garbage::reap, failPoints),
            garbage,
            preparation,
            preparing,
            timer);
    node.serve(dev.assetmanagerd.api.v1.AssetManagerServiceGrpc.bindService(service));
    node.serve(dev.assetmanagerd.api.deploy.v1.AssetManagerServiceGrpc.bindService(service));
    transfers.services().forEach(node::serve);
    DirectPacks direct =
        new DirectPacks(
            config.storage().s3().directHosts() ? in.transfers().direct() : Optional::empty);
    SetBlobs setBlobs =
        new SetBlobs(
            calls,
            transfers.intake().publisher(),
            blobs,
            assets,
            direct,
            node.threads(Threads.pool("set-blob-%d", FETCH_THREADS)));
    SetService sets =
        SetService.of(
            calls,
            transfers.intake(),
            setBlobs,
            assets,
            config.leases(),
            in.signatures(),
            notes,
            node.clock());
    node.serve(SetServiceGrpc.bindService(sets));
    ErasureRecords erasures = new ErasureRecords(calls, blobs, assets::backend);
    ErasureWatch.start(node, erasures, () -> notes.ownership().refusal().isEmpty(), garbage::reap);
    VmService vms =
        new VmService(
            calls,
            sets,
            in.signatures(),
            notes,
            new VmEraser(calls, erasures, garbage::reap),
            new OwnerWaits(calls, fleet),
            node.clock(),
            node.threads(Threads.unqueued("vm-%d", WAITING_THREADS)));
    node.serve(VmServiceGrpc.bindService(vms));
    node.serve(
        OwnerServiceGrpc.bindService(
            new OwnerService(vms, calls, notes, config.values().get(AccessOptions.CONFINE_VMS))));
    transfers.registerMetrics(node.meters());
    return new AssetFeature(
        files, indexes, content, access, transfers, ahead, source, preparation, direct, notes);
  }
}
