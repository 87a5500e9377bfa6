package dev.assetmanagerd.cluster.peer;

import dev.assetmanagerd.connect.CallEnd;
import dev.assetmanagerd.raft.ClusterUnavailableException;
import dev.assetmanagerd.raft.ClusterUnavailableException.Reason;
import io.grpc.Metadata;
import io.grpc.ServerCall;
import io.grpc.ServerCallHandler;
import io.grpc.ServerInterceptor;
import io.grpc.StatusRuntimeException;
import java.util.concurrent.CompletableFuture;

/**
 * Admits calls until it is closed, and tells when the admitted ones have ended. Later calls are
 * refused, because the node is stopping. Thread-safe.
 */
public final class CallGate implements ServerInterceptor {
  private final CompletableFuture<Void> drained = new CompletableFuture<>();
  private int inside;
  private boolean closed;

  @Override
  public <Q, S> ServerCall.Listener<Q> interceptCall(
      ServerCall<Q, S> call, Metadata headers, ServerCallHandler<Q, S> next) {
    if (!enter()) {
      refuse(call);
      return new ServerCall.Listener<>() {};
    }
    return CallEnd.startCall(next, call, headers, this::leave);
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

  private static void refuse(ServerCall<?, ?> call) {
    StatusRuntimeException stopping =
        NodeErrors.toStatus(
            new ClusterUnavailableException(
                Reason.STOPPING, false, "this node is stopping; nothing was changed"));
    Metadata trailers = new Metadata();
    Metadata details = stopping.getTrailers();
    if (details != null) {
      trailers.merge(details);
    }
    trailers.put(ForwardedCall.OUTCOME, ForwardedCall.UNCHANGED);
    call.close(stopping.getStatus(), trailers);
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
