package dev.assetmanagerd.server;

import com.google.common.base.Ticker;
import com.linecorp.armeria.server.ServerBuilder;
import dev.assetmanagerd.access.ClientCalls;
import dev.assetmanagerd.access.Limit;
import dev.assetmanagerd.access.Refusals;
import dev.assetmanagerd.cluster.peer.CallGate;
import dev.assetmanagerd.cluster.peer.LeaderForwarding;
import dev.assetmanagerd.config.HostPort;
import dev.assetmanagerd.config.NodeConfig;
import dev.assetmanagerd.connect.HandlerThreads;
import dev.assetmanagerd.connect.RpcServer;
import dev.assetmanagerd.console.ConsolePages;
import dev.assetmanagerd.node.v1.NodeServiceGrpc;
import dev.assetmanagerd.raft.PeerSpec;
import dev.assetmanagerd.server.health.HealthPages;
import dev.assetmanagerd.setup.Closing;
import dev.assetmanagerd.setup.StartException;
import dev.assetmanagerd.telemetry.CallMetrics;
import io.grpc.ServerServiceDefinition;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** The API of a node, and its pages for metrics and health. */
final class NodeApi {
  private static final Logger log = LoggerFactory.getLogger(NodeApi.class);

  /**
   * A follower's batch of commands has at most half of this. All other requests are far smaller.
   */
  private static final int MAX_MESSAGE_BYTES = 2 << 20;

  private static final int MAX_UPLOAD_MESSAGE_BYTES = 8 << 20;

  /** After the last call has ended, its answer may still be on the way out. */
  private static final Duration QUIET_PERIOD = Duration.ofMillis(100);

  private static final Duration FLUSH_TIMEOUT = Duration.ofSeconds(2);

  /**
   * More than the calls that may wait for the threads for files, or they would wait for each other.
   */
  private static final int CALL_THREADS = 200;

  /** Every read at a follower waits for this call, whose handler never blocks. */
  private static final String READ_INDEX =
      "/" + NodeServiceGrpc.getReadIndexMethod().getFullMethodName();

  private final NodeResources resources;
  private final NodeMember member;
  private final Refusals refusals = new Refusals();
  private final CallGate gate = new CallGate();

  private final RpcServer rpc;
  private final HealthPages pages;

  NodeApi(NodeResources resources, NodeMember member, NodeFeatures features, Closing parts) {
    this.resources = resources;
    this.member = member;
    NodeConfig.Limits limits = resources.config().limits();
    var clientCalls =
        new ClientCalls(limits.clientCalls(), limits.clientRate(), Ticker.systemTicker(), refusals);
    CallMetrics.bind(refusals, member.raft()::writesRefused, resources.metrics().meters());
    CallMetrics.bind(clientCalls, resources.metrics().meters());
    var forwarding =
        new LeaderForwarding(member.options().nodeId(), member.local(), member.links());
    CallPath path = new CallPath(resources, clientCalls, gate, forwarding, features.offset());
    List<ServerServiceDefinition> services =
        Stream.concat(
                features.node().services().stream().map(path::toAssets),
                features.node().plainServices().stream().map(path::toOthers))
            .toList();
    Executor threads = parts.add(new WarmThreads("call", CALL_THREADS));
    this.rpc =
        rpc(
            services,
            path,
            (method, request) -> method.equals(READ_INDEX) ? Runnable::run : threads);
    this.pages = new HealthPages(member.health(), () -> member.local().status(false));
  }

  private RpcServer rpc(
      List<ServerServiceDefinition> services, CallPath path, HandlerThreads threads) {
    return path.toOwn(RpcServer.builder())
        .minBytesPerSecond(resources.config().limits().requestRate())
        .onRefusal(
            limit ->
                refusals.count(
                    switch (limit) {
                      case MEMORY -> Limit.REQUEST_MEMORY;
                      case PACE -> Limit.SLOW_REQUEST;
                    }))
        .threads(threads)
        .addServices(services)
        // Unknown fields in commands of a newer node must be refused here, not dropped.
        .keepUnknownFields(NodeServiceGrpc.SERVICE_NAME)
        .earlyHeaders("PrepareAssets")
        .maxMessageBytes(MAX_MESSAGE_BYTES)
        .maxStreamedMessageBytes(MAX_UPLOAD_MESSAGE_BYTES)
        .corsOrigins(resources.config().security().access().corsOrigins())
        .corsExposedHeaders(
            "assetmanager-index",
            "assetmanager-leases",
            "assetmanager-outcome",
            "assetmanager-replayed",
            "retry-after",
            "x-request-id")
        .build();
  }

  /** Refuses new calls. Completes when those in flight have ended. */
  CompletableFuture<Void> drain() {

    return gate.close();
  }

  RpcServer rpc() {
    return rpc;
  }

  /**
   * Starts to listen for clients and other nodes.
   *
   * @throws StartException if the address cannot be used
   */
  void start(Closing parts) throws StartException {
    NodeConfig config = resources.config();
    ServerBuilder builder =
        HttpServers.secured(config.api(), resources.security())
            .gracefulShutdownTimeout(QUIET_PERIOD, FLUSH_TIMEOUT);
    HttpServers.limit(builder, config.limits(), refusals);
    rpc.bindTo(builder);
    if (config.security().access().console()) {
      ConsolePages.bindTo(builder);
    }
    pages.bindTo(builder);
    builder.decorator(HttpServers.closingConnections(member.health()::isStopping));
    builder.decorator(new DivertedClients(this::otherMembers, resources.io()));
    HttpServers.start(builder.build(), config.api(), "PORT", parts);
    log.info(
        "the API listens on {}{}",
        config.api(),
        resources.security().identity().isPresent() ? " with TLS" : " without encryption");
  }

  private List<PeerSpec> otherMembers() {
    return member.raft().membership().current().all().stream()
        .filter(other -> !other.id().equals(member.options().nodeId()))
        .map(other -> other.peer())
        .toList();
  }

  /**
   * Starts to listen for Prometheus, if that is configured.
   *
   * @throws StartException if the address cannot be used
   */
  void startMetrics(Closing parts) throws StartException {
    Optional<HostPort> address = resources.config().metrics();
    if (address.isEmpty()) {
      return;
    }
    ServerBuilder builder = HttpServers.plain(address.get());
    builder.service("/metrics", resources.metrics().page());
    rpc.limitUnsentPages(builder);
    pages.bindTo(builder);
    HttpServers.start(builder.build(), address.get(), "OTEL_PROMETHEUS_PORT", parts);
  }
}
