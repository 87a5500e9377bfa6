package dev.assetmanagerd.server.agent;

import com.google.common.base.Throwables;
import com.google.common.base.Ticker;
import com.google.common.collect.Comparators;
import com.linecorp.armeria.server.ServerBuilder;
import dev.assetmanagerd.access.ClientCallLimiter;
import dev.assetmanagerd.access.LimitRejectionCounters;
import dev.assetmanagerd.agent.HostAgent;
import dev.assetmanagerd.agent.v1.AgentServiceGrpc;
import dev.assetmanagerd.agent.v1.DescribeAssetsRequest;
import dev.assetmanagerd.base.Scheduler;
import dev.assetmanagerd.call.CallHeaders;
import dev.assetmanagerd.call.CallInterceptor;
import dev.assetmanagerd.call.Deadlines;
import dev.assetmanagerd.cluster.peer.connection.PeerConnection;
import dev.assetmanagerd.config.AgentConfig;
import dev.assetmanagerd.config.HostPort;
import dev.assetmanagerd.config.LimitOptions;
import dev.assetmanagerd.config.LogOptions;
import dev.assetmanagerd.config.NodeConfig;
import dev.assetmanagerd.config.PrepareOptions;
import dev.assetmanagerd.config.ProcessEnvironment;
import dev.assetmanagerd.config.ServerOptions;
import dev.assetmanagerd.config.StorageOptions;
import dev.assetmanagerd.config.TelemetryOptions;
import dev.assetmanagerd.connect.RpcServer;
import dev.assetmanagerd.connect.RpcServerBuilder;
import dev.assetmanagerd.host.files.SignatureCheck;
import dev.assetmanagerd.http.AssetRoutes;
import dev.assetmanagerd.node.v1.NodeStatus;
import dev.assetmanagerd.packing.v1.Packing;
import dev.assetmanagerd.process.FailPoints;
import dev.assetmanagerd.process.ProgramVersion;
import dev.assetmanagerd.server.daemon.DaemonCommand;
import dev.assetmanagerd.server.daemon.ElasticThreadPool;
import dev.assetmanagerd.server.daemon.HttpServers;
import dev.assetmanagerd.server.health.Deadlocks;
import dev.assetmanagerd.server.health.Health;
import dev.assetmanagerd.server.health.HealthCheck;
import dev.assetmanagerd.server.health.HealthPages;
import dev.assetmanagerd.server.health.SystemdStatusReporter;
import dev.assetmanagerd.settings.AgentSettings;
import dev.assetmanagerd.setup.ResourceCloser;
import dev.assetmanagerd.setup.StartException;
import dev.assetmanagerd.setup.TlsSetup;
import dev.assetmanagerd.setup.host.PrepareRootCheck;
import dev.assetmanagerd.setup.host.SignaturePolicyLoader;
import dev.assetmanagerd.storage.blob.BlobStoreUnavailableException;
import dev.assetmanagerd.storage.cache.BlobCache;
import dev.assetmanagerd.storage.file.LockFile;
import dev.assetmanagerd.storage.place.BootId;
import dev.assetmanagerd.storage.place.FilePlacer;
import dev.assetmanagerd.storage.place.ReadyCopies;
import dev.assetmanagerd.storage.scrub.CacheScrub;
import dev.assetmanagerd.storage.scrub.ScrubCounters;
import dev.assetmanagerd.storage.scrub.ScrubRateLimiter;
import dev.assetmanagerd.telemetry.CallLog;
import dev.assetmanagerd.telemetry.CallMetrics;
import dev.assetmanagerd.telemetry.Metrics;
import dev.assetmanagerd.telemetry.Tracing;
import dev.assetmanagerd.text.FileText;
import io.grpc.Deadline;
import io.grpc.Metadata;
import io.grpc.ServerInterceptor;
import io.grpc.ServerInterceptors;
import io.grpc.ServerServiceDefinition;
import io.grpc.StatusRuntimeException;
import io.grpc.stub.MetadataUtils;
import io.netty.channel.Channel;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.FileAlreadyExistsException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.BooleanSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** A running agent. Its parts stop in the reverse order of their start. */
public final class AgentServer implements DaemonCommand.Running {
  private static final Logger log = LoggerFactory.getLogger(AgentServer.class);
  private static final int CALL_THREADS = 64;

  /** Clients that call now are told to close their connections, before those are cut. */
  private static final Duration QUIET_PERIOD = Duration.ofMillis(100);

  private static final Duration LAST_DRAIN = Duration.ofSeconds(1);

