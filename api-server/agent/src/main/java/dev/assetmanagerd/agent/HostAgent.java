package dev.assetmanagerd.agent;

import com.google.common.base.Ascii;
import com.google.common.collect.Sets;
import dev.assetmanagerd.agent.catalog.ChangeFollower;
import dev.assetmanagerd.agent.catalog.ClusterAssets;
import dev.assetmanagerd.agent.catalog.HostSecrets;
import dev.assetmanagerd.agent.catalog.NewestAssets;
import dev.assetmanagerd.agent.catalog.OfflineAnswers;
import dev.assetmanagerd.agent.catalog.OfflineCatalog;
import dev.assetmanagerd.agent.catalog.RecentAnswers;
import dev.assetmanagerd.agent.catalog.StateFile;
import dev.assetmanagerd.agent.catalog.StoreHealer;
import dev.assetmanagerd.agent.cluster.Bucket;
import dev.assetmanagerd.agent.cluster.Cluster;
import dev.assetmanagerd.agent.cluster.Nodes;
import dev.assetmanagerd.agent.cluster.UnaryForwarding;
import dev.assetmanagerd.agent.image.BlobSources;
import dev.assetmanagerd.agent.image.HostImages;
import dev.assetmanagerd.agent.image.Reporter;
import dev.assetmanagerd.agent.image.SnapshotReports;
import dev.assetmanagerd.agent.lease.HostLeases;
import dev.assetmanagerd.agent.lease.LeaseQueue;
import dev.assetmanagerd.agent.settings.AgentSettings;
import dev.assetmanagerd.agent.snapshot.HostAssets;
import dev.assetmanagerd.agent.snapshot.SnapshotPublisher;
import dev.assetmanagerd.agent.snapshot.Snapshots;
import dev.assetmanagerd.agent.snapshot.inventory.DirectoryRecords;
import dev.assetmanagerd.agent.snapshot.journal.SnapshotJournal;
import dev.assetmanagerd.agent.snapshot.upload.UploadQueue;
import dev.assetmanagerd.agent.v1.BlobServiceGrpc;
import dev.assetmanagerd.agent.v1.ReportRequest;
import dev.assetmanagerd.agent.v1.ReportResponse;
import dev.assetmanagerd.agent.vm.HostVms;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.base.Threads;
import dev.assetmanagerd.call.ApiErrors;
import dev.assetmanagerd.host.blob.CachedBlobStreams;
import dev.assetmanagerd.host.files.AssetFiles;
import dev.assetmanagerd.host.files.SetFiles;
import dev.assetmanagerd.host.files.SignatureCheck;
import dev.assetmanagerd.host.prepare.Preparation;
import dev.assetmanagerd.manifest.HostFacts;
import dev.assetmanagerd.node.v1.ReadCachedBlobChunk;
import dev.assetmanagerd.node.v1.ReadCachedBlobRequest;
import dev.assetmanagerd.process.FailPoints;
import dev.assetmanagerd.process.ProgramVersion;
import dev.assetmanagerd.revocation.v1.Revocations;
import dev.assetmanagerd.storage.blob.BlobStoreUnavailableException;
import dev.assetmanagerd.storage.cache.BlobCache;
import dev.assetmanagerd.storage.cache.PinnedBlobs;
import dev.assetmanagerd.storage.place.BootId;
import dev.assetmanagerd.storage.place.Placement;
import dev.assetmanagerd.telemetry.CacheMetrics;
import dev.assetmanagerd.telemetry.Meters;
import dev.assetmanagerd.tls.ChannelSecurity;
import io.grpc.ServerServiceDefinition;
import io.grpc.stub.ServerCallStreamObserver;
import io.grpc.stub.StreamObserver;
import java.io.IOException;
import java.time.Clock;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.Executor;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.function.Consumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The parts of an agent, without its servers. */
public final class HostAgent {
  private static final Logger log = LoggerFactory.getLogger(HostAgent.class);
  private static final Duration SWEEP_INTERVAL = Duration.ofSeconds(3);
  private static final int FETCH_THREADS = 64;
  private static final int REPORT_THREADS = 4;
  private static final int WAITING_THREADS = 2048;
  private static final int PAUSING_THREADS = 32;
  private static final int QUEUED_PAUSES = 4096;

