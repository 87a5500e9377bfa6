package dev.assetmanagerd.agent;

import com.google.common.collect.Sets;
import dev.assetmanagerd.agent.v1.BlobServiceGrpc;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.base.Threads;
import dev.assetmanagerd.host.blob.CachedBlobStreams;
import dev.assetmanagerd.host.files.AssetFiles;
import dev.assetmanagerd.host.files.SignatureCheck;
import dev.assetmanagerd.host.prepare.Preparation;
import dev.assetmanagerd.node.v1.ReadCachedBlobChunk;
import dev.assetmanagerd.node.v1.ReadCachedBlobRequest;
import dev.assetmanagerd.prefetch.v1.Agent;
import dev.assetmanagerd.process.FailPoints;
import dev.assetmanagerd.process.ProgramVersion;
import dev.assetmanagerd.storage.blob.BlobStoreUnavailableException;
import dev.assetmanagerd.storage.cache.BlobCache;
import dev.assetmanagerd.storage.place.Placement;
import dev.assetmanagerd.telemetry.CacheMetrics;
import dev.assetmanagerd.telemetry.Meters;
import dev.assetmanagerd.tls.ChannelSecurity;
import io.grpc.ServerServiceDefinition;
import io.grpc.stub.ServerCallStreamObserver;
import io.grpc.stub.StreamObserver;
import java.time.Clock;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.Executor;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.function.Consumer;

/** The parts of an agent, without its servers. */
public final class HostAgent {
  private static final int FETCH_THREADS = 64;
  private static final int WAITING_THREADS = 256;

  /** The methods whose headers may be sent early. */
  public static final Set<String> EARLY_HEADERS =
      Set.copyOf(Sets.union(UnaryForwarding.EXTENDED, Set.of("PrepareAssets")));

  private final Nodes nodes;
  private final BlobCache cache;
  private final OfflineAnswers offline;
  private final HostImages images;
  private final ChangeFollower follower;
  private final Reporter reporter;
  private final AgentApi api;
  private final AssetFiles files;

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
   */
  public HostAgent(AgentSettings settings, Resources with) throws BlobStoreUnavailableException {
    StateFile file = new StateFile(settings.directory(), settings.clusterId(), Clock.systemUTC());
    OfflineCatalog knowledge = file.load();
    this.cache =
        with.closed(
            BlobCache.open(
                settings.cache(), HostImages.pinned(knowledge, settings), Clock.systemUTC()));
    this.nodes =
        with.closed(
            new Nodes(
                settings.clusterId(),
                settings.nodes(),
                with.toNodes(),
                knowledge.age().orElse(Duration.ZERO)));
    nodes.members(knowledge.state().getMembersList());
    Cluster cluster = new Cluster(nodes, with.threads(Threads.timer("agent-timer")));
    BlobSources sources =
        with.closed(
            new BlobSources(
                cluster, settings.hostId(), settings.prefetch().fromPeers(), with.toPeers()));
    this.files =
        new AssetFiles(
            cache,
            asset -> sources.of(asset, () -> isAwaited(asset)),
            asset -> sources.versionsOf(asset, knowledge.channels()));
    this.offline = new OfflineAnswers(cluster, knowledge, file, files, settings.offlineStarts());
    ClusterAssets assets = new ClusterAssets(cluster, knowledge, offline);
    this.images =
        with.closed(
            new HostImages(
                settings,
                assets,
                cache,
                files,
                with.placement().copies().orElseThrow(),
                with.meters()));
    this.follower = with.closed(new ChangeFollower(cluster, knowledge, file, images));
    this.reporter = with.closed(new Reporter(nodes, knowledge, images, () -> status(settings)));
    Runnable wake =
        () -> {
          follower.wake();
          reporter.wake();
        };
    knowledge.onLearned(wake);
    nodes.onMove(wake);
    images.prefetcher().onEnd(reporter::wake);

    ThreadPoolExecutor fetchers = with.threads(Threads.unqueued("asset-fetch-%d", FETCH_THREADS));
    fetchers.setRejectedExecutionHandler(new ThreadPoolExecutor.CallerRunsPolicy());
    Preparation preparation =
        new Preparation(
            assets,
            files,
            fetchers,
            with.placement(),
            images.copies(),
            with.signatures(),
            settings.prepare(),
            with.failPoints());
    Executor waiting = with.threads(Threads.unqueued("asset-prepare-%d", WAITING_THREADS));
    this.api = new AgentApi(assets, preparation, files, settings.prepare().fetchTimeout(), waiting);

    preparation.registerMetrics(with.meters());
    CacheMetrics.bind(cache, List.of("swarm", "node"), with.meters());
    registerMetrics(with.meters(), settings, knowledge, file);
  }

  private boolean isAwaited(Asset asset) {
    return files.isAwaited(asset);
  }

  private void registerMetrics(
      Meters meters, AgentSettings settings, OfflineCatalog knowledge, StateFile file) {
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
            knowledge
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

  private Agent status(AgentSettings settings) {
    return Agent.newBuilder()
        .setId(settings.hostId())
        .putAllLabels(settings.prefetch().hostLabels())
        .setVersion(ProgramVersion.text())
        .setPeerAddress(settings.peerAddress())
        .setCacheBytes(cache.bytesHeld())
        .setCacheMaxBytes(cache.maxBytes())
        .setCacheFiles(cache.filesHeld())
        .setOfflineAnswers(offline.count())
        .build();
  }

  /** Connects to the cluster, in the background. */
  public void start() {
    follower.start();
    reporter.start();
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
            streams.serve(request, (ServerCallStreamObserver<ReadCachedBlobChunk>) response);
          }
        });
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
