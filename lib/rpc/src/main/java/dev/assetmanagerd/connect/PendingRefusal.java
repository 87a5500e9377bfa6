package dev.assetmanagerd.connect;

import io.grpc.Attributes;
import io.grpc.ServerCall;
import io.grpc.Status;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * The refusal of a call whose request is still being read. Its caller gets the refusal even if the
 * request turns out to be malformed or too large. Thread-safe.
 */
public final class PendingRefusal {
  static final Attributes.Key<PendingRefusal> KEY = Attributes.Key.create("pending refusal");

  private volatile @Nullable Status refusal;

  PendingRefusal() {}

  public static void set(ServerCall<?, ?> call, Status refusal) {
    PendingRefusal pending = call.getAttributes().get(KEY);
    if (pending != null) {
      pending.refusal = refusal;
    }
  }

  /** Returns the status with which a failed call ends. */
  static Status orElse(ServerCall<?, ?> call, Status failure) {
    PendingRefusal pending = call.getAttributes().get(KEY);
    return pending == null ? failure : Objects.requireNonNullElse(pending.refusal, failure);
  }
}