  /** The methods whose headers may be sent early. */
  public static final Set<String> EARLY_HEADERS =
      Set.copyOf(Sets.union(UnaryForwarding.EXTENDED, Set.of("PrepareAssets")));

  private final Nodes nodes;
  private final Bucket bucket;
  private final BlobCache cache;
  private final OfflineAnswers offline;
  private final HostImages images;
  private final ChangeFollower follower;
  private final Reporter reporter;
  private final AgentApi api;
  private final Snapshots snapshots;
  private final HostVms vms;
  private final AssetFiles files;
  private final OfflineCatalog catalog;
  private final LeaseQueue leaseQueue;
  private final HostSecrets secrets;
  private final ClusterOrders orders;

  // For the thread that reports.
  private int policyVersion;
  private List<String> loggedWarnings = List.of();

  /**
   * What an agent gets from its process.
   *
   * @param closing receives what must be closed at the stop, in reverse order
   */
  public record Resources(
      ChannelSecurity toNodes,
      ChannelSecurity toPeers,
      Placement placement,
      SignatureCheck signatures,
      Meters meters,
      FailPoints failPoints,
      Consumer<AutoCloseable> closing) {
    <T extends AutoCloseable> T closed(T part) {
      closing.accept(part);
      return part;
    }

    <T extends ExecutorService> T threads(T executor) {
      closing.accept(executor::shutdownNow);
      return executor;
    }
  }

