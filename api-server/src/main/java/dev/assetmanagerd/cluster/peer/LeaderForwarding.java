package dev.assetmanagerd.cluster.peer;

import dev.assetmanagerd.access.Caller;
import dev.assetmanagerd.access.MethodRule;
import dev.assetmanagerd.raft.ClusterUnavailableException;
import dev.assetmanagerd.raft.ClusterUnavailableException.Reason;
import io.grpc.Context;
import io.grpc.Deadline;
import io.grpc.Metadata;
import io.grpc.ServerCall;
import io.grpc.ServerCallHandler;
import io.grpc.ServerInterceptor;
import io.grpc.StatusRuntimeException;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.TimeUnit;

/**
 * Forwards calls that only the leader can answer to the leader. Other calls are answered here.
 * Thread-safe.
 *
 * <p>A call is forwarded only once, with its request headers, its deadline and the name of its
 * caller. If the other node no longer leads, it refuses the call as unavailable, with nothing
 * changed: leadership may change faster than calls can follow.
 */
public final class LeaderForwarding implements ServerInterceptor {
  /** Set on forwarded calls: id of the node that forwarded them. */
  static final Metadata.Key<String> FORWARDED_BY =
      Metadata.Key.of("assetmanager-forwarded-by", Metadata.ASCII_STRING_MARSHALLER);

  private static final Duration DEFAULT_DEADLINE = Duration.ofMinutes(5);

  private final String selfId;
  private final LocalNode node;
  private final NodeLinks links;

  public LeaderForwarding(String selfId, LocalNode node, NodeLinks links) {
    this.selfId = selfId;
    this.node = node;
    this.links = links;
  }

  @Override
  public <Q, S> ServerCall.Listener<Q> interceptCall(
      ServerCall<Q, S> call, Metadata headers, ServerCallHandler<Q, S> next) {
    if (!MethodRule.of(call.getMethodDescriptor()).leaderOnly()) {
      return next.startCall(call, headers);
    }
    Optional<String> leader = node.leaderId();
    if (leader.isEmpty()) {
      return refuse(call, "no leader is known; nothing was changed");
    }
    if (leader.get().equals(selfId)) {
      return next.startCall(call, headers);
    }
    if (!links.knows(leader.get())) {
      return refuse(call, "the leader is not known yet; nothing was changed");
    }
    String forwardedBy = headers.get(FORWARDED_BY);
    if (forwardedBy != null) {
      return refuse(
          call,
          "the call was forwarded to node %s, which does not lead; nothing was changed"
              .formatted(selfId));
    }
    ForwardedCall<Q, S> forwarded =
        new ForwardedCall<>(call, leader.get(), links, requestHeaders(headers), deadline());
    call.request(2); // the message, and the end of the request
    return forwarded;
  }

  private Metadata requestHeaders(Metadata headers) {
    Metadata kept = ForwardedCall.ours(headers);
    kept.put(FORWARDED_BY, selfId);
    Caller.passOn(kept);
    return kept;
  }

  private static Deadline deadline() {
    Deadline deadline = Context.current().getDeadline();
    return deadline == null
        ? Deadline.after(DEFAULT_DEADLINE.toMillis(), TimeUnit.MILLISECONDS)
        : deadline;
  }

  private static <Q> ServerCall.Listener<Q> refuse(ServerCall<Q, ?> call, String message) {
    StatusRuntimeException status =
        NodeErrors.toStatus(new ClusterUnavailableException(Reason.NO_LEADER, false, message));
    Metadata trailers = new Metadata();
    Metadata details = status.getTrailers();
    if (details != null) {
      trailers.merge(details);
    }
    trailers.put(ForwardedCall.OUTCOME, ForwardedCall.UNCHANGED);
    call.close(status.getStatus(), trailers);
    return new ServerCall.Listener<>() {};
  }
}
