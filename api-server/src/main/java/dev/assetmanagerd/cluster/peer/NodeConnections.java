package dev.assetmanagerd.cluster.peer;

import dev.assetmanagerd.cluster.peer.connection.PeerConnection;
import dev.assetmanagerd.cluster.peer.connection.RequestSentTracer;
import dev.assetmanagerd.cluster.v1.ClusterServiceGrpc;
import dev.assetmanagerd.cluster.v1.ListMembersRequest;
import dev.assetmanagerd.cluster.v1.ListMembersResponse;
import dev.assetmanagerd.node.v1.GetNodeStatusRequest;
import dev.assetmanagerd.node.v1.GetReplicaHashRequest;
import dev.assetmanagerd.node.v1.HandOverLeadershipRequest;
import dev.assetmanagerd.node.v1.HandOverLeadershipResponse;
import dev.assetmanagerd.node.v1.LeaveIfDeviatingRequest;
import dev.assetmanagerd.node.v1.LeaveIfDeviatingResponse;
import dev.assetmanagerd.node.v1.NodeServiceGrpc;
import dev.assetmanagerd.node.v1.NodeStatus;
import dev.assetmanagerd.node.v1.ProposeRequest;
import dev.assetmanagerd.node.v1.ProposeResponse;
import dev.assetmanagerd.node.v1.ReadIndexRequest;
import dev.assetmanagerd.node.v1.ReadIndexResponse;
import dev.assetmanagerd.node.v1.ReplicaHash;
import dev.assetmanagerd.raft.base.ClusterName;
import dev.assetmanagerd.raft.base.ClusterUnavailableException;
import dev.assetmanagerd.raft.base.ClusterUnavailableException.Reason;
import dev.assetmanagerd.raft.base.PeerLink;
import dev.assetmanagerd.raft.base.PeerSpec;
import dev.assetmanagerd.tls.ConnectionSecurity;
import io.grpc.CallOptions;
import io.grpc.ClientCall;
import io.grpc.ClientInterceptors;
import io.grpc.Context;
import io.grpc.Deadline;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import io.grpc.stub.ClientCalls;
import io.grpc.stub.MetadataUtils;
import io.grpc.stub.StreamObserver;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.BiConsumer;
import java.util.function.Function;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * Connections to the other nodes: one gRPC channel to the API of each, opened at the first use.
 *
 * <p>Thread-safe and non-blocking. Futures complete on network threads, so their callbacks must not
 * block. They fail as described in {@link PeerLink}.
 */
public final class NodeConnections implements PeerLink, AutoCloseable {
  private final Map<String, PeerConnection> channels = new ConcurrentHashMap<>();
  private final ConnectionSecurity security;
  private boolean closed;

  /**
   * @param peers the other nodes, until {@link #others} replaces them
   * @param security of the connections to them
   */
  public NodeConnections(List<PeerSpec> peers, ConnectionSecurity security) {
    this.security = security;
    others(peers);
  }

  @Override
  public final synchronized void others(List<PeerSpec> others) {
    if (closed) {
      return;
    }
    Map<String, String> addresses =
        others.stream().collect(Collectors.toMap(PeerSpec::id, PeerSpec::apiAddress));
    channels
        .entrySet()
        .removeIf(link -> {
          boolean gone = !link.getValue().address().equals(addresses.get(link.getKey()));
          if (gone) {
            link.getValue().retire();
          }
          return gone;
        });
    addresses.forEach((id, address) ->
        channels.computeIfAbsent(id, any -> new PeerConnection(address, security)));
  }

  /** Returns whether this node knows another member with this id. */
  boolean knows(String nodeId) {
    return channels.containsKey(nodeId);
  }

  /** Whether the last attempt to connect to a member has failed. */
  boolean hasFailed(String nodeId) {
    return Optional.ofNullable(channels.get(nodeId)).filter(PeerConnection::hasFailed).isPresent();
  }

  /** The other members, by id. */
  public List<String> otherIds() {
    return channels.keySet().stream().sorted().toList();
  }

  @Override
  public CompletableFuture<Boolean> isMember(
      String nodeId, ClusterName cluster, String memberId, Deadline deadline) {
    return call(
            nodeId,
            ClusterServiceGrpc.getListMembersMethod(),
            ListMembersRequest.getDefaultInstance(),
            deadline)
        .thenApply(answer -> {
          requireOf(cluster, nodeId, answer);
          return answer.getMembersList().stream()
              .anyMatch(member -> member.getNodeId().equals(memberId));
        });
  }

