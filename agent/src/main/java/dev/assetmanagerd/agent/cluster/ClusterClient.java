package dev.assetmanagerd.agent.cluster;

import dev.assetmanagerd.access.Caller;
import dev.assetmanagerd.access.MethodAccessRule;
import dev.assetmanagerd.access.RequestId;
import dev.assetmanagerd.base.Await;
import dev.assetmanagerd.call.CallHeaders;
import dev.assetmanagerd.call.errors.ApiErrors;
import dev.assetmanagerd.cluster.peer.connection.ForwardedHeaders;
import io.grpc.Context;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ScheduledExecutorService;

/** Makes calls to the cluster, with failover. Thread-safe. */
public record ClusterClient(
    NodeSelector nodes, ScheduledExecutorService timer, PresignedBucketClient bucket) {
  /**
   * Ids in one DescribeAssets. With the largest labels, more could exceed the size of an answer.
   */
  public static final int DESCRIBED_MAX = 32;

  /** False during an outage; see {@link NodeSelector#outage}. */
  public boolean isConnected() {
    return nodes.outage().isEmpty();
  }

  /** Makes a call for the current caller. Cancelling the future cancels it. */
  public <Q, S> CompletableFuture<NodeSelector.Reply<S>> call(
      MethodDescriptor<Q, S> method, Q request, Metadata headers) {
    return new FailoverCall<>(nodes, timer, method, request, headers).start(nodes.home());
  }

  /**
   * Like {@link #call}, for a linearizable read that a VM waits for. A follower would have to ask
   * the leader first.
   */
  public <Q, S> CompletableFuture<NodeSelector.Reply<S>> readAtLeader(
      MethodDescriptor<Q, S> method, Q request, Metadata headers) {
    return new FailoverCall<>(nodes, timer, method, request, headers).start(nodes.leaderOrHome());
  }

  /** Makes a call of the agent itself, and waits for it. */
  public <Q, S> S ask(MethodDescriptor<Q, S> method, Q request) {
    return await(call(method, request, new Metadata())).message();
  }

  /** Waits until a call ends, or the current one is cancelled. */
  public static <T> T await(CompletableFuture<T> call) {
    Context.CancellationListener cancel = context -> call.cancel(false);
    Context.current().addListener(cancel, Runnable::run);
    try {
      return Await.result(
          call,
          Await.FOREVER,
          failure ->
              failure instanceof InterruptedException
                  ? ApiErrors.unavailable("this agent is stopping")
                  : ApiErrors.of(failure));
    } finally {
      Context.current().removeListener(cancel);
      call.cancel(false);
    }
  }

  /** Returns the headers with which the current caller's call goes on to a node. */
  public static Metadata passedOn(MethodDescriptor<?, ?> method, Metadata received) {
    Metadata headers = ForwardedHeaders.ours(received);
    headers.put(RequestId.HEADER, RequestId.of(received));
    Caller.passOn(headers);
    headers.discardAll(CallHeaders.LEASE_ID);
    if (MethodAccessRule.of(method).changes()
        && !headers.containsKey(CallHeaders.IDEMPOTENCY_KEY)) {
      headers.put(CallHeaders.IDEMPOTENCY_KEY, UUID.randomUUID().toString());
    }
    return headers;
  }
}