  /** How long new callers wait for the last calls before a handover. */
  private static final Duration MAX_PAUSE = Duration.ofSeconds(2);

  private static final Duration PROBE_TIMEOUT = Duration.ofSeconds(10);
  private static final HostPort FREE_PORT = new HostPort("127.0.0.1", 0);

  private final NodeConfig config;
  private final String hostId;
  private final boolean scratch;
  private final Scheduler scheduler;
  private final ResourceCloser parts = new ResourceCloser();
  private final LimitRejectionCounters refusals = new LimitRejectionCounters();
  private @Nullable Health health;
  private @Nullable HostAgent host;
  private @Nullable KeepAliveConnections connections;
  private @Nullable Channel acceptor;
  private volatile boolean quiescing;
  private volatile boolean called;

  private AgentServer(AgentConfig config, boolean scratch, Scheduler scheduler) {
    this.scheduler = scheduler;
    this.config = config.common();
    this.hostId = config.settings().hostId();
    this.scratch = scratch;
  }

  /**
   * Starts an agent. Returns when it listens; it does not wait for the cluster.
   *
   * @param inherits whether its callers will come through {@link #accept}
   * @throws StartException if it cannot start; nothing is left running
   */
  public static AgentServer start(
      AgentConfig config, boolean inherits, FailPoints failPoints, Scheduler scheduler)
      throws StartException {
    return new AgentServer(config, false, scheduler).openOrClose(config, inherits, failPoints);
  }

  /** Starts an agent on a free {@link #port} that does nothing unless it is called. */
  static AgentServer scratch(AgentConfig config) throws StartException {
    return new AgentServer(config, true, new Scheduler())
        .openOrClose(config, true, FailPoints.off());
  }

  /**
   * Tries the certificates, the policies and the nodes, without disturbing an agent that runs.
   *
   * @return why no configured node serves this agent; empty if one does
   */
  static Optional<String> probe(AgentConfig config) throws StartException {
    var _ = SignaturePolicyLoader.check(config.common());
    try (TlsSetup security = TlsSetup.open(config.common(), new Scheduler())) {
      Metadata headers = new Metadata();
      headers.put(CallHeaders.CLUSTER, config.settings().clusterId());
      List<String> reasons = new ArrayList<>();
      for (String node : config.settings().nodes()) {
        try (PeerConnection channel = new PeerConnection(node, security.toNodes())) {
          var unusedAnswer =
              AgentServiceGrpc.newBlockingStub(channel.reconnected())
                  .withInterceptors(MetadataUtils.newAttachHeadersInterceptor(headers))
                  .withDeadline(Deadlines.after(PROBE_TIMEOUT))
                  .describeAssets(DescribeAssetsRequest.getDefaultInstance());
          return Optional.empty();
        } catch (StatusRuntimeException e) {
          reasons.add(node + ": " + Throwables.getRootCause(e).getMessage());
        }
      }
      return Optional.of(String.join("; ", reasons));
    }
  }

  private AgentServer openOrClose(AgentConfig own, boolean inherits, FailPoints failPoints)
      throws StartException {
    try {
      open(own, inherits, failPoints);
      return this;
    } catch (StartException | RuntimeException | Error e) {
      close();
      throw e;
    }
  }