  private static void requireOf(ClusterName cluster, String nodeId, ListMembersResponse answer) {
    ClusterName other = new ClusterName(answer.getClusterId(), answer.getLineage());
    if (!other.equals(cluster)) {
      throw new ClusterUnavailableException(
          Reason.NO_LEADER,
          false,
          "another cluster answers at the address of %s of %s: %s"
              .formatted(nodeId, cluster, other));
    }
  }

  /** Like {@link #callAt(ConnectionSecurity, String, MethodDescriptor, Object, Deadline)}. */
  public <Q, S> CompletableFuture<S> callAt(
      String apiAddress, MethodDescriptor<Q, S> method, Q request, Deadline deadline) {
    return callAt(security, apiAddress, method, request, deadline);
  }

  /**
   * Like {@link #callAt(ConnectionSecurity, String, MethodDescriptor, Object, Deadline)}, on behalf
   * of another caller.
   *
   * @param headers with that caller, written by {@link dev.assetmanagerd.access.Caller#passOn}
   */
  public <Q, S> CompletableFuture<S> callAt(
      String apiAddress,
      MethodDescriptor<Q, S> method,
      Q request,
      Deadline deadline,
      Metadata headers) {
    return callAt(security, apiAddress, method, request, deadline, headers);
  }

  /**
   * Makes a unary call to the node at an address. Fails with a {@link
   * io.grpc.StatusRuntimeException}.
   */
  public static <Q, S> CompletableFuture<S> callAt(
      ConnectionSecurity security,
      String apiAddress,
      MethodDescriptor<Q, S> method,
      Q request,
      Deadline deadline) {
    return callAt(security, apiAddress, method, request, deadline, new Metadata());
  }

  private static <Q, S> CompletableFuture<S> callAt(
      ConnectionSecurity security,
      String apiAddress,
      MethodDescriptor<Q, S> method,
      Q request,
      Deadline deadline,
      Metadata headers) {
    PeerConnection channel = new PeerConnection(apiAddress, security);
    Reply<S> reply =
        new Reply<>(failure ->
            Status.fromThrowable(failure)
                .asRuntimeException(Status.trailersFromThrowable(failure)));
    Context callers = Context.ROOT.attach();
    try {
      ClientCalls.asyncUnaryCall(
          ClientInterceptors.intercept(
                  channel.connected(), MetadataUtils.newAttachHeadersInterceptor(headers))
              .newCall(method, CallOptions.DEFAULT.withDeadline(deadline)),
          request,
          reply);
    } finally {
      Context.ROOT.detach(callers);
    }
    return reply.future.whenComplete((answer, failure) -> channel.retire());
  }

  @Override
  public CompletableFuture<ProposeResponse> propose(
      String nodeId, ProposeRequest request, Deadline deadline) {
    return call(nodeId, NodeServiceGrpc.getProposeMethod(), request, deadline);
  }

  @Override
  public CompletableFuture<Long> readIndex(String nodeId, String lineage, Deadline deadline) {
    return call(
            nodeId,
            NodeServiceGrpc.getReadIndexMethod(),
            ReadIndexRequest.newBuilder().setLineage(lineage).build(),
            deadline)
        .thenApply(ReadIndexResponse::getIndex);
  }

  /** Asks a node for its status. */
  public CompletableFuture<NodeStatus> status(
      String nodeId, GetNodeStatusRequest request, Deadline deadline) {
    return call(nodeId, NodeServiceGrpc.getGetNodeStatusMethod(), request, deadline);
  }

  /** Asks a node for its registry hash, to compare the replicas. */
  public CompletableFuture<ReplicaHash> replicaHash(
      String nodeId, GetReplicaHashRequest request, Deadline deadline) {
    return call(nodeId, NodeServiceGrpc.getGetReplicaHashMethod(), request, deadline);
  }

  /** Tells a node that its replica differs from the majority's. */
  public CompletableFuture<LeaveIfDeviatingResponse> leaveIfDeviating(
      String nodeId, LeaveIfDeviatingRequest request, Deadline deadline) {
    return call(nodeId, NodeServiceGrpc.getLeaveIfDeviatingMethod(), request, deadline);
  }

