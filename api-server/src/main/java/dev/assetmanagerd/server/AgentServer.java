package dev.assetmanagerd.server;

import com.google.common.base.Ticker;
import com.google.common.collect.Comparators;
import com.linecorp.armeria.server.Server;
import com.linecorp.armeria.server.ServerBuilder;
import dev.assetmanagerd.access.ClientCalls;
import dev.assetmanagerd.access.Refusals;
import dev.assetmanagerd.agent.AgentSettings;
import dev.assetmanagerd.agent.HostAgent;
import dev.assetmanagerd.call.CallInterceptor;
import dev.assetmanagerd.config.AgentConfig;
import dev.assetmanagerd.config.HostPort;
import dev.assetmanagerd.config.NodeConfig;
import dev.assetmanagerd.connect.RpcServer;
import dev.assetmanagerd.host.files.SignatureCheck;
import dev.assetmanagerd.node.v1.NodeStatus;
import dev.assetmanagerd.process.FailPoints;
import dev.assetmanagerd.process.ProgramVersion;
import dev.assetmanagerd.server.health.Health;
import dev.assetmanagerd.server.health.HealthCheck;
import dev.assetmanagerd.server.health.HealthPages;
import dev.assetmanagerd.server.health.ServiceReport;
import dev.assetmanagerd.setup.Closing;
import dev.assetmanagerd.setup.NodeSecurity;
import dev.assetmanagerd.setup.PrepareRoots;
import dev.assetmanagerd.setup.SignaturePolicies;
import dev.assetmanagerd.setup.StartException;
import dev.assetmanagerd.storage.blob.BlobStoreUnavailableException;
import dev.assetmanagerd.storage.cache.BlobCache;
import dev.assetmanagerd.storage.file.LockFile;
import dev.assetmanagerd.storage.place.Placement;
import dev.assetmanagerd.storage.place.ReadyCopies;
import dev.assetmanagerd.storage.scrub.CacheScrub;
import dev.assetmanagerd.storage.scrub.ScrubCounters;
import dev.assetmanagerd.storage.scrub.ScrubRate;
import dev.assetmanagerd.storage.scrub.ScrubRounds;
import dev.assetmanagerd.telemetry.CallLog;
import dev.assetmanagerd.telemetry.CallMetrics;
import dev.assetmanagerd.telemetry.Metrics;
import dev.assetmanagerd.telemetry.Tracing;
import io.grpc.ServerInterceptor;
import io.grpc.ServerInterceptors;
import java.io.IOException;
import java.net.InetSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Clock;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** A running agent. Its parts stop in the reverse order of their start. */
final class AgentServer implements DaemonCommand.Running {
  private static final Logger log = LoggerFactory.getLogger(AgentServer.class);
  private static final int CALL_THREADS = 64;

  /** Clients that call now are told to close their connections, before those are cut. */
  private static final Duration QUIET_PERIOD = Duration.ofMillis(100);

  private static final Duration LAST_DRAIN = Duration.ofSeconds(1);

  private final NodeConfig config;
  private final Closing parts = new Closing();
  private final Refusals refusals = new Refusals();
  private @Nullable Health health;

  private AgentServer(NodeConfig config) {
    this.config = config;
  }

  /**
   * Starts an agent. Returns when it listens; it does not wait for the cluster.
   *
   * @param inherits whether it serves an {@link InheritedSocket}
   * @throws StartException if it cannot start; nothing is left running
   */
  static AgentServer start(AgentConfig config, boolean inherits, FailPoints failPoints)
      throws StartException {
    AgentServer server = new AgentServer(config.common());
    try {
      server.open(config, inherits, failPoints);
      return server;
    } catch (StartException | RuntimeException | Error e) {
      server.close();
      throw e;
    }
  }

  private void open(AgentConfig own, boolean inherits, FailPoints failPoints)
      throws StartException {
    lock(own.settings().directory());
    NodeSecurity security = parts.add(NodeSecurity.open(config));
    Metrics metrics = parts.add(new Metrics());
    metrics
        .meters()
        .gauge(
            "assetmanager_build.info", // Micrometer drops an ending "_info", and adds it for this
            "The program that runs",
            () -> 1,
            "version",
            ProgramVersion.text());
    security.identity().ifPresent(any -> metrics.certificate(security::identity));
    HostAgent agent = openAgent(own.settings(), security, metrics, failPoints);
    agent.start();
    Health checks = new Health(List.of(), List.of(new HealthCheck("cluster", agent::problem)));
    health = checks;
    NodeStatus status =
        NodeStatus.newBuilder()
            .setNodeId(own.settings().hostId())
            .setRole("agent")
            .setVersion(ProgramVersion.text())
            .build();
    HealthPages pages = new HealthPages(checks, () -> CompletableFuture.completedFuture(status));
    Executor threads = parts.add(new WarmThreads("call", CALL_THREADS));
    RpcServer rpc = api(agent, security, metrics, threads);
    HttpServers.startMetrics(config, metrics, rpc, pages, parts);
    if (own.peerAddress().isPresent()) {
      servePeers(own.peerAddress().get(), agent, security, threads);
    }
    ServerBuilder builder =
        HttpServers.secured(inherits ? new HostPort("127.0.0.1", 0) : config.api(), security)
            .gracefulShutdownTimeout(
                Comparators.min(QUIET_PERIOD, config.shutdownTimeout()), config.shutdownTimeout())
            .decorator(HttpServers.closingConnections(checks::isStopping));
    HttpServers.limit(builder, config.limits(), refusals);
    rpc.bindTo(builder);
    pages.bindTo(builder);
    log.info("agent {} listens on {}", own.settings().hostId(), listen(builder, inherits));
  }

