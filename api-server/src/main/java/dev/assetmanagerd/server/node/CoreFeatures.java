package dev.assetmanagerd.server.node;

import dev.assetmanagerd.asset.AccessTimeTracker;
import dev.assetmanagerd.asset.AssetContentDetector;
import dev.assetmanagerd.asset.KernelInspection;
import dev.assetmanagerd.asset.LabelService;
import dev.assetmanagerd.asset.SearchService;
import dev.assetmanagerd.asset.SignatureService;
import dev.assetmanagerd.asset.request.AssetSettings;
import dev.assetmanagerd.audit.AuditTrailService;
import dev.assetmanagerd.base.JobThread;
import dev.assetmanagerd.base.Threads;
import dev.assetmanagerd.build.BuildFeature;
import dev.assetmanagerd.build.BuildListService;
import dev.assetmanagerd.build.LocalBuilds;
import dev.assetmanagerd.build.MetadataRebuilds;
import dev.assetmanagerd.build.RebuildService;
import dev.assetmanagerd.call.CancellableBlobReads;
import dev.assetmanagerd.call.registry.RegistryAccess;
import dev.assetmanagerd.channel.ChannelService;
import dev.assetmanagerd.channel.ChannelWarming;
import dev.assetmanagerd.channel.ImageNameService;
import dev.assetmanagerd.cluster.peer.NodeConnections;
import dev.assetmanagerd.config.AccessOptions;
import dev.assetmanagerd.config.BackupOptions;
import dev.assetmanagerd.config.BuilderdOptions;
import dev.assetmanagerd.config.GcOptions;
import dev.assetmanagerd.config.LeaseOptions;
import dev.assetmanagerd.config.NodeConfig;
import dev.assetmanagerd.config.PrepareOptions;
import dev.assetmanagerd.config.PullOptions;
import dev.assetmanagerd.config.RolloutOptions;
import dev.assetmanagerd.config.StorageOptions;
import dev.assetmanagerd.feature.NodeContext;
import dev.assetmanagerd.fleet.DirectoryRecorder;
import dev.assetmanagerd.fleet.PrefetchFeature;
import dev.assetmanagerd.garbage.DeletionGate;
import dev.assetmanagerd.garbage.GarbageFeature;
import dev.assetmanagerd.guard.RevocationService;
import dev.assetmanagerd.host.prepare.PreparedDirectories;
import dev.assetmanagerd.importer.ImportService;
import dev.assetmanagerd.lease.LeaseFeature;
import dev.assetmanagerd.pull.ImageService;
import dev.assetmanagerd.pull.ImageTagRefresh;
import dev.assetmanagerd.pull.PullRunner;
import dev.assetmanagerd.raft.ReplicatedRegistry;
import dev.assetmanagerd.setup.node.BackupSetup;
import dev.assetmanagerd.transfer.TransferModule;
import dev.assetmanagerd.usage.FreedSpace;
import dev.assetmanagerd.usage.UsageService;
import dev.assetmanagerd.vm.ErasureService;
import dev.assetmanagerd.vm.HostClaimRecovery;
import dev.assetmanagerd.vm.recovery.RecoveryFeature;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.ExecutorService;

/**
 * The features that need no Raft node, so that tests can run them in process. They stop in reverse
 * order, so list a feature after those that it uses.
 */
