package dev.assetmanagerd.server.node;

import dev.assetmanagerd.api.v1.AssetManagerServiceGrpc;
import dev.assetmanagerd.asset.AccessTimeTracker;
import dev.assetmanagerd.asset.AssetDeletion;
import dev.assetmanagerd.asset.AssetQueries;
import dev.assetmanagerd.asset.AssetReads;
import dev.assetmanagerd.asset.AssetRegistration;
import dev.assetmanagerd.asset.request.AssetSettings;
import dev.assetmanagerd.build.BuildWaiter;
import dev.assetmanagerd.call.RpcTable;
import dev.assetmanagerd.call.UnaryResponses;
import dev.assetmanagerd.call.registry.RegistryAccess;
import dev.assetmanagerd.config.AccessOptions;
import dev.assetmanagerd.config.GcOptions;
import dev.assetmanagerd.config.LeaseOptions;
import dev.assetmanagerd.config.NodeConfig;
import dev.assetmanagerd.config.PrepareOptions;
import dev.assetmanagerd.config.RolloutOptions;
import dev.assetmanagerd.feature.NodeContext;
import dev.assetmanagerd.garbage.GarbageFeature;
import dev.assetmanagerd.host.prepare.AssetPreparer;
import dev.assetmanagerd.host.prepare.AssetResolver;
import dev.assetmanagerd.lease.AssetLeaseCalls;
import dev.assetmanagerd.lease.InternalReadLeases;
import dev.assetmanagerd.manifest.HostProperties;
import dev.assetmanagerd.prepare.NodePrepareGuard;
import dev.assetmanagerd.prepare.RegistryAssetResolver;
import dev.assetmanagerd.process.FailPoints;
import dev.assetmanagerd.storage.blob.BlobStore;
import dev.assetmanagerd.vm.recovery.RecoveryRecordWriter;
import java.util.concurrent.ScheduledExecutorService;

/** The calls of the asset API, except uploads and garbage collection. */
record AssetFeature(AssetResolver source, AssetPreparer preparation) {
  /**
   * @param builds lets calls wait for images that are being built
   */
  static AssetFeature start(
      NodeContext node,
      NodeConfig config,
      StoreFeature store,
      FileFeature files,
      RecoveryRecordWriter recoveryRecords,
      AccessTimeTracker access,
      GarbageFeature garbage,
      BuildWaiter builds) {
    RegistryAccess calls = node.registry();
    FailPoints failPoints = node.failPoints();
    BlobStore blobs = store.blobs();
    AssetSettings assets = store.assets();
    FileFeature.Pools pools = files.pools();
    ScheduledExecutorService timer = pools.timer();
    var leases =
        new InternalReadLeases(
            calls, pools.jobs(), "prepare:" + node.nodeId() + ":", InternalReadLeases.TTL);
    AssetResolver source =
        new RegistryAssetResolver(
            calls,
            leases,
            LeaseOptions.read(config),
            config.get(GcOptions.GC_MAX_AGE),
            blobs,
            recoveryRecords::requireResumable,
            node.clock());
    AssetPreparer preparation =
        new AssetPreparer(
            source,
            new NodePrepareGuard(calls, config.get(AccessOptions.CONFINE_VMS)),
            files.local(),
            pools.fetchers(),
            files.placement(),
            files.ahead(),
            files.signatures(),
            PrepareOptions.read(config),
            HostProperties.ofThisHost(RolloutOptions.prefetch(config).hostLabels()),
            failPoints);
    preparation.registerMetrics(node.meters());

    var registration =
        new AssetRegistration(
            calls, blobs, files.copies(), files.content(), files.signatures(), assets);
    var reads =
        new AssetReads(calls, files.local(), assets.fetchTimeout(), pools.localPaths(), access);
    var queries = new AssetQueries(calls, builds, failPoints, node.io());
    var leasing = new AssetLeaseCalls(calls, LeaseOptions.read(config));
    var deletion =
        new AssetDeletion(calls, config.get(GcOptions.UNDELETE_WINDOW), garbage::reap, failPoints);
    RpcTable rpcs = node.rpcs();
    rpcs.observed(
        AssetManagerServiceGrpc.getRegisterAssetMethod(),
        (request, response) ->
            UnaryResponses.answerInTime(
                Runnable::run,
                timer,
                "location",
                false,
                response,
                () -> registration.register(request)));
    rpcs.async(
        AssetManagerServiceGrpc.getGetAssetMethod(),
        (scope, request) ->
            request.getEnsureLocal()
                ? UnaryResponses.inTime(reads.get(scope, request), timer, "ensure_local")
                : reads.get(scope, request));
    rpcs.async(AssetManagerServiceGrpc.getListAssetsMethod(), reads::list);
    rpcs.async(AssetManagerServiceGrpc.getQueryAssetsMethod(), queries::query);
    rpcs.async(AssetManagerServiceGrpc.getAcquireAssetMethod(), leasing::acquire);
    rpcs.async(AssetManagerServiceGrpc.getReleaseAssetMethod(), leasing::release);
    rpcs.blocking(AssetManagerServiceGrpc.getDeleteAssetMethod(), deletion::delete);
    rpcs.observed(
        AssetManagerServiceGrpc.getPrepareAssetsMethod(),
        (request, response) -> preparation.serve(request, response, pools.preparing(), timer));
    // UploadAsset and GarbageCollect were bound with their features before.
    rpcs.alias(
        AssetManagerServiceGrpc.SERVICE_NAME,
        dev.assetmanagerd.api.deploy.v1.AssetManagerServiceGrpc.getServiceDescriptor());
    return new AssetFeature(source, preparation);
  }
}