  /**
   * Opens the state file and the cache. Calls nobody yet.
   *
   * @throws BlobStoreUnavailableException if the cache cannot be used
   * @throws IOException if the journal of snapshots cannot be read
   */
  public HostAgent(AgentSettings settings, Resources with) throws IOException {
    StateFile file = new StateFile(settings.directory(), settings.clusterId(), Clock.systemUTC());
    this.catalog = file.load();
    NewestAssets newest = new NewestAssets();
    this.cache = with.closed(BlobCache.open(settings.cache(), PinnedBlobs.NONE, Clock.systemUTC()));
    this.nodes =
        with.closed(
            new Nodes(
                settings.clusterId(),
                settings.hostId(),
                settings.nodes(),
                with.toNodes(),
                catalog.age().orElse(Duration.ZERO)));
    nodes.members(catalog.members());
    ScheduledExecutorService timer = with.threads(Threads.timer("agent-timer"));
    this.bucket = with.closed(new Bucket(timer));
    Cluster cluster = new Cluster(nodes, timer, bucket);
    BlobSources sources =
        with.closed(
            new BlobSources(
                cluster,
                settings.hostId(),
                settings.prefetch().fromPeers(),
                with.toPeers(),
                cache.counters(),
                with.meters()));
    this.files =
        new AssetFiles(
            cache,
            asset -> sources.of(asset, () -> isAwaited(asset)),
            asset -> sources.versionsOf(asset, catalog.channels()),
            catalog::sparseDigest,
            with.signatures());
    this.offline = new OfflineAnswers(cluster, catalog, file, files, settings.offlineStarts());
    RecentAnswers recent = new RecentAnswers(settings.readMaxAge(), cluster.timer());
    with.meters()
        .counter(
            "assetmanager_agent_recent_answers",
            "Reads that this agent has answered by itself within READ_MAX_AGE",
            recent::count);
    StoreHealer healer = new StoreHealer(cluster, catalog, cache);
    files.onSuspect(healer::suspect);
    Threads.repeat(
        with.threads(Threads.timer("agent-heal")),
        SWEEP_INTERVAL,
        SWEEP_INTERVAL,
        healer::healKnown);
    ClusterAssets assets = new ClusterAssets(cluster, catalog, offline, recent, healer);
    DirectoryRecords directories =
        new DirectoryRecords(
            settings.directory().resolve("directories"), with.placement(), BootId.current());
    SnapshotJournal journal =
        new SnapshotJournal(settings, cache, new SetFiles(files), directories, with.failPoints());
    Threads.repeat(
        with.threads(Threads.timer("agent-directories")),
        SWEEP_INTERVAL,
        SWEEP_INTERVAL,
        () -> {
          directories.sweep();
          journal.trim();
        });
    this.images =
        with.closed(
            new HostImages(
                settings,
                assets,
                newest,
                cache,
                files,
                with.placement().copies().orElseThrow(),
                journal::parentsInUse,
                with.meters()));
    this.follower = with.closed(new ChangeFollower(cluster, catalog, newest, recent, file, images));
    this.leaseQueue =
        with.closed(new LeaseQueue(settings.directory().resolve("leases"), cluster, with.meters()));
    this.reporter =
        with.closed(
            new Reporter(
                nodes,
                catalog,
                images,
                new SnapshotReports(catalog, images.prefetcher(), cache),
                () -> status(settings),
                this::take));
    Runnable wake =
        () -> {
          follower.wake();
          reporter.wake();
        };
    catalog.onLearned(
        wake,
        () -> {
          follower.wake();
          reporter.wakeIfIdle();
        });
    nodes.onMove(wake);
    images
        .prefetcher()
        .onEnd(
            () -> {
              reporter.wake();
              images.changed();
            });

    ThreadPoolExecutor fetchers = with.threads(Threads.unqueued("asset-fetch-%d", FETCH_THREADS));
    fetchers.setRejectedExecutionHandler(new ThreadPoolExecutor.CallerRunsPolicy());
    UploadQueue uploads =
        with.closed(
            new UploadQueue(
                assets,
                journal,
                leaseQueue,
                settings.snapshotUploads(),
                with.failPoints(),
                with.meters()));
    this.secrets = new HostSecrets(catalog, settings.confinesVms());
    HostAssets hostAssets = new HostAssets(assets, journal, uploads, directories, secrets, true);
    Preparation preparation =
        new Preparation(
            hostAssets,
            files,
            fetchers,
            with.placement(),
            images.copies(),
            with.signatures(),
            settings.prepare(),
            HostFacts.ofThisHost(settings.prefetch().hostLabels()),
            with.failPoints());
    Executor waiting = with.threads(Threads.unqueued("asset-prepare-%d", WAITING_THREADS));
    HostLeases leases =
        new HostLeases(
            assets,
            leaseQueue,
            settings.offlineLeases(),
            with.threads(Threads.pool("agent-lease-files", 1)));
    this.snapshots =
        new Snapshots(
            cluster,
            new SnapshotPublisher(
                assets,
                preparation,
                journal,
                directories,
                uploads,
                with.signatures(),
                Clock.systemUTC()),
            journal,
            uploads);
    this.orders =
        new ClusterOrders(settings.directory().resolve("orders"), snapshots, catalog, images);
    this.vms =
        new HostVms(
            settings,
            preparation,
            hostAssets,
            snapshots,
            with.placement(),
            with.threads(
                Executors.newScheduledThreadPool(REPORT_THREADS, Threads.named("agent-vm-%d"))));
    this.api =
        new AgentApi(
            assets,
            newest,
            secrets,
            leases,
            preparation,
            snapshots,
            vms,
            files,
            settings.prepare().fetchTimeout(),
            waiting,
            with.threads(
                Threads.pool(
                    "agent-pause-%d", PAUSING_THREADS, new LinkedBlockingQueue<>(QUEUED_PAUSES))));

    preparation.registerMetrics(with.meters());
    CacheMetrics.bind(cache, List.of("bucket", "swarm", "node"), with.meters());
    registerMetrics(with.meters(), settings, file);
  }

  private boolean isAwaited(Asset asset) {
    return files.isAwaited(asset.getChecksum());
  }

  private void registerMetrics(Meters meters, AgentSettings settings, StateFile file) {
    meters.gauge(
        "assetmanager_agent_assets_unknown",
        "Cached assets that the cluster lacks since it was restored or founded anew",
        catalog::countOfOtherLineage);
    meters.counter(
        "assetmanager_agent_offline_answers",
        "Calls that this agent has answered without the cluster",
        offline::count);
    meters.gauge(
        "assetmanager_agent_connected",
        "1 if a node with a leader answers, and accepts this agent",
        () -> outage().isEmpty() ? 1 : 0);
    meters.gauge(
        "assetmanager_agent_offline_remaining_seconds",
        "How much longer this agent would answer without the cluster",
        () ->
            catalog
                .age()
                .map(age -> Math.max(0, settings.offlineStarts().minus(age).toSeconds()))
                .orElse(0L));
    meters.gauge(
        "assetmanager_agent_offline_limit_seconds",
        "OFFLINE_STARTS",
        () -> settings.offlineStarts().toSeconds());
    meters.gauge(
        "assetmanager_agent_state_file_failed",
        "1 if the state file could not be read or written",
        () -> file.problem().isPresent() ? 1 : 0);
  }