  /** Asks the node that is believed to lead to transfer leadership. */
  public CompletableFuture<HandOverLeadershipResponse> handOverLeadership(
      String nodeId, HandOverLeadershipRequest request, Deadline deadline) {
    return call(nodeId, NodeServiceGrpc.getHandOverLeadershipMethod(), request, deadline);
  }

  /**
   * Creates a call of any service of another node, without starting it.
   *
   * @param tracer records whether any part of the call is sent
   * @throws IllegalArgumentException if there is no such member
   */
  public <Q, S> ClientCall<Q, S> newCall(
      String nodeId, MethodDescriptor<Q, S> method, Deadline deadline, RequestSentTracer tracer) {

    PeerConnection peer = channels.get(nodeId);
    if (peer == null) {
      throw new IllegalArgumentException("there is no member " + nodeId);
    }
    return peer.newCall(
        method, CallOptions.DEFAULT.withDeadline(deadline).withStreamTracerFactory(tracer));
  }

  /** Ends all calls and connections at once. */
  @Override
  public synchronized void close() {
    closed = true;
    channels.values().forEach(PeerConnection::close);
  }

  /** Makes a unary call to another member. */
  public <Q, S> CompletableFuture<S> call(
      String nodeId, MethodDescriptor<Q, S> method, Q request, Deadline deadline) {
    boolean connected =
        Optional.ofNullable(channels.get(nodeId)).filter(PeerConnection::isReady).isPresent();
    RequestSentTracer tracer = new RequestSentTracer();
    // A node ends a connection when its certificate is due for renewal. A call that was about to
    // use it has not left, so it can take the next one.
    CompletableFuture<S> result = new CompletableFuture<>();
    BiConsumer<S, @Nullable Throwable> finish =
        (answer, failure) -> {
          var _ = failure == null ? result.complete(answer) : result.completeExceptionally(failure);
        };
    var _ =
        callOnce(nodeId, method, request, deadline, tracer)
            .whenComplete((answer, failure) -> {
              if (failure != null && connected && !tracer.sent() && !deadline.isExpired()) {
                var unusedToo =
                    callOnce(nodeId, method, request, deadline, tracer).whenComplete(finish);
              } else {
                finish.accept(answer, failure);
              }
            });
    return result;
  }

  private <Q, S> CompletableFuture<S> callOnce(
      String nodeId,
      MethodDescriptor<Q, S> method,
      Q request,
      Deadline deadline,
      RequestSentTracer tracer) {
    PeerConnection peer = channels.get(nodeId);
    if (peer == null) {
      return CompletableFuture.failedFuture(
          new ClusterUnavailableException(Reason.NO_LEADER, false, "there is no member " + nodeId));
    }
    CallOptions options =
        CallOptions.DEFAULT.withDeadline(deadline).withStreamTracerFactory(tracer);
    Reply<S> reply = new Reply<>(failure -> NodeErrors.fromStatus(nodeId, failure, tracer.sent()));
    // A batch belongs to many callers, and any of their threads may send it. So neither the end nor
    // the deadline of that one caller's call may cancel the batch.
    Context callers = Context.ROOT.attach();
    try {
      // Writes and reads are repeated, and must not wait for a host that is gone.
      boolean repeated =
          method.equals(NodeServiceGrpc.getProposeMethod())
              || method.equals(NodeServiceGrpc.getReadIndexMethod());
      ClientCalls.asyncUnaryCall(
          (repeated ? peer.connected() : peer.reconnected()).newCall(method, options),
          request,
          reply);
    } finally {
      Context.ROOT.detach(callers);
    }
    return reply.future;
  }

  /** The single response of a unary call, as a future. */
  private static final class Reply<S> implements StreamObserver<S> {
    final CompletableFuture<S> future = new CompletableFuture<>();
    private final Function<Throwable, RuntimeException> failures;
    private @Nullable S value;

    Reply(Function<Throwable, RuntimeException> failures) {
      this.failures = failures;
    }

    @Override
    public void onNext(S message) {
      value = message;
    }

    @Override
    public void onError(Throwable failure) {
      future.completeExceptionally(failures.apply(failure));
    }

    @Override
    public void onCompleted() {
      S answer = value;
      if (answer == null) {
        future.completeExceptionally(
            failures.apply(Status.INTERNAL.withDescription("empty answer").asException()));
      } else {
        future.complete(answer);
      }
    }
  }
}
