package dev.assetmanagerd.server.node;

import com.google.common.base.Ticker;
import com.linecorp.armeria.server.Server;
import com.linecorp.armeria.server.ServerBuilder;
import dev.assetmanagerd.access.ClientCallLimiter;
import dev.assetmanagerd.access.LimitRejectionCounters;
import dev.assetmanagerd.agent.v1.AgentServiceGrpc;
import dev.assetmanagerd.call.registry.FinalAnswers;
import dev.assetmanagerd.cluster.peer.CallDrainGate;
import dev.assetmanagerd.cluster.peer.LeaderForwarding;
import dev.assetmanagerd.config.AccessOptions;
import dev.assetmanagerd.config.LimitOptions;
import dev.assetmanagerd.config.NodeConfig;
import dev.assetmanagerd.connect.RpcServer;
import dev.assetmanagerd.console.ConsolePages;
import dev.assetmanagerd.guard.ScopeGuard;
import dev.assetmanagerd.guard.VmAccessGuard;
import dev.assetmanagerd.http.AssetRoutes;
import dev.assetmanagerd.node.v1.NodeServiceGrpc;
import dev.assetmanagerd.packing.v1.Packing;
import dev.assetmanagerd.server.daemon.ElasticThreadPool;
import dev.assetmanagerd.server.daemon.HttpServers;
import dev.assetmanagerd.server.health.HealthPages;
import dev.assetmanagerd.setup.ResourceCloser;
import dev.assetmanagerd.setup.StartException;
import dev.assetmanagerd.telemetry.CallMetrics;
import io.grpc.ServerServiceDefinition;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The API of a node, and its pages for metrics and health. */
final class NodeApi {
  private static final Logger log = LoggerFactory.getLogger(NodeApi.class);

  /** After the last call has ended, its answer may still be on the way out. */
  private static final Duration QUIET_PERIOD = Duration.ofMillis(100);

  private static final Duration FLUSH_TIMEOUT = Duration.ofSeconds(2);

  /**
   * More than the calls that may wait for the threads for files, or they would wait for each other.
   */
  private static final int CALL_THREADS = 200;

  /** Reads at followers and starts of VMs wait for these calls, whose handlers never block. */
  private static final String READ_INDEX =
      "/" + NodeServiceGrpc.getReadIndexMethod().getFullMethodName();

  private static final String RESOLVE =
      "/" + AgentServiceGrpc.getResolveAssetsMethod().getFullMethodName();

  private final NodeResources resources;
  private final NodeRaftMember member;
  private final LimitRejectionCounters refusals = new LimitRejectionCounters();
  private final CallDrainGate gate = new CallDrainGate();

  private final FormatLevelGate level;
  private final RpcServer rpc;
  private List<String> routes = List.of();
  private final HealthPages pages;

  NodeApi(
      NodeResources resources, NodeRaftMember member, NodeFeatures features, ResourceCloser parts) {
    this.resources = resources;
    this.member = member;
    this.level = new FormatLevelGate(member.raft()::formatLevel);
    NodeConfig config = resources.config();
    var clientCalls =
        new ClientCallLimiter(
            config.get(LimitOptions.MAX_CLIENT_CALLS),
            config.get(LimitOptions.MAX_CLIENT_RATE),
            Ticker.systemTicker(),
            refusals);
    CallMetrics.bind(refusals, member.raft()::writesRefused, resources.metrics().meters());
    CallMetrics.bind(clientCalls, resources.metrics().meters());
    var forwarding =
        new LeaderForwarding(member.options().nodeId(), member.local(), member.links());
    InterceptorChain path =
        new InterceptorChain(
            resources,
            clientCalls,
            level,
            gate,
            forwarding,
            features.offset(),
            new ScopeGuard(features.node().registry()),
            features.guard(),
            new FinalAnswers(features.node().registry()));
    List<ServerServiceDefinition> services =
        Stream.concat(
                features.node().rpcs().services().stream().map(path::toAssets),
                features.node().plainRpcs().services().stream().map(path::toOthers))
            .toList();
    Executor threads = parts.add(new ElasticThreadPool("call", CALL_THREADS));
    this.rpc =
        path.toOwn(HttpServers.api(config, refusals))
            .threads(
                (method, request) -> isBrief(method, features.guard()) ? Runnable::run : threads)
            .addServices(services)
            // Unknown fields in commands of a newer node must be refused here, not dropped.
            .keepUnknownFields(NodeServiceGrpc.SERVICE_NAME)
            .earlyHeaders("PrepareAssets")
            .build();
    this.pages = new HealthPages(member.health(), () -> member.local().status(false));
  }

  /** The guard may wait for the leader before an agent's call. */
  private static boolean isBrief(String method, VmAccessGuard guard) {
    return method.equals(READ_INDEX)
        || (method.equals(RESOLVE) && !guard.confines() && !guard.ownership().mayRefuse());
  }

  /** Refuses new calls. Completes when those in flight have ended. */
  CompletableFuture<Void> drain() {
    return gate.close();
  }

  List<String> routes() {
    return routes;
  }

  RpcServer rpc() {
    return rpc;
  }

  /**
   * Starts to listen for clients and other nodes.
   *
   * @throws StartException if the address cannot be used
   */
  void start(ResourceCloser parts) throws StartException {
    NodeConfig config = resources.config();
    ServerBuilder builder =
        HttpServers.secured(config.api(), resources.security())
            .gracefulShutdownTimeout(QUIET_PERIOD, FLUSH_TIMEOUT);
    HttpServers.limit(builder, config, refusals);
    rpc.bindTo(builder);
    new AssetRoutes(rpc.httpService(), Packing.PACKING_UNSPECIFIED).bindTo(builder);
    if (config.get(AccessOptions.CONSOLE_ENABLED)) {
      ConsolePages.bindTo(builder);
    }
    pages.bindTo(builder);
    builder.decorator(level);
    builder.decorator(gate.refusingLastCalls(rpc.httpService()));
    builder.decorator(HttpServers.closingConnections(member.health()::isStopping));
    Server server = builder.build();
    routes =
        server.serviceConfigs().stream().map(service -> service.route().patternString()).toList();
    HttpServers.start(server, config.api(), "PORT", parts);
    log.info(
        "the API listens on {}{}",
        config.api(),
        resources.security().identity().isPresent() ? " with TLS" : " without encryption");
  }

  void startMetrics(ResourceCloser parts) throws StartException {
    HttpServers.startMetrics(resources.config(), resources.metrics(), rpc, pages, parts);
  }
}
