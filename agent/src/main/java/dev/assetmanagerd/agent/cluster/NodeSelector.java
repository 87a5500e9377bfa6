package dev.assetmanagerd.agent.cluster;

import com.google.common.base.Joiner;
import com.google.common.base.Throwables;
import com.google.common.cache.Cache;
import com.google.common.cache.CacheBuilder;
import com.google.common.collect.Maps;
import dev.assetmanagerd.agent.v1.AgentServiceGrpc;
import dev.assetmanagerd.agent.v1.PingRequest;
import dev.assetmanagerd.agent.v1.PingResponse;
import dev.assetmanagerd.call.CallHeaders;
import dev.assetmanagerd.call.errors.ApiErrors;
import dev.assetmanagerd.client.CallFailure;
import dev.assetmanagerd.client.Endpoint;
import dev.assetmanagerd.cluster.peer.connection.PeerConnection;
import dev.assetmanagerd.tls.ConnectionSecurity;
import io.grpc.CallOptions;
import io.grpc.ClientCall;
import io.grpc.Context;
import io.grpc.ForwardingClientCall.SimpleForwardingClientCall;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Function;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The nodes of the cluster, and the one that gets the calls: the home. The home stays until it
 * fails. Only the reads that a VM waits for go to the leader. Thread-safe; futures complete on
 * network threads.
 */
