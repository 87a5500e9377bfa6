package dev.assetmanagerd.server.node;

import dev.assetmanagerd.agent.v1.BlobServiceGrpc;
import dev.assetmanagerd.asset.LeaderAssetRegistrar;
import dev.assetmanagerd.asset.request.AssetSettings;
import dev.assetmanagerd.audit.AuditRetention;
import dev.assetmanagerd.backup.BackupFeature;
import dev.assetmanagerd.backup.BackupSettings;
import dev.assetmanagerd.build.BuildFeature;
import dev.assetmanagerd.build.BuildWaiter;
import dev.assetmanagerd.build.DefaultKernel;
import dev.assetmanagerd.call.UnaryResponses;
import dev.assetmanagerd.call.registry.RegistryAccess;
import dev.assetmanagerd.cluster.ClusterFeature;
import dev.assetmanagerd.cluster.blob.PeerBlobs;
import dev.assetmanagerd.cluster.member.MemberStatuses;
import dev.assetmanagerd.config.AccessOptions;
import dev.assetmanagerd.config.AuditOptions;
import dev.assetmanagerd.config.BackupOptions;
import dev.assetmanagerd.config.BuilderdOptions;
import dev.assetmanagerd.config.ClusterOptions;
import dev.assetmanagerd.config.GcOptions;
import dev.assetmanagerd.config.NodeConfig;
import dev.assetmanagerd.config.StorageOptions;
import dev.assetmanagerd.console.ConsoleService;
import dev.assetmanagerd.console.RecentMetricSamples;
import dev.assetmanagerd.console.v1.GetOverviewResponse;
import dev.assetmanagerd.feature.NodeContext;
import dev.assetmanagerd.fleet.AgentBlobSender;
import dev.assetmanagerd.fleet.AgentService;
import dev.assetmanagerd.fleet.LostBlobReceiver;
import dev.assetmanagerd.fleet.PendingRevocationsAndErasures;
import dev.assetmanagerd.fleet.ReportingAgents;
import dev.assetmanagerd.fleet.SlowFetchWaiter;
import dev.assetmanagerd.garbage.DeletionGate;
import dev.assetmanagerd.garbage.scrub.SuspectBlobVerifier;
import dev.assetmanagerd.guard.NodeRevocationsAndErasures;
import dev.assetmanagerd.guard.VmAccessGuard;
import dev.assetmanagerd.host.files.RemoteAssetSources;
import dev.assetmanagerd.host.files.SignatureCheck;
import dev.assetmanagerd.host.prefetch.Prefetcher;
import dev.assetmanagerd.move.StoreService;
import dev.assetmanagerd.process.FailPoint;
import dev.assetmanagerd.process.ProgramVersion;
import dev.assetmanagerd.raft.RaftNode;
import dev.assetmanagerd.raft.ReplicatedRegistry;
import dev.assetmanagerd.raft.leader.LogIndexOffset;
import dev.assetmanagerd.registry.RegistryView;
import dev.assetmanagerd.registry.audit.AuditPolicy;
import dev.assetmanagerd.setup.ResourceCloser;
import dev.assetmanagerd.setup.StartException;
import dev.assetmanagerd.setup.host.SignaturePolicyLoader;
import dev.assetmanagerd.setup.node.BackupSetup;
import dev.assetmanagerd.storage.blob.BlobStore;
import dev.assetmanagerd.store.StoreOwnership;
import dev.assetmanagerd.store.StoreSelector;
import dev.assetmanagerd.watch.WatchDispatcher;
import dev.assetmanagerd.watch.v1.WatchServiceGrpc;
import java.io.IOException;
import java.time.Duration;

/**
 * The list of a node's features. Each gets a {@link NodeContext}, and adds its services, leader
 * jobs, meters and resources there. They stop in reverse order, so list a feature after those that
 * it uses.
 *
 * @param builds must be closed before the server waits for its calls
 * @param watches the same
 * @param agents the same
 * @param offset translates log indexes of a restored cluster
 */
