package dev.assetmanagerd.call.registry;

import com.google.common.collect.ImmutableSet;
import com.google.rpc.Code;
import dev.assetmanagerd.access.MethodAccessRule;
import dev.assetmanagerd.api.v1.PrepareAssetsRequest;
import dev.assetmanagerd.call.CallScope;
import dev.assetmanagerd.call.Deadlines;
import dev.assetmanagerd.call.errors.ApiErrors;
import dev.assetmanagerd.client.CallFailure;
import dev.assetmanagerd.client.ErrorReason;
import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.log.v1.IdempotencyKey;
import dev.assetmanagerd.log.v1.Outcome;
import dev.assetmanagerd.log.v1.RecordRefusal;
import dev.assetmanagerd.log.v1.Rejection;
import dev.assetmanagerd.registry.table.apply.RefusedKeys;
import dev.assetmanagerd.vm.v1.ReleaseVmRequest;
import io.grpc.Context;
import io.grpc.ForwardingServerCall.SimpleForwardingServerCall;
import io.grpc.ForwardingServerCallListener;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.ServerCall;
import io.grpc.ServerCallHandler;
import io.grpc.ServerInterceptor;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;

/**
 * Gives all attempts of a keyed write one answer. The registry replays a success. This class
 * records a refusal in the log before the caller hears it, so that no delayed attempt takes effect
 * afterwards; see {@link RefusedKeys}. A success costs nothing extra. Thread-safe.
 */
public final class FinalAnswers implements ServerInterceptor {
  /** These propose no keyed command, so the log could not rule out their delayed attempts. */
  public static final ImmutableSet<String> IGNORING_KEYS =
      ImmutableSet.of(
          "CheckSnapshot",
          "CheckStore",
          "KeepSession",
          "PrefetchAsset",
          "QueryAssets",
          "RecoverVms",
          "SignSnapshot",
          "SweepOrphans",
          "SyncVm",
          "WriteUpload");

  private static final Duration RECORD_TIMEOUT = Duration.ofSeconds(5);

  private final RegistryAccess registry;

  public FinalAnswers(RegistryAccess registry) {
    this.registry = registry;
  }

  @Override
  public <Q, S> ServerCall.Listener<Q> interceptCall(
      ServerCall<Q, S> call, Metadata headers, ServerCallHandler<Q, S> next) {
    CallScope scope = CallScope.current();
    MethodDescriptor<Q, S> method = call.getMethodDescriptor();
    try {
      if (scope.idempotencyKey().isEmpty() || !covers(method)) {
        return next.startCall(call, headers);
      }
      scope.stampWith(key -> scope.givenStamp().orElseGet(() -> nextStamp(key)));
      if (!method.getType().clientSendsOneMessage() && scope.givenStamp().isPresent()) {
        refuseIfOutdated(scope);
      }
    } catch (RuntimeException e) {
      CallFailure failure = CallFailure.of(ApiErrors.of(e));
      call.close(failure.status(), failure.trailers());
      return new ServerCall.Listener<>() {};
    }
    return new Attempt<>(call, headers, next, scope).start();
  }

  private static boolean covers(MethodDescriptor<?, ?> method) {
    return MethodAccessRule.of(method).changes()
        && !IGNORING_KEYS.contains(method.getBareMethodName());
  }

  private long nextStamp(String key) {
    return registry.readLocal(view -> view.nextStamp(key)).orElseThrow();
  }

  /** Saves the caller from uploading everything before it learns that it needs a new stamp. */
  private void refuseIfOutdated(CallScope scope) {
    IdempotencyKey key = scope.stampedKey();
    long next = nextStamp(key.getKey());
    if (key.getStamp() < next
        && registry.readLocal(view -> view.outcomeOfKey(key.getKey())).isEmpty()) {
      throw outdated(scope, next);
    }
  }

  private static StatusRuntimeException outdated(CallScope scope, long next) {
    // Without a stamp of the caller's, this node may just have been behind when it chose one.
    return scope.givenStamp().isEmpty()
        ? ErrorReason.STAMP_OUTDATED.addTo(
            ApiErrors.unchanged("another attempt with this idempotency key has just been refused"))
        : stamped(CallFailure.of(ErrorReason.STAMP_OUTDATED.error(RefusedKeys.OUTDATED)), next);
  }

