package dev.assetmanagerd.agent.cluster;

import com.google.rpc.Code;
import dev.assetmanagerd.access.MethodAccessRule;
import dev.assetmanagerd.access.RequestId;
import dev.assetmanagerd.api.v1.QueryAssetsRequest;
import dev.assetmanagerd.base.Backoff;
import dev.assetmanagerd.call.CallHeaders;
import dev.assetmanagerd.call.Deadlines;
import dev.assetmanagerd.call.UnaryResponses;
import dev.assetmanagerd.call.errors.ApiErrors;
import dev.assetmanagerd.client.CallFailure;
import dev.assetmanagerd.client.ErrorReason;
import dev.assetmanagerd.cluster.peer.connection.CallTimeLimit;
import dev.assetmanagerd.cluster.peer.connection.RequestSentTracer;
import io.grpc.CallOptions;
import io.grpc.Context;
import io.grpc.Deadline;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.grpc.SynchronizationContext;
import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * One unary call, repeated at other nodes until one answers or the caller's time is up.
 *
 * <p>A slow call says nothing: it may wait for a build. So its node is pinged meanwhile. If another
 * node answers that ping first, the call is sent there too, and the first answer counts. If the
 * connection is replaced because the ping was lost, the call is sent again on the new one. The
 * idempotency key makes sure that a change is made once, and the {@linkplain CallFailure#STAMP
 * stamp} that no attempt takes effect after a refusal. Older format levels and methods that ignore
 * keys record no refusals. A change can then still succeed at the other node, so its outcome is
 * unknown.
 */
public final class FailoverCall<Q, S> {
  /** How long a call is pending before its node is pinged, and between two pings. */
  private static final Duration FIRST_CHECK = Duration.ofMillis(300);

  private static final Duration CHECK_INTERVAL = Duration.ofSeconds(1);
  private static final Duration WAIT_AFTER_REFUSAL = Duration.ofSeconds(3);
  private static final Backoff RETRIES = Backoff.ofMillis(10, 500);

  /** The Go clients wait 30 s, and a last search for a node may take 3.4 s. */
  public static final Duration LONGEST_TIMEOUT = Duration.ofSeconds(25);

  private final NodeSelector nodes;
  private final ScheduledExecutorService timer;
  private final MethodDescriptor<Q, S> method;
  private final Q request;
  private final Metadata headers = new Metadata();

  /** Whether the stamp is this call's. A caller that sends one also renews it. */
  private final boolean stamps;

  private final MethodAccessRule rule;
  private final Context context = Context.current();
  private final Duration timeout = timeout();
  private final CompletableFuture<NodeSelector.Reply<S>> result = new CompletableFuture<>();

  /** Runs all steps, one at a time, on the threads that cause them. */
  private final SynchronizationContext steps =
      new SynchronizationContext((thread, failure) -> result.completeExceptionally(failure));

  private final Map<String, CompletableFuture<NodeSelector.Reply<S>>> attempts = new HashMap<>();

  /** How often each node's connection had been replaced when its attempt began. */
  private final Map<String, Long> replacements = new HashMap<>();

  private @Nullable Future<?> nextCheck;
  private Deadline giveUp = Deadlines.after(timeout);
  private int failures;
  private boolean outcomeUnknown;
  private @Nullable StatusRuntimeException lastFailure;
  private @Nullable StatusRuntimeException refusal;

  /** Must run in the context of the caller, whose deadline and trace the attempts get. */
  FailoverCall(
      NodeSelector nodes,
      ScheduledExecutorService timer,
      MethodDescriptor<Q, S> method,
      Q request,
      Metadata headers) {
    this.nodes = nodes;
    this.timer = timer;
    this.method = method;
    this.request = request;
    this.headers.merge(headers);
    this.stamps =
        headers.containsKey(CallHeaders.IDEMPOTENCY_KEY) && !headers.containsKey(CallFailure.STAMP);
    if (stamps) {
      this.headers.put(CallFailure.STAMP, "0");
    }
    this.rule = MethodAccessRule.of(method);
  }

  /** How long the call of the current caller is repeated. */
  public static Duration timeout() {
    return Context.current().getDeadline() != null || UnaryResponses.earlyHeadersForGo().isPresent()
        ? LONGEST_TIMEOUT
        : UnaryResponses.DEFAULT_TIMEOUT;
  }

  /** Cancelling the future ends all attempts. */
  CompletableFuture<NodeSelector.Reply<S>> start(String firstNode) {
    var _ = result.whenComplete((reply, failure) -> steps.execute(this::cleanUp));
    steps.execute(() -> {
      // In an outage, a change could be made long after its caller was told that it failed.
      if (nodes.outage().isPresent()) {
        check();
      } else {
        send(firstNode);
        checkAfter(FIRST_CHECK);
      }
    });
    return result;
  }

  private void send(String node) {
    RequestSentTracer tracer = new RequestSentTracer();
    CallOptions own =
        CallOptions.DEFAULT.withDeadline(context.getDeadline()).withStreamTracerFactory(tracer);
    // A call that is passed on may wait for a build or a backup, and its caller can end it.
    CallOptions options =
        headers.containsKey(RequestId.HEADER)
            ? own.withOption(CallTimeLimit.OPTION, CallTimeLimit.LONG)
            : own;
    replacements.put(node, nodes.replacements(node));
    context.run(() -> {
      var attempt = nodes.call(node, method, request, headers, options);
      attempts.put(node, attempt);
      var _ =
          attempt.whenComplete((reply, failure) ->
              steps.execute(() -> ended(node, attempt, tracer, reply, failure)));
    });
  }