record CoreFeatures(
    TransferModule transfers,
    RecoveryFeature recovery,
    DeletionGate gate,
    AccessTimeTracker access,
    PrefetchFeature prefetch,
    DirectoryRecorder directories,
    AssetFeature assets,
    VmFeature vms) {
  private static final Duration ACCESS_FLUSH_INTERVAL = Duration.ofSeconds(5);

  /**
   * Starts them. A stop drops times of access that are not stored yet.
   *
   * @param log of this node, for writes that bypass {@link RegistryAccess}
   */
  static CoreFeatures start(
      NodeContext node,
      NodeConfig config,
      ReplicatedRegistry log,
      StoreFeature store,
      FileFeature files,
      BuildFeature builds,
      NodeConnections links) {
    RegistryAccess registry = node.registry();
    AssetSettings settings = store.assets();
    JobThread jobs = files.pools().jobs();
    var transfers =
        node.closeAtStop(
            new TransferModule(
                node,
                settings,
                store.transfers(),
                store.blobs(),
                files.local(),
                files.indexes(),
                files.signatures(),
                new CancellableBlobReads(files.pools().closers()),
                builds.uploads(),
                jobs));
    var recovery = RecoveryFeature.start(node, store.ownership(), store.blobs(), settings::backend);
    var gate = new DeletionGate(store.ownership(), recovery, config.get(GcOptions.GC_ENABLED));
    var access = node.closeAtStop(new AccessTimeTracker(log, jobs, ACCESS_FLUSH_INTERVAL));
    var prefetch =
        PrefetchFeature.start(
            node,
            RolloutOptions.prefetch(config),
            files.local(),
            files.ahead(),
            access,
            links,
            config.get(StorageOptions.CACHE_DIR).resolve("agents"));
    var hostClaims =
        new HostClaimRecovery(registry, prefetch.fleet(), config.get(AccessOptions.CONFINE_VMS));
    var delays =
        new FreedSpace.Delays(
            config.get(GcOptions.UNDELETE_WINDOW),
            config.find(BackupOptions.BACKUP_LOCATION).isPresent()
                ? config.get(BackupOptions.BACKUP_INTERVAL)
                : Duration.ZERO,
            config.get(BackupOptions.BACKUP_KEEP));
    new UsageService(registry, settings::backend, store.blobs(), delays).bindTo(node.rpcs());
    var garbage =
        new GarbageFeature(
            node,
            GcOptions.read(config),
            delays,
            settings::backend,
            store.blobs(),
            store.transfers().parts(),
            files.content(),
            store.ownership(),
            recovery.reconciler(),
            gate,
            hostClaims::restore);
    var assets =
        AssetFeature.start(
            node, config, store, files, recovery.records(), access, garbage, builds.waiter());
    var prepared =
        new PreparedDirectories(
            config.dataDirectory().resolve(PreparedDirectories.FILE_NAME),
            Optional.of(
                config.get(StorageOptions.CACHE_DIR).resolve(PreparedDirectories.FILE_NAME)),
            config.get(PrepareOptions.PREPARE_ROOTS),
            node.closeAtStop(PreparedDirectories.newIoRunner()),
            node.jobThread("prepared-directories"));
    assets.preparation().recordIn(prepared);
    var directories = DirectoryRecorder.start(node, config.get(GcOptions.GC_MAX_AGE), prepared);
    var vms =
        VmFeature.start(node, config, store, files, recovery, transfers, garbage, prefetch.fleet());

    LeaseFeature.bind(node.rpcs(), registry, LeaseOptions.read(config));
    new BuildListService(registry).bindTo(node.rpcs());
    new RebuildService(registry, builds.waiter()).bindTo(node.rpcs());
    builds.uploads().bindTo(node.rpcs());
    MetadataRebuilds.start(node, builds, image -> assets.source().metadata(image).isPresent());
    node.closeAtStop(new SearchService(registry)).bindTo(node.rpcs());
    new AuditTrailService(registry).bindTo(node.rpcs());
    new LabelService(registry, files.signatures()).bindTo(node.rpcs());
    new SignatureService(registry, files.signatures()).bindTo(node.rpcs());
    var readers = files.copies().readers(settings.backend(), store.blobs());
    var imports =
        new ImportService(
            registry,
            settings,
            LeaseOptions.read(config),
            readers,
            files.content(),
            node.scheduler());
    node.closeAtStop(imports).bindTo(node.rpcs());
    ExecutorService inspecting = Threads.unqueued("asset-inspect-%d", 16);
    node.closeAtStop(inspecting::shutdownNow);
    var contents = new AssetContentDetector(files.local(), settings.check(), inspecting);
    new ChannelService(registry, prefetch.fleet(), files.signatures(), contents)
        .bindTo(node.rpcs());
    new ImageNameService(registry, prefetch.fleet(), files.signatures(), contents)
        .bindTo(node.rpcs());
    KernelInspection.start(node, contents);
    PullRunner pulls =
        node.closeAtStop(
            new PullRunner(
                PullOptions.read(config),
                registry,
                transfers,
                files.local(),
                settings.fetchTimeout()));
    LocalBuilds.start(node, BuilderdOptions.read(config), pulls);
    ImageTagRefresh.start(node, BuilderdOptions.read(config), pulls);
    new ImageService(registry, settings, builds.waiter(), pulls, contents, prefetch.fleet())
        .bindTo(node.rpcs());
    new ErasureService(
            registry,
            settings,
            prefetch.fleet(),
            store.blobs(),
            store.ownership(),
            BackupSetup.areInStore(config))
        .bindTo(node.rpcs());
    new RevocationService(registry, recovery.records()).bindTo(node.rpcs());
    ChannelWarming.start(node, prefetch.fleet());
    return new CoreFeatures(transfers, recovery, gate, access, prefetch, directories, assets, vms);
  }
}