  private static StatusRuntimeException stamped(CallFailure refusal, long next) {
    Metadata trailers = new Metadata();
    trailers.merge(refusal.trailers());
    trailers.put(CallFailure.STAMP, Long.toString(next));
    return refusal.status().asRuntimeException(trailers);
  }

  private final class Attempt<Q, S> extends SimpleForwardingServerCall<Q, S> {
    private final Context context = Context.current();
    private final Metadata headers;
    private final ServerCallHandler<Q, S> handler;
    private final CallScope scope;
    private volatile ServerCall.Listener<Q> listener = new ServerCall.Listener<>() {};

    /** Null for a stream, whose messages are not kept. */
    private volatile @Nullable Q request;

    Attempt(
        ServerCall<Q, S> call, Metadata headers, ServerCallHandler<Q, S> handler, CallScope scope) {
      super(call);
      this.headers = headers;
      this.handler = handler;
      this.scope = scope;
    }

    ServerCall.Listener<Q> start() {
      listener = handler.startCall(this, headers);
      return new ForwardingServerCallListener<>() {
        @Override
        protected ServerCall.Listener<Q> delegate() {
          return listener;
        }

        @Override
        public void onMessage(Q message) {
          if (getMethodDescriptor().getType() == MethodDescriptor.MethodType.UNARY) {
            request = message;
          }
          super.onMessage(message);
        }
      };
    }

    @Override
    public void close(Status status, Metadata trailers) {
      CallFailure end = new CallFailure(status, trailers);
      if (status.isOk() || !isRefusal(end)) {
        super.close(status, trailers);
        return;
      }
      var _ =
          CompletableFuture.completedFuture(scope)
              .thenApply(CallScope::stampedKey)
              .thenCompose(key -> record(key).thenAccept(outcome -> answer(end, key, outcome)))
              .exceptionally(failure -> {
                fail(notRecorded(failure));
                return null;
              });
    }

    /** Whether the error tells the caller that nothing was done, and the log can make that true. */
    private boolean isRefusal(CallFailure end) {
      boolean keyed =
          switch (request) {
            case PrepareAssetsRequest _ -> scope.wantsLeases();
            case ReleaseVmRequest release -> release.getForce(); // an agent makes a plain release
            case null, default -> true;
          };
      return keyed
          && !isCancelled()
          && !scope.wasCarriedOut()
          && !end.isNodeFailure()
          && !end.isOverload()
          && !end.outcomeUnknown();
    }

    private CompletableFuture<Outcome> record(IdempotencyKey key) {
      return registry.proposeRawAndApply(
          Command.newBuilder()
              .setIdempotency(key)
              .setRecordRefusal(
                  RecordRefusal.newBuilder().setKey(key.getKey()).setStamp(key.getStamp())),
          Deadlines.after(RECORD_TIMEOUT));
    }

    private void answer(CallFailure refusal, IdempotencyKey key, Outcome outcome) {
      if (outcome.getReplayed()) {
        replay();
      } else if (outcome.getRejection().getRule() == Rejection.Rule.RULE_STAMP_OUTDATED) {
        fail(outdated(scope, nextStamp(key.getKey())));
      } else if (outcome.hasRefusalRecorded() && scope.givenStamp().isPresent()) {
        // Only a sender that stamps its attempts can rely on the refusal.
        fail(stamped(refusal, outcome.getRefusalRecorded().getNextStamp()));
      } else {
        delegate().close(refusal.status(), refusal.trailers());
      }
    }

    /** An overlapping attempt has succeeded, and may itself have been the obstacle. */
    private void replay() {
      Q again = request;
      if (again == null) {
        fail(
            ApiErrors.outcomeUnknown(
                Code.UNAVAILABLE, "another attempt with this idempotency key came first"));
        return;
      }
      context.run(() -> {
        listener = handler.startCall(delegate(), headers);
        listener.onMessage(again);
        listener.onHalfClose();
      });
    }

    private static StatusRuntimeException notRecorded(Throwable failure) {
      StatusRuntimeException error = ApiErrors.of(failure);
      return CallFailure.of(error).isOverload()
          ? error
          : ApiErrors.unchanged("the cluster cannot record its answer to this call right now");
    }

    private void fail(StatusRuntimeException error) {
      delegate().close(error.getStatus(), CallFailure.of(error).trailers());
    }
  }
}