  private void open(AgentConfig own, boolean inherits, FailPoints failPoints)
      throws StartException {
    lock(own.settings().directory());
    TlsSetup security = parts.add(TlsSetup.open(config, scheduler));
    Metrics metrics = parts.add(new Metrics());
    metrics
        .meters()
        .gauge(
            "assetmanager_build.info", // Micrometer drops an ending "_info", and adds it for this
            "The program that runs",
            () -> 1,
            "version",
            ProgramVersion.text());
    security.registerMetrics(metrics);
    HostAgent agent = openAgent(own.settings(), security, metrics, failPoints);
    host = agent;
    security.access().onRefusedUpload(agent::reportRefused);
    agent.onRevocations(security.access().revoked()::set);
    Health checks =
        new Health(
            List.of(Deadlocks.check(), new HealthCheck("threads", agent::deadLoop)),
            List.of(new HealthCheck("cluster", agent::problem)));
    health = checks;
    NodeStatus status =
        NodeStatus.newBuilder()
            .setNodeId(own.settings().hostId())
            .setRole("agent")
            .setVersion(ProgramVersion.text())
            .build();
    HealthPages pages = new HealthPages(checks, () -> CompletableFuture.completedFuture(status));
    Executor threads = parts.add(new ElasticThreadPool("call", CALL_THREADS));
    RpcServer rpc = api(agent, security, metrics, threads);
    HttpServers.startMetrics(config, metrics, rpc, pages, parts);
    if (own.peerAddress().isPresent()) {
      servePeers(own.peerAddress().get(), agent, security, threads);
    }
    ServerBuilder builder =
        HttpServers.secured(inherits ? FREE_PORT : config.api(), security)
            .gracefulShutdownTimeout(
                Comparators.min(QUIET_PERIOD, config.get(ServerOptions.SHUTDOWN_TIMEOUT)),
                config.get(ServerOptions.SHUTDOWN_TIMEOUT))
            .decorator(HttpServers.closingConnections(() -> quiescing || checks.isStopping()));
    HttpServers.limit(builder, config, refusals);
    rpc.bindTo(builder);
    new AssetRoutes(rpc.httpService(), Packing.PACKING_ZEROS).bindTo(builder);
    pages.bindTo(builder);
    if (inherits) {
      connections = new KeepAliveConnections(builder);
      acceptor = InheritedSocket.startAcceptor(builder, FREE_PORT, parts);
    } else {
      agent.start();
      HttpServers.start(builder.build(), config.api(), "AGENT_PORT", parts);
      log.info("agent {} listens on {}", hostId, config.api());
    }
  }

  private void lock(Path directory) throws StartException {
    try {
      Files.createDirectories(directory);
      parts.add(
          LockFile.tryIn(directory)
              .orElseThrow(() -> new StartException("AGENT_DIR: another agent uses " + directory)));
    } catch (FileAlreadyExistsException e) {
      throw new StartException(
          "AGENT_DIR: " + e.getFile() + " is not a directory, or its disk has failed", e);
    } catch (IOException e) {
      throw new StartException("AGENT_DIR: " + FileText.describe(e), e);
    }
  }

  private HostAgent openAgent(
      AgentSettings settings, TlsSetup security, Metrics metrics, FailPoints failPoints)
      throws StartException {
    SignatureCheck signatures = SignaturePolicyLoader.open(config, scheduler, parts);
    signatures.registerMetrics(metrics.meters());
    ReadyCopies copies = parts.add(new ReadyCopies(config.get(PrepareOptions.PREPARE_ROOTS)));
    copies.start();
    FilePlacer placement =
        new FilePlacer(config.get(PrepareOptions.PREPARE_ROOTS), scheduler.clock(), copies);
    HostAgent agent;
    try {
      agent =
          new HostAgent(
              settings,
              new HostAgent.Resources(
                  security.toNodes(),
                  security.toAgents(),
                  scheduler,
                  BootId.current(),
                  ProcessEnvironment.variables(),
                  placement,
                  signatures,
                  metrics.meters(),
                  failPoints,
                  parts::add));
    } catch (BlobStoreUnavailableException e) {
      throw new StartException("CACHE_DIR: " + e.getMessage(), e);
    } catch (IOException e) {
      throw new StartException("AGENT_DIR: cannot read the snapshots of this host: " + e, e);
    }
    if (!scratch) { // operators would take its lines in the log for those of their own roots
      PrepareRootCheck.registerShortcuts(
          PrepareRootCheck.check(
              placement, List.of(settings.cache().directory()), PrepareOptions.read(config)),
          metrics.meters());
    }
    Map<String, Path> volumes = new LinkedHashMap<>(Map.of("cache", settings.cache().directory()));
    config.get(PrepareOptions.PREPARE_ROOTS).forEach(root -> volumes.put("prepare:" + root, root));
    metrics.disks(volumes, scheduler);
    scrub(agent.cache());
    return agent;
  }

  /** A damaged file is deleted, and fetched again when a VM or a channel wants it. */
  private void scrub(BlobCache cache) {
    if (config.get(StorageOptions.SCRUB_RATE) > 0) {
      ScrubRateLimiter rate = ScrubRateLimiter.of(config.get(StorageOptions.SCRUB_RATE));
      CacheScrub scrub =
          new CacheScrub(
              cache,
              digest -> false,
              rate,
              new ScrubCounters(),
              scheduler.clock(),
              config.get(StorageOptions.SCRUB_INTERVAL));
      parts
          .add(scheduler.thread("scrub-cache"))
          .start(
              "scrub-cache",
              CacheScrub.rounds(config.get(StorageOptions.SCRUB_INTERVAL)),
              job -> scrub.run());
      parts.add(rate); // closed first, so that the rounds do not wait for it
    }
  }

