package dev.assetmanagerd.access;

import dev.assetmanagerd.revocation.v1.Revocation;
import dev.assetmanagerd.revocation.v1.Revocations;
import io.grpc.ForwardingServerCallListener.SimpleForwardingServerCallListener;
import io.grpc.ServerCall;
import io.grpc.Status;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.Function;
import java.util.stream.Collectors;

/** The certificates that are shut out, and the open calls of all others. Thread-safe. */
public final class RevokedCertificates {

  static final String HOST = "host:";

  static final Status REFUSAL =
      Status.UNAUTHENTICATED.withDescription("the certificate is revoked");

  private volatile Set<String> subjects = Set.of();
  private final Set<OpenCall<?, ?>> open = ConcurrentHashMap.newKeySet();

  /** Replaces the list, and ends the calls of those on it. */
  public void set(Revocations revocations) {
    subjects =
        revocations.getEntriesList().stream()
            .map(Revocation::getSubject)
            .collect(Collectors.toUnmodifiableSet());
    open.forEach(OpenCall::endIfRevoked);
  }

  boolean hasAny(List<String> ofCaller) {
    Set<String> now = subjects;
    return !now.isEmpty() && ofCaller.stream().anyMatch(now::contains);
  }

  /** Starts a call that ends when one of these subjects is revoked. */
  <Q, S> ServerCall.Listener<Q> start(
      List<String> ofCaller,
      ServerCall<Q, S> call,
      Function<ServerCall<Q, S>, ServerCall.Listener<Q>> start) {
    OpenCall<Q, S> watched = new OpenCall<>(call, ofCaller);
    ServerCall.Listener<Q> listener = start.apply(watched);
    open.add(watched);
    watched.endIfRevoked();
    return new SimpleForwardingServerCallListener<>(listener) {
      @Override
      public void onCancel() {
        open.remove(watched);
        super.onCancel();
      }

      @Override
      public void onComplete() {
        open.remove(watched);
        if (watched.wasAborted()) {
          super.onCancel();
        } else {
          super.onComplete();
        }
      }
    };
  }

  private final class OpenCall<Q, S> extends AbortableCall<Q, S> {
    private final List<String> ofCaller;

    OpenCall(ServerCall<Q, S> call, List<String> ofCaller) {
      super(call);
      this.ofCaller = ofCaller;
    }

    void endIfRevoked() {
      if (hasAny(ofCaller)) {
        abort(REFUSAL.asRuntimeException());
      }
    }
  }
}