record NodeFeatures(
    NodeContext node,
    BuildWaiter builds,
    WatchDispatcher watches,
    ReportingAgents agents,
    LogIndexOffset offset,
    VmAccessGuard guard) {
  private static final Duration DEFAULT_DEADLINE = Duration.ofSeconds(30);

  /**
   * Starts all features.
   *
   * @throws StartException if one cannot be used as configured
   */
  static NodeFeatures start(
      NodeResources resources, NodeRaftMember member, ResourceCloser nodeParts)
      throws StartException {
    ResourceCloser parts = nodeParts.add(new ResourceCloser());
    NodeConfig config = resources.config();
    RaftNode raft = member.raft();
    ReplicatedRegistry registry = resources.raftTracing().around(raft);
    NodeContext node =
        new NodeContext(
            config.nodeId(),
            new RegistryAccess(registry, DEFAULT_DEADLINE, resources.io()),
            nodeParts.add(member.leadership()), // closed first, so that all jobs end together
            resources.metrics().meters(),
            resources.io(),
            resources.environment().scheduler(),
            resources.environment().failPoints(),
            parts::add);

    raft.monitor().onSnapshotStep(step -> node.failPoints().hit(FailPoint.valueOf(step.name())));

    var members = new MemberStatuses(node.nodeId(), raft::peers, member.local(), member.links());
    StoreFeature store = StoreFeature.start(node, resources, member, members);
    BlobStore blobs = store.blobs();
    AssetSettings assets = store.assets();
    StoreOwnership ownership = store.ownership();
    StoreSelector stores = resources.stores();
    NodeCache cache = NodeCache.open(config, raft, node.meters(), node.scheduler(), parts);
    cache.leaveDataSpace(node, config, raft.monitor()::freeBytesWanted);
    RemoteAssetSources copies =
        stores.addTo(cache.copies(new PeerBlobs(member.links(), System::nanoTime)));
    SignatureCheck signatures = SignaturePolicyLoader.open(config, node.scheduler(), parts);
    signatures.registerMetrics(node.meters());
    var registrar = new LeaderAssetRegistrar(node.registry(), blobs, copies, signatures, assets);
    var builderd = parts.add(new LazyClientFactory(resources.security()::toBuilderd));
    BuildFeature builds =
        BuildFeature.start(
            node,
            BuilderdOptions.read(config),
            registrar,
            builderd,
            resources.raftTracing().builds());
    resources
        .security()
        .access()
        .onRefusedUpload((upload, why) -> {
          var _ = builds.uploads().failedElsewhere(upload, why);
        });
    config
        .get(StorageOptions.DEFAULT_KERNEL)
        .ifPresent(kernel -> DefaultKernel.start(node, blobs, registrar, kernel));
    var files = FileFeature.start(node, config, store, copies, signatures, resources.placement());
    var core = CoreFeatures.start(node, config, registry, store, files, builds, member.links());
    new StoreService(node, stores, members, ownership, core.recovery()).bindTo(node.rpcs());
    Prefetcher prefetcher = core.prefetch().prefetcher();
    ReportingAgents agents = core.prefetch().agents();
    resources.restore().watch(node, ownership);
    boolean confinesVms = config.get(AccessOptions.CONFINE_VMS);
    NodeRevocationsAndErasures.follow(
        node, ownership, resources.security().access().revoked(), copies.cache(), agents::wake);
    var suspects = new SuspectBlobVerifier(node, assets, blobs);
    files.local().onSuspect(suspects::add);
    var heals = new LostBlobReceiver(node.registry(), assets, blobs, core.transfers().intake());
    new AgentService(
            node,
            core.assets().source(),
            agents,
            core.directories(),
            raft,
            signatures,
            suspects,
            heals,
            core.vms().direct(),
            new PendingRevocationsAndErasures(
                node.registry(), ownership, "/" + raft.lineage(), confinesVms))
        .bindTo(node.rpcs());
    node.plainRpcs()
        .add(
            BlobServiceGrpc.bindService(
                new AgentBlobSender(
                    node.registry(),
                    files.local(),
                    files.indexes(),
                    cache.streamsForAgents(prefetcher),
                    new SlowFetchWaiter(node, files.local(), assets.fetchTimeout()),
                    prefetcher::expects,
                    ownership.identity()::mismatch)));
    cache.scrub(node, config, assets, blobs, copies);
    startBackups(node, resources, raft, store, core.gate());
    ClusterFeature.start(
        node,
        config.clusterId(),
        raft,
        member.local(),
        member.links(),
        resources.security().toNodes(),
        cache.streams(prefetcher),
        resources.logLevels(),
        config.get(ClusterOptions.REPLICA_CHECK_INTERVAL));
    AuditRetention.start(
        node,
        new AuditPolicy(
            config.get(AuditOptions.AUDIT_RETENTION).toMillis(),
            config.get(AuditOptions.AUDIT_MAX_EVENTS)));
    LogIndexOffset offset =
        new LogIndexOffset(raft.lineage(), () -> raft.query(RegistryView::recordedMembers));
    WatchDispatcher watches = startWatches(node, raft, offset);
    SysdumpFiles.start(node, resources, member);
    startConsole(node, resources, member);
    return new NodeFeatures(
        node,
        builds.waiter(),
        watches,
        agents,
        offset,
        new VmAccessGuard(node.registry(), ownership, confinesVms));
  }

  private static void startBackups(
      NodeContext node,
      NodeResources resources,
      RaftNode raft,
      StoreFeature store,
      DeletionGate gate)
      throws StartException {
    NodeConfig config = resources.config();
    BackupSettings options =
        new BackupSettings(
            config.clusterId(),
            raft.lineage(),
            ProgramVersion.text(),
            config.dataDirectory().resolve("backup"),
            config.get(BackupOptions.BACKUP_INTERVAL),
            config.get(BackupOptions.BACKUP_KEEP));

    try {
      BackupFeature.start(
          node,
          options,
          BackupSetup.openPlace(config),
          BackupSetup.inStore(config, resources.stores()::name),
          raft::copyRegistry,
          store.blobs(),
          store.ownership(),
          gate,
          resources.restore());
    } catch (IOException e) {
      throw new StartException("cannot remove the temporary files of earlier backups: " + e, e);
    }
  }

  private static WatchDispatcher startWatches(
      NodeContext node, RaftNode raft, LogIndexOffset offset) {
    WatchDispatcher watches =
        node.closeAtStop(
            new WatchDispatcher(
                raft, raft.history(), offset::get, System::nanoTime, node.scheduler()));
    node.meters()
        .gauge(
            "assetmanager_watchers", "Open calls of WatchAssets and PollChanges", watches::count);
    node.plainRpcs().add(WatchServiceGrpc.bindService(watches));
    return watches;
  }

  private static void startConsole(
      NodeContext node, NodeResources resources, NodeRaftMember member) {
    if (resources.config().get(AccessOptions.CONSOLE_ENABLED)) {
      var registry = new RegistryAccess(member.raft(), UnaryResponses.DEFAULT_TIMEOUT, node.io());
      var lastHour =
          node.closeAtStop(
              new RecentMetricSamples(member.raft(), resources.metrics(), node.scheduler()));
      NodeConfig config = resources.config();
      var settings =
          GetOverviewResponse.newBuilder()
              .setClusterId(config.clusterId())
              .setNodeId(config.nodeId())
              .setUndeleteSeconds(config.get(GcOptions.UNDELETE_WINDOW).toSeconds())
              .setMaxAgeSeconds(config.get(GcOptions.GC_MAX_AGE).toSeconds())
              .setBackupsKept(config.get(BackupOptions.BACKUP_KEEP))
              .build();
      var console = node.closeAtStop(new ConsoleService(settings, registry, lastHour));
      console.bindTo(node.plainRpcs());
    }
  }
}