public final class NodeSelector implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(NodeSelector.class);

  /** Longer than an election, for which the nodes hold the answer back. */
  private static final Duration PING_TIMEOUT = Duration.ofSeconds(3);

  /** If the home has not answered by then, the others are asked too. */
  private static final Duration HEAD_START = Duration.ofMillis(400);

  private final String clusterId;

  private final String hostId;
  private final List<String> seeds;
  private final ConnectionSecurity security;
  private final Map<String, PeerConnection> channels = new ConcurrentHashMap<>();
  private final Random random = new Random();
  private final AtomicReference<String> home;
  private final AtomicReference<CompletableFuture<String>> search =
      new AtomicReference<>(CompletableFuture.completedFuture(""));
  private volatile List<String> addresses = List.of();

  private volatile String leader = "";

  /** Leaders whose connection is still open, because it was used a moment ago. */
  private final Cache<String, Boolean> inUse =
      CacheBuilder.newBuilder().expireAfterAccess(Duration.ofSeconds(30)).build();

  private volatile long answeredNanos;
  private volatile @Nullable String outage;
  private volatile Runnable moved = () -> {};
  private volatile boolean closed;

  /** An answer with its headers, and the node that gave it. */
  public record Reply<S>(S message, Metadata headers, String node) {}

  /**
   * @param seeds the configured addresses
   * @param silence how long ago an earlier run of this agent last heard from the cluster
   */
  public NodeSelector(
      String clusterId,
      String hostId,
      List<String> seeds,
      ConnectionSecurity security,
      Duration silence) {
    this.clusterId = clusterId;
    this.hostId = hostId;
    this.seeds = List.copyOf(seeds);
    this.security = security;
    this.home = new AtomicReference<>(seeds.get(random.nextInt(seeds.size())));
    this.answeredNanos = System.nanoTime() - silence.toNanos();
    members(List.of());
  }

  /** Sets the members. The configured addresses stay, for the day when all members are new. */
  public synchronized void members(List<String> members) {
    if (closed) {
      return;
    }
    // A single node calls itself 127.0.0.1, which is somebody else on another host.
    boolean here = seeds.stream().anyMatch(seed -> Endpoint.parse(seed).isLocal());
    List<String> all =
        Stream.concat(
                members.stream().filter(member -> here || !Endpoint.parse(member).isLocal()),
                seeds.stream())
            .distinct()
            .toList();
    all.forEach(
        address -> channels.computeIfAbsent(address, any -> new PeerConnection(address, security)));
    Maps.filterKeys(channels, address -> !all.contains(address))
        .values()
        .forEach(PeerConnection::retire);
    channels.keySet().retainAll(all);
    addresses = all;
  }

  public String home() {
    return Objects.requireNonNull(home.get());
  }

  /** No VM waits for a handshake with the leader, and an idle agent keeps no connection to it. */
  String leaderOrHome() {
    String node = leader;
    if (inUse.getIfPresent(node) != null) {
      return node;
    }
    if (addresses.contains(node) && !node.equals(home())) {
      Context.ROOT.run(() -> {
        var _ = ping(node).thenRun(() -> inUse.put(node, true));
      });
    }
    return home();
  }

  public void leader(String node) {
    leader = node;
  }

  public void onMove(Runnable listener) {
    moved = listener;
  }

  private void moveTo(String node) {
    if (!node.equals(home.getAndSet(node))) {
      log.debug("calls go to the node at {}", node);
      moved.run();
    }
  }

  /** Leaves a node that has failed a call, if it is the home. */
  public void avoid(String node) {
    List<String> all = addresses;
    if (home().equals(node)) {
      moveTo(all.get((all.indexOf(node) + 1) % all.size()));
    }
  }

  /** Moves to a random one of these nodes, if it answers. */
  public void spreadOver(List<String> candidates) {
    List<String> known = candidates.stream().filter(addresses::contains).toList();
    if (!known.isEmpty()) {
      String node = known.get(random.nextInt(known.size()));
      var _ = ping(node).thenRun(() -> moveTo(node));
    }
  }

  /** Why no node had a leader at the last search; empty if one has answered since. */
  public Optional<String> outage() {
    return Optional.ofNullable(outage);
  }

  /** The time since a node with a leader has answered. */
  public Duration silence() {
    return Duration.ofNanos(System.nanoTime() - answeredNanos);
  }

  /** Records that a node with a leader has answered. */
  public void answered() {
    answeredNanos = System.nanoTime();
    if (outage != null) {
      outage = null;
      log.info("the cluster answers again");
    }
  }

  /**
   * Finds a node that reaches a leader, and makes it the home. Concurrent callers share a search.
   */
  public CompletableFuture<String> healthy() {
    CompletableFuture<String> running = Objects.requireNonNull(search.get());
    CompletableFuture<String> next = new CompletableFuture<>();
    if (running.isDone() && search.compareAndSet(running, next)) {
      search(next);
      return next.copy();
    }
    return Objects.requireNonNull(search.get()).copy();
  }

  private void search(CompletableFuture<String> found) {
    inUse.invalidateAll(); // the leader may be the node that is slow
    String first = home();
    Map<String, String> reasons = new ConcurrentSkipListMap<>();
    AtomicBoolean won = new AtomicBoolean();
    Function<String, CompletableFuture<Boolean>> ask =
        node ->
            ping(node)
                .handle((any, failure) -> {
                  if (failure != null) {
                    reasons.put(node, reason(failure));
                  } else if (!won.getAndSet(true)) {
                    answered();
                    moveTo(node);
                    found.complete(node);
                  }
                  return true;
                });
    CompletableFuture<Boolean> ofHome = ask.apply(first);
    CompletableFuture<Void> ofOthers =
        ofHome
            .copy()
            .completeOnTimeout(false, HEAD_START.toMillis(), TimeUnit.MILLISECONDS)
            .thenCompose(any ->
                CompletableFuture.allOf(
                    addresses.stream()
                        .filter(node -> !won.get() && !node.equals(first))
                        .map(ask)
                        .toArray(CompletableFuture[]::new)));
    var _ =
        CompletableFuture.allOf(ofHome, ofOthers)
            .whenComplete((done, failure) -> {
              if (!won.get()) {
                found.completeExceptionally(ApiErrors.unavailable(recordOutage(reasons)));
              }
            });
  }

  private String recordOutage(Map<String, String> reasons) {
    String why =
        "no node with a leader answers ("
            + Joiner.on("; ").withKeyValueSeparator(": ").join(reasons)
            + ")";
    if (outage == null && !closed) {
      log.warn("{}", why);
    }
    outage = why;
    return why;
  }

  /** A refusal counts as success: the node lives, and callers should see its real errors. */
  private CompletableFuture<PingResponse> ping(String node) {
    long replacements = replacements(node);
    return call(
            node,
            AgentServiceGrpc.getPingMethod(),
            PingRequest.getDefaultInstance(),
            new Metadata(),
            CallOptions.DEFAULT.withDeadlineAfter(PING_TIMEOUT))
        .handle((reply, failure) -> {
          if (failure != null && CallFailure.of(failure).isNodeFailure()) {
            // A proxy may drop requests while the node's heartbeats keep the connection alive.
            if (Status.fromThrowable(failure).getCode() == Status.Code.DEADLINE_EXCEEDED) {
              Optional.ofNullable(channels.get(node))
                  .filter(used -> used.isReady() && used.replacements() == replacements)
                  .ifPresent(PeerConnection::replace);
            }
            throw new CompletionException(failure);
          }
          return PingResponse.getDefaultInstance();
        });
  }

  /** Replaces the connection to a node unless it answers a ping in time. Does not wait. */
  public void checkConnection(String node) {
    var _ = ping(node);
  }

  /** How often the connection to a node has been replaced. */
  long replacements(String node) {
    return Optional.ofNullable(channels.get(node)).map(PeerConnection::replacements).orElse(0L);
  }

  /** The words of a failure, with the cause of a failed connection. */
  static String reason(Throwable failure) {
    Status status = Status.fromThrowable(failure);
    if (status.getCode() == Status.Code.DEADLINE_EXCEEDED) {
      return "no answer in time";
    }
    String text =
        status.getCause() == null
            ? status.getDescription()
            : Throwables.getRootCause(status.getCause()).getMessage();
    // gRPC appends the headers and the body of a plain HTTP answer, such as that of a starting
    // node.
    return Objects.requireNonNullElse(text, status.getCode().name())
        .replaceFirst("(?s)\\R.*", "")
        .replace(ApiErrors.NOTHING_CHANGED, "");
  }

  /** Makes one attempt of a unary call. Cancelling the future cancels the call. */
  public <Q, S> CompletableFuture<Reply<S>> call(
      String node,
      MethodDescriptor<Q, S> method,
      Q request,
      Metadata headers,
      CallOptions options) {
    CompletableFuture<Reply<S>> result = new CompletableFuture<>();
    ClientCall<Q, S> call;
    try {
      call = newCall(node, method, options);
    } catch (StatusRuntimeException e) {
      return CompletableFuture.failedFuture(e);
    }
    Metadata copy = new Metadata();
    copy.merge(headers);
    call.start(
        new ClientCall.Listener<>() {
          private Metadata received = new Metadata();
          private @Nullable S message;

          @Override
          public void onHeaders(Metadata all) {
            received = all;
          }

          @Override
          public void onMessage(S only) {
            message = only;
          }

          @Override
          public void onClose(Status status, Metadata trailers) {
            if (status.isOk() && message != null) {
              result.complete(new Reply<>(message, received, node));
            } else if (CallFailure.of(status.asRuntimeException(trailers)).isUnknownService()) {
              // The headers of that answer would garble ours.
              result.completeExceptionally(
                  status
                      .withDescription(
                          "the node runs an older program, which does not know this call; upgrade the cluster")
                      .asRuntimeException());
            } else {
              Status failed =
                  status.isOk() ? Status.INTERNAL.withDescription("empty answer") : status;
              result.completeExceptionally(failed.asRuntimeException(trailers));
            }
          }
        },
        copy);
    call.request(2);
    call.sendMessage(request);
    call.halfClose();
    var _ =
        result.whenComplete((reply, failure) -> {
          if (result.isCancelled()) {
            call.cancel("the answer is not needed any more", null);
          }
        });
    return result;
  }

  /** Returns a call that only a node of this cluster accepts. */
  public <Q, S> ClientCall<Q, S> newCall(
      String node, MethodDescriptor<Q, S> method, CallOptions options) {
    PeerConnection channel = channels.get(node);
    if (channel == null) {
      throw ApiErrors.unchanged("the node is not a member of the cluster any more");
    }
    return new SimpleForwardingClientCall<>(channel.newCall(method, options)) {
      @Override
      public void start(Listener<S> listener, Metadata headers) {
        headers.discardAll(CallHeaders.CLUSTER);
        headers.put(CallHeaders.CLUSTER, clusterId);
        headers.discardAll(CallHeaders.HOST);
        headers.put(CallHeaders.HOST, hostId);
        super.start(listener, headers);
      }
    };
  }

  @Override
  public synchronized void close() {
    closed = true;
    channels.values().forEach(PeerConnection::close);
  }
}