  private void ended(
      String node,
      Future<?> attempt,
      RequestSentTracer tracer,
      NodeSelector.Reply<S> reply,
      @Nullable Throwable failure) {
    if (result.isDone() || !attempts.remove(node, attempt)) {
      return;
    }
    if (failure == null) {
      result.complete(reply);
      return;
    }
    StatusRuntimeException error = ApiErrors.of(failure);
    CallFailure failed = CallFailure.of(error);
    if (failed.nextStamp().isPresent()) {
      if (stamps && ErrorReason.of(error) == ErrorReason.STAMP_OUTDATED && refusal == null) {
        renew(node, failed.nextStamp().get());
      } else {
        result.completeExceptionally(refusal == null ? error : refusal);
      }
      return;
    }
    boolean overloaded = failed.isOverload();
    if (refusal == null
        && rule.changes()
        && !attempts.isEmpty()
        && !overloaded
        && !failed.isNodeFailure()) {
      refusal = error;
      var _ =
          timer.schedule(
              () -> steps.execute(() -> refuse(error)),
              WAIT_AFTER_REFUSAL.toNanos(),
              TimeUnit.NANOSECONDS);
    }
    if (refusal != null) {
      outcomeUnknown |= tracer.sent() && failed.outcomeUnknown();
      if (attempts.isEmpty()) {
        refuse(refusal);
      }
      return;
    }
    if (!overloaded && (failed.isStillWorking() || !failed.isNodeFailure())) {
      refuse(error);
      return;
    }
    outcomeUnknown |= rule.changes() && tracer.sent() && failed.outcomeUnknown();
    lastFailure = error;
    if (outcomeUnknown && !rule.repeatable()) {
      fail(node + ": " + NodeSelector.reason(error));
    } else if (overloaded) {
      checkAfter(CHECK_INTERVAL);
    } else {
      nodes.avoid(node);
      checkAfter(RETRIES.pause(failures++));
    }
  }

  /** The key was refused before, but this caller still waits. No earlier attempt can succeed. */
  private void renew(String node, String stamp) {
    attempts.values().forEach(attempt -> attempt.cancel(false));
    attempts.clear();
    outcomeUnknown = false;
    headers.discardAll(CallFailure.STAMP);
    headers.put(CallFailure.STAMP, stamp);
    send(node);
  }

  private void refuse(StatusRuntimeException error) {
    if (!mayTakeEffect()) {
      result.completeExceptionally(error);
      return;
    }
    Metadata trailers = new Metadata();
    trailers.merge(CallFailure.of(error).trailers());
    trailers.discardAll(CallFailure.OUTCOME);
    trailers.put(CallFailure.OUTCOME, "unknown");
    result.completeExceptionally(error.getStatus().asRuntimeException(trailers));
  }

  /** Whether a node may have got the change without answering. */
  private boolean mayTakeEffect() {
    return outcomeUnknown || (rule.changes() && !attempts.isEmpty());
  }

  private void checkAfter(Duration pause) {
    if (nextCheck != null) {
      nextCheck.cancel(false);
    }
    if (!result.isDone()) {
      nextCheck =
          timer.schedule(() -> steps.execute(this::check), pause.toNanos(), TimeUnit.NANOSECONDS);
    }
  }

  private void check() {
    if (!result.isDone()) {
      var _ =
          nodes
              .healthy()
              .whenComplete((node, failure) -> steps.execute(() -> checked(node, failure)));
    }
  }

  private void checked(String node, @Nullable Throwable failure) {
    if (result.isDone() || refusal != null) {
      return;
    }
    if (failure != null) {
      // After so long, it is an outage and no election: callers need not wait to hear that.
      if (giveUp.isExpired()
          || (attempts.isEmpty() && nodes.silence().compareTo(LONGEST_TIMEOUT) > 0)) {
        fail(NodeSelector.reason(failure));
      } else {
        checkAfter(RETRIES.pause(failures++));
      }
    } else if (rule.repeatable() && hasAttemptOnReplacedConnection(node)) {
      outcomeUnknown |= rule.changes();
      Objects.requireNonNull(attempts.remove(node)).cancel(false);
      send(node);
      checkAfter(CHECK_INTERVAL);
    } else if (attempts.containsKey(node) || (!attempts.isEmpty() && !rule.repeatable())) {
      // Waiting for a build at a healthy node must not use up the time for retries.
      if (request instanceof QueryAssetsRequest query
          && query.getBuildOptions().getWaitForCompletion()) {
        giveUp = Deadlines.after(timeout);
      }
      checkAfter(CHECK_INTERVAL);
    } else if (giveUp.isExpired() && lastFailure != null && attempts.isEmpty()) {
      if (outcomeUnknown || lastFailure.getStatus().getCode() != Status.Code.RESOURCE_EXHAUSTED) {
        fail(NodeSelector.reason(lastFailure));
      } else {
        result.completeExceptionally(lastFailure);
      }
    } else {
      send(node);
      checkAfter(CHECK_INTERVAL);
    }
  }

  private boolean hasAttemptOnReplacedConnection(String node) {
    return attempts.containsKey(node)
        && !Objects.equals(replacements.get(node), nodes.replacements(node));
  }

  private void fail(String why) {
    result.completeExceptionally(
        mayTakeEffect()
            ? ApiErrors.outcomeUnknown(Code.UNAVAILABLE, why)
            : ApiErrors.unchanged(why));
  }

  private void cleanUp() {
    if (nextCheck != null) {
      nextCheck.cancel(false);
    }
    attempts.values().forEach(attempt -> attempt.cancel(false));
  }
}