  private void take(ReportResponse response) throws IOException {
    secrets.clusterConfines(response.getConfinesVms());
    Set<String> leased = new HashSet<>(response.getLeasedAssetIdsList());
    leaseQueue.granted().forEach(lease -> leased.add(lease.getAcquire().getAssetId()));
    catalog.setLeased(leased);
    bucket.setOffered(response.getSignsRequests());
    if (policyVersion != response.getPolicyVersion()) {
      policyVersion = response.getPolicyVersion();
      follower.describeAll();
    }
    orders.take(response);
  }

  /** Returns what `host list` warns of, and logs what is new. */
  private List<String> warnings() {
    List<String> warnings = new ArrayList<>(snapshots.warnings());
    bucket.warning().ifPresent(warnings::add);
    if (catalog.countOfOtherLineage() > 0) {
      warnings.add(
          "the cluster has another lineage, and lacks assets that this host has: it was restored, or a lone node has started on an empty disk");
    }
    if (!images.withoutRoom().isEmpty()) {
      warnings.add(
          "MAX_CACHE_SIZE leaves no room for "
              + Ascii.truncate(String.join(", ", images.withoutRoom()), 256, "…"));
    }
    warnings.stream().filter(text -> !loggedWarnings.contains(text)).forEach(log::warn);
    loggedWarnings = warnings;
    return warnings;
  }

  private ReportRequest.Builder status(AgentSettings settings) {
    ReportRequest.Builder report = ReportRequest.newBuilder();
    report
        .getAgentBuilder()
        .setId(settings.hostId())
        .putAllLabels(settings.prefetch().hostLabels())
        .setVersion(ProgramVersion.text())
        .setPeerAddress(settings.peerAddress())
        .setCacheBytes(cache.bytesHeld())
        .setCacheMaxBytes(cache.maxBytes())
        .setCacheFiles(cache.filesHeld())
        .setOfflineAnswers(offline.count())
        .setPendingSnapshots(snapshots.countPending())
        .addAllWarnings(warnings());
    orders.addTo(report);
    return report;
  }

  /** Connects to the cluster, in the background. */
  public void start() {
    follower.start();
    reporter.start();
    images.start();
    leaseQueue.start();
    snapshots.uploads().start();
    vms.start();
  }

  /** The services for callers on this host. Each call must pass a {@link CallInterceptor} first. */
  public List<ServerServiceDefinition> services() {
    return api.services();
  }

  /** The service for other agents. */
  public ServerServiceDefinition peerService() {
    CachedBlobStreams streams =
        new CachedBlobStreams(Optional.of(cache), images.prefetcher()::expects);
    return BlobServiceGrpc.bindService(
        new BlobServiceGrpc.AsyncService() {
          @Override
          public void readBlob(
              ReadCachedBlobRequest request, StreamObserver<ReadCachedBlobChunk> response) {
            if (secrets.mayGoToPeer(request.getAssetId(), request.getChecksum())) {
              streams.serve(request, (ServerCallStreamObserver<ReadCachedBlobChunk>) response);
            } else {
              response.onError(ApiErrors.notFound("this host shares no such file"));
            }
          }
        });
  }

  /** Gives the listener the revoked certificates now, and after each change. */
  public void onRevocations(Consumer<Revocations> listener) {
    orders.tell(listener);
  }

  /** Whether waiting may make a pending snapshot durable. */
  public boolean isUploading() {
    return snapshots.uploads().isBusy();
  }

  public BlobCache cache() {
    return cache;
  }

  /** Why the cluster does not serve this agent; empty if it does, or was not asked yet. */
  public Optional<String> outage() {
    return nodes.outage().or(reporter::refusal);
  }

  /** Why no VM can start on this host; empty if one can, with the cluster or without. */
  public Optional<String> problem() {
    return nodes.outage().isEmpty()
        ? reporter.refusal()
        : offline.refusal().map(why -> why + "; " + nodes.outage().orElse(""));
  }
}
