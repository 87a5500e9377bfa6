package dev.assetmanagerd.guard;

import com.google.protobuf.Message;
import dev.assetmanagerd.access.AbortableCall;
import dev.assetmanagerd.access.Caller;
import dev.assetmanagerd.call.errors.ApiErrors;
import dev.assetmanagerd.call.registry.RegistryAccess;
import dev.assetmanagerd.model.AccessScope;
import io.grpc.Contexts;
import io.grpc.ForwardingServerCallListener.SimpleForwardingServerCallListener;
import io.grpc.Metadata;
import io.grpc.ServerCall;
import io.grpc.ServerCallHandler;
import io.grpc.ServerInterceptor;

/**
 * Keeps the calls of a caller within its scope. {@link ScopedRequests} checks each request, the
 * handler gets a registry that lacks all other assets, and {@link ScopedResponses} checks each
 * response. The registry checks the commands. May block. Thread-safe.
 */
public record ScopeGuard(RegistryAccess registry) implements ServerInterceptor {
  @Override
  public <Q, S> ServerCall.Listener<Q> interceptCall(
      ServerCall<Q, S> call, Metadata headers, ServerCallHandler<Q, S> next) {
    AccessScope scope = Caller.current().scope().orElse(null);
    if (scope == null) {
      return next.startCall(call, headers);
    }
    ScopedCall<Q, S> scoped = new ScopedCall<>(call, new ScopedResponses(registry, scope));
    ScopedRequests requests = new ScopedRequests(registry, scope);
    return new SimpleForwardingServerCallListener<>(
        Contexts.interceptCall(RegistryAccess.limitedTo(scope), scoped, headers, next)) {
      @Override
      @SuppressWarnings("unchecked") // the type of the message stays
      public void onMessage(Q request) {
        Q admitted = request;
        try {
          if (!scoped.wasAborted()) {
            admitted = (Q) requests.admitted((Message) request);
          }
        } catch (RuntimeException e) {
          scoped.abort(ApiErrors.of(e));
          return;
        }
        if (!scoped.wasAborted()) {
          super.onMessage(admitted);
        }
      }

      @Override
      public void onHalfClose() {
        if (!scoped.wasAborted()) {
          super.onHalfClose();
        }
      }

      @Override
      public void onComplete() {
        if (scoped.wasAborted()) {
          super.onCancel();
        } else {
          super.onComplete();
        }
      }
    };
  }

  private static final class ScopedCall<Q, S> extends AbortableCall<Q, S> {
    private final ScopedResponses responses;

    ScopedCall(ServerCall<Q, S> call, ScopedResponses responses) {
      super(call);
      this.responses = responses;
    }

    @Override
    @SuppressWarnings({"unchecked", "UnsynchronizedOverridesSynchronized"}) // the type stays
    public void sendMessage(S response) {
      S shown;
      try {
        shown = (S) responses.shown((Message) response);
      } catch (RuntimeException e) {
        abort(ApiErrors.of(e));
        return;
      }
      super.sendMessage(shown);
    }
  }
}
