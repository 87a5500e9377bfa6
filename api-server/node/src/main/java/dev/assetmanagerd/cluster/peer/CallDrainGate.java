package dev.assetmanagerd.cluster.peer;

import dev.assetmanagerd.connect.CallEndNotifier;
import dev.assetmanagerd.raft.base.ClusterUnavailableException.Reason;
import io.grpc.Metadata;
import io.grpc.ServerCall;
import io.grpc.ServerCallHandler;
import io.grpc.ServerInterceptor;
import java.util.concurrent.CompletableFuture;

/**
 * Admits calls until it is closed, and tells when the admitted ones have ended. Later calls are
 * refused, because the node is stopping. Thread-safe.
 */
public final class CallDrainGate implements ServerInterceptor {
  private final CompletableFuture<Void> drained = new CompletableFuture<>();
  private int inside;
  private boolean closed;

  @Override
  public <Q, S> ServerCall.Listener<Q> interceptCall(
      ServerCall<Q, S> call, Metadata headers, ServerCallHandler<Q, S> next) {
    if (!enter()) {
      return NodeErrors.refuse(call, Reason.STOPPING, "this node is stopping");
    }
    return CallEndNotifier.startCall(next, call, headers, this::leave);
  }

  /**
   * Refuses all further calls.
   *
   * @return completes when all admitted calls have ended
   */
  public synchronized CompletableFuture<Void> close() {
    closed = true;
    if (inside == 0) {
      drained.complete(null);
    }
    return drained;
  }

  private synchronized boolean enter() {
    if (!closed) {
      inside++;
    }
    return !closed;
  }

  private synchronized void leave() {
    inside--;
    if (closed && inside == 0) {
      drained.complete(null);
    }
  }
}
