package dev.assetmanagerd.server;

import com.linecorp.armeria.server.ServerBuilder;
import dev.assetmanagerd.access.ClientCalls;
import dev.assetmanagerd.access.Refusals;
import dev.assetmanagerd.call.Answers;
import dev.assetmanagerd.call.RegistryAccess;
import dev.assetmanagerd.cluster.peer.CallGate;
import dev.assetmanagerd.cluster.peer.LeaderForwarding;
import dev.assetmanagerd.config.HostPort;
import dev.assetmanagerd.config.NodeConfig;
import dev.assetmanagerd.connect.HandlerThreads;
import dev.assetmanagerd.connect.RpcServer;
import dev.assetmanagerd.console.ConsolePages;
import dev.assetmanagerd.console.ConsoleService;
import dev.assetmanagerd.console.LastHour;
import dev.assetmanagerd.console.v1.ConsoleServiceGrpc;
import dev.assetmanagerd.node.v1.NodeServiceGrpc;
import dev.assetmanagerd.raft.IndexOffset;
import dev.assetmanagerd.raft.PeerSpec;
import dev.assetmanagerd.server.health.HealthPages;
import dev.assetmanagerd.setup.Closing;
import dev.assetmanagerd.setup.StartException;
import dev.assetmanagerd.watch.Watches;
import dev.assetmanagerd.watch.v1.WatchServiceGrpc;
import io.grpc.ServerServiceDefinition;
import java.time.Clock;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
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

  private final NodeBase base;
  private final NodeMember member;
  private final Refusals refusals = new Refusals();
  private final CallGate gate = new CallGate();
  private final IndexOffset offset;
  private final Watches watches;
  private final RpcServer rpc;
  private final HealthPages pages;

  NodeApi(
      NodeBase base, NodeMember member, AssetParts assets, ClusterParts cluster, Closing parts) {
    this.base = base;
    this.member = member;
    this.offset = new IndexOffset(member.raft());
    this.watches =
        parts.add(
            new Watches(member.raft(), member.raft().history(), offset::get, System::nanoTime));
    base.metrics()
        .meters()
        .gauge("assetmanager_watchers", "Open streams of WatchAssets", watches::count);
    base.metrics().refusals(refusals, member.raft()::writesRefused);
    base.metrics().traces(base.observed().tracing()::lostSpans);
    ClientCalls clientCalls =
        NodeParts.clientCalls(base.config().limits(), System::nanoTime, refusals);
    base.metrics().clientCalls(clientCalls);
    CallPath path = path(clientCalls);
    this.rpc = rpc(services(assets, cluster, path, parts), path, NodeThreads.calls(parts));
    this.pages = new HealthPages(member.health(), () -> member.local().status(false));
  }

  private CallPath path(ClientCalls clientCalls) {
    LeaderForwarding forwarding =
        new LeaderForwarding(member.options().nodeId(), member.local(), member.links());
    return new CallPath(base, clientCalls, gate, forwarding, offset);
  }

  private List<ServerServiceDefinition> services(
      AssetParts assets, ClusterParts cluster, CallPath path, Closing parts) {
    Stream<ServerServiceDefinition> others =
        Stream.concat(
            cluster
                .services(assets.cache().streams(assets.assets().rollouts().prefetcher()))
                .stream(),
            Stream.of(
                WatchServiceGrpc.bindService(watches),
                assets.backups().service(),
                assets.assets().rollouts().hostService(),
                Support.service(
                    member.options().nodeId(),
                    member.raft(),
                    member.local(),
                    base.metrics()::text,
                    base.recentLog(),
                    base.io())));
    return Stream.concat(
            assets.assets().services().stream().map(path::toAssets),
            Stream.concat(others, console(parts)).map(path::toOthers))
        .toList();
  }

  private Stream<ServerServiceDefinition> console(Closing parts) {
    if (!base.config().security().access().console()) {
      return Stream.empty();
    }
    return Stream.of(
        ConsoleServiceGrpc.bindService(
            parts.add(
                new ConsoleService(
                    member.options(),
                    new RegistryAccess(member.raft(), Answers.PATIENCE, base.io()),
                    parts.add(new LastHour(member.raft(), base.metrics(), Clock.systemUTC()))))));
  }

  private RpcServer rpc(
      List<ServerServiceDefinition> services, CallPath path, HandlerThreads threads) {
    return path.toOwn(NodeParts.limit(RpcServer.builder(), base.config().limits(), refusals))
        .threads(threads)
        .addServices(services)
        // Unknown fields in commands of a newer node must be refused here, not dropped.
        .keepUnknownFields(NodeServiceGrpc.SERVICE_NAME)
        .earlyHeaders("PrepareAssets")
        .maxMessageBytes(MAX_MESSAGE_BYTES)
        .maxStreamedMessageBytes(MAX_UPLOAD_MESSAGE_BYTES)
        .corsOrigins(base.config().security().access().corsOrigins())
        .corsExposedHeaders(
            "assetmanager-index",
            "assetmanager-leases",
            "assetmanager-outcome",
            "assetmanager-replayed",
            "retry-after",
            "x-request-id")
        .build();
  }

  /** Ends the watches and refuses new calls. Completes when those in flight have ended. */
  CompletableFuture<Void> drain() {
    watches.close();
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
    NodeConfig config = base.config();
    ServerBuilder builder =
        HttpServers.secured(config.api(), base.security())
            .gracefulShutdownTimeout(QUIET_PERIOD, FLUSH_TIMEOUT);
    HttpServers.limit(builder, config.limits(), refusals);
    rpc.bindTo(builder);
    if (config.security().access().console()) {
      ConsolePages.bindTo(builder);
    }
    pages.bindTo(builder);
    builder.decorator(HttpServers.closingConnections(member.health()::isStopping));
    builder.decorator(new DivertedClients(this::otherMembers, base.io()));
    HttpServers.start(builder.build(), config.api(), "PORT", parts);
    log.info(
        "the API listens on {}{}",
        config.api(),
        base.security().identity().isPresent() ? " with TLS" : " without encryption");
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
    Optional<HostPort> address = base.config().metrics();
    if (address.isEmpty()) {
      return;
    }
    ServerBuilder builder = HttpServers.plain(address.get());
    builder.service("/metrics", base.metrics().page());
    rpc.limitUnsentPages(builder);
    pages.bindTo(builder);
    HttpServers.start(builder.build(), address.get(), "OTEL_PROMETHEUS_PORT", parts);
  }
}