  private void lock(Path directory) throws StartException {
    try {
      Files.createDirectories(directory);
      parts.add(
          LockFile.tryIn(directory)
              .orElseThrow(() -> new StartException("AGENT_DIR: another agent uses " + directory)));
    } catch (IOException e) {
      throw new StartException("AGENT_DIR: " + e, e);
    }
  }

  private HostAgent openAgent(
      AgentSettings settings, NodeSecurity security, Metrics metrics, FailPoints failPoints)
      throws StartException {
    SignatureCheck signatures = SignaturePolicies.open(config, parts);
    signatures.registerMetrics(metrics.meters());
    ReadyCopies copies = parts.add(new ReadyCopies(config.prepareRoots()));
    copies.start();
    Placement placement = new Placement(config.prepareRoots(), Clock.systemUTC(), copies);
    HostAgent agent;
    try {
      agent =
          new HostAgent(
              settings,
              new HostAgent.Resources(
                  security.toNodes(),
                  security.toAgents(),
                  placement,
                  signatures,
                  metrics.meters(),
                  failPoints,
                  parts::add));
    } catch (BlobStoreUnavailableException e) {
      throw new StartException("CACHE_DIR: " + e.getMessage(), e);
    }
    PrepareRoots.check(placement, List.of(settings.cache().directory()), config.prepare());
    Map<String, Path> volumes = new LinkedHashMap<>(Map.of("cache", settings.cache().directory()));
    config.prepareRoots().forEach(root -> volumes.put("prepare:" + root, root));
    metrics.disks(volumes);
    scrub(agent.cache());
    return agent;
  }

  /** A damaged file is set aside, and fetched again when a VM or a channel wants it. */
  private void scrub(BlobCache cache) {
    NodeConfig.Scrub options = config.storage().scrub();
    if (options.bytesPerSecond() > 0) {
      ScrubRate rate = ScrubRate.of(options.bytesPerSecond());
      CacheScrub scrub =
          new CacheScrub(
              cache,
              digest -> false,
              rate,
              new ScrubCounters(),
              Clock.systemUTC(),
              options.interval());
      parts.add(new ScrubRounds(scrub::run, options.interval())).start(new Random().nextDouble());
      parts.add(rate); // closed first, so that the rounds do not wait for it
    }
  }

  /** The interceptors have the order of a node's {@link CallPath}. */
  private RpcServer api(HostAgent agent, NodeSecurity security, Metrics metrics, Executor threads) {
    Tracing tracing = parts.add(NodeResources.tracing(config));
    var limits =
        new ClientCalls(
            config.limits().clientCalls(),
            config.limits().clientRate(),
            Ticker.systemTicker(),
            refusals);
    CallMetrics.bind(limits, metrics.meters());
    List<ServerInterceptor> path =
        List.of(
            tracing.servedCalls(),
            metrics.calls(),
            security.access(),
            new CallLog(
                config.log().calls(),
                config.log().slowCall(),
                System::nanoTime,
                new Random()::nextDouble),
            limits,
            new CallInterceptor());
    RpcServer.Builder rpc =
        HttpServers.api(config, refusals)
            .threads((method, request) -> threads)
            .interceptOwn(security.access());
    HostAgent.EARLY_HEADERS.forEach(rpc::earlyHeaders);
    agent
        .services()
        .forEach(service -> rpc.keepUnknownFields(service.getServiceDescriptor().getName()));
    agent
        .services()
        .forEach(service -> rpc.addService(ServerInterceptors.interceptForward(service, path)));
    return rpc.build();
  }

  private void servePeers(
      HostPort address, HostAgent agent, NodeSecurity security, Executor threads)
      throws StartException {
    ServerBuilder builder = HttpServers.secured(address, security);
    HttpServers.limit(builder, config.limits(), refusals);
    RpcServer.builder()
        .threads((method, request) -> threads)
        .interceptOwn(security.access())
        .addService(ServerInterceptors.intercept(agent.peerService(), security.access()))
        .build()
        .bindTo(builder);
    HttpServers.start(builder.build(), address, "AGENT_PEER_ADDRESS", parts);
  }

  /** Returns the address for the log. */
  private String listen(ServerBuilder builder, boolean inherits) throws StartException {
    if (!inherits) {
      HttpServers.start(builder.build(), config.api(), "AGENT_PORT", parts);
      return config.api().toString();
    }
    KeptConnections connections = new KeptConnections(builder);
    InheritedSocket socket = new InheritedSocket();
    socket.prepare(builder);
    Server server = builder.build();
    HttpServers.start(server, config.api(), "AGENT_PORT", parts);
    // The first drain makes no new caller wait. The second is for those accepted meanwhile.
    parts.add(() -> connections.drain(Comparators.min(LAST_DRAIN, config.shutdownTimeout())));
    InetSocketAddress address = parts.add(socket).serveWith(server);
    parts.add(() -> connections.drain(config.shutdownTimeout()));
    return new HostPort(address.getHostString(), address.getPort()) + ", a socket from systemd";
  }

  /** The agent's state now. Does not block. */
  ServiceReport.Pulse pulse() {
    return new ServiceReport.Pulse(true, Objects.requireNonNull(health).ready().summary());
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