  /** The interceptors have the order of a node's InterceptorChain. */
  private RpcServer api(HostAgent agent, TlsSetup security, Metrics metrics, Executor threads) {
    Tracing tracing = parts.add(Tracing.start(TelemetryOptions.tracing(config)));
    var limits =
        new ClientCallLimiter(
            config.get(LimitOptions.MAX_CLIENT_CALLS),
            config.get(LimitOptions.MAX_CLIENT_RATE),
            Ticker.systemTicker(),
            refusals);
    CallMetrics.bind(limits, metrics.meters());
    List<ServerInterceptor> path =
        List.of(
            tracing.servedCalls(),
            metrics.calls(),
            security.access(),
            new CallLog(
                config.get(LogOptions.LOG_CALLS),
                config.get(LogOptions.LOG_SLOW_CALLS),
                System::nanoTime,
                new Random()::nextDouble),
            limits,
            new CallInterceptor());
    RpcServerBuilder rpc =
        HttpServers.api(config, refusals)
            .threads((method, request) -> {
              called = true;
              // A VM waits for these two, and their handlers never block.
              return method.endsWith("/QueryAssets") || method.endsWith("/PrepareAssets")
                  ? Runnable::run
                  : threads;
            })
            .interceptOwn(security.access());
    HostAgent.EARLY_HEADERS.forEach(rpc::earlyHeaders);
    for (ServerServiceDefinition service : agent.services()) {
      rpc.keepUnknownFields(service.getServiceDescriptor().getName());
      rpc.addService(ServerInterceptors.interceptForward(service, path));
    }
    return rpc.build();
  }

  private void servePeers(HostPort address, HostAgent agent, TlsSetup security, Executor threads)
      throws StartException {
    ServerBuilder builder = HttpServers.secured(address, security);
    HttpServers.limit(builder, config, refusals);
    RpcServer.builder()
        .threads((method, request) -> threads)
        .interceptOwn(security.access())
        .addService(ServerInterceptors.intercept(agent.peerService(), security.access()))
        .build()
        .bindTo(builder);
    HttpServers.start(builder.build(), address, "AGENT_PEER_ADDRESS", parts);
  }

  /** Connects to the cluster, and takes the calls of this socket. */
  void accept(InheritedSocket socket) {
    KeepAliveConnections kept = Objects.requireNonNull(connections);
    Objects.requireNonNull(host).start();
    socket.acceptInto(Objects.requireNonNull(acceptor));
    // The first drain makes no new caller wait. The second is for those accepted meanwhile.
    parts.add(
        () -> kept.drain(Comparators.min(LAST_DRAIN, config.get(ServerOptions.SHUTDOWN_TIMEOUT))));
    parts.add(socket::pause);
    parts.add(() -> kept.drain(config.get(ServerOptions.SHUTDOWN_TIMEOUT)));
    log.info("agent {} listens on {}, a socket from systemd", hostId, socket.address());
  }

  /**
   * Pauses the socket at a moment without connections. A long call is not cut, and does not make
   * others wait: the agent serves until it has ended.
   *
   * @return false if it has given up, and serves as before
   */
  boolean quiesce(InheritedSocket socket, BooleanSupplier giveUp) {
    KeepAliveConnections kept = Objects.requireNonNull(connections);
    quiescing = true;
    while (kept.awaitClosed(giveUp)) {

      socket.pause();
      Deadline end = Deadlines.after(MAX_PAUSE);
      if (kept.awaitClosed(end::isExpired)) {
        return true;
      }
      socket.acceptInto(Objects.requireNonNull(acceptor));
    }
    quiescing = false;
    return false;
  }

  boolean wasCalled() {
    return called;
  }

  boolean isSaving() {
    return Objects.requireNonNull(host).isSaving();
  }

  boolean isConnected() {
    return Objects.requireNonNull(host).outage().isEmpty();
  }

  public BlobCache cache() {
    return Objects.requireNonNull(host).cache();
  }

  /** The port of a {@link #scratch} agent. */
  int port() {
    return ((InetSocketAddress) Objects.requireNonNull(acceptor).localAddress()).getPort();
  }

  /** The agent's state now. Does not block. */
  SystemdStatusReporter.Pulse pulse() {
    return SystemdStatusReporter.Pulse.of(Objects.requireNonNull(health));
  }

  /** Stops accepting connections, and waits for the calls in flight up to the configured time. */
  @Override
  public void close() {
    if (health != null) {
      health.stopping();
    }
    parts.close();
  }
}
