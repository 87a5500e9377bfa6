package dev.assetmanagerd.client;

import com.google.rpc.RetryInfo;
import io.grpc.Metadata;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.grpc.protobuf.StatusProto;

/** A call that failed on every node that was asked. */
public final class CallFailedException extends RuntimeException {
  /** The message of a call that was sent in plain text to a port with TLS. */
  public static final String NEEDS_TLS = "this port speaks TLS";

  private static final long serialVersionUID = 1L;
  private static final Metadata.Key<String> OUTCOME =
      Metadata.Key.of("assetmanager-outcome", Metadata.ASCII_STRING_MARSHALLER);

  private final Status.Code code;
  private final boolean outcomeUnknown;
  private final ErrorReason reason;

  CallFailedException(Status.Code code, boolean outcomeUnknown, String message) {
    this(code, ErrorReason.OTHER, outcomeUnknown, message);
  }

  public CallFailedException(
      Status.Code code, ErrorReason reason, boolean outcomeUnknown, String message) {
    super(message);
    this.reason = reason;
    this.code = code;
    this.outcomeUnknown = outcomeUnknown;
  }

  /** A failure that changed nothing. */
  public CallFailedException(Status.Code code, String message) {
    this(code, false, message);
  }

  /**
   * @param changes whether the call changes something: then a node that became unavailable or ran
   *     out of time may have made the change, unless it says otherwise
   */
  static CallFailedException of(StatusRuntimeException failure, boolean changes) {
    Status status = failure.getStatus();
    String description = status.getDescription();
    if (description != null && description.contains(NEEDS_TLS)) {
      description = NEEDS_TLS;
    }
    // RetryInfo means that the node is still working and the time is up, so do not fail over.
    boolean late =
        status.getCode() == Status.Code.UNAVAILABLE
            && StatusProto.fromStatusAndTrailers(status, failure.getTrailers())
                .getDetailsList()
                .stream()
                .anyMatch(detail -> detail.is(RetryInfo.class));
    return new CallFailedException(
        late ? Status.Code.DEADLINE_EXCEEDED : status.getCode(),
        ErrorReason.of(failure),
        changes && mayHaveBeenDone(failure),
        description == null ? "the node gave no reason" : description);
  }

  /** Interrupts the current thread again, and returns the exception to throw. */
  public static CallFailedException interrupted(boolean outcomeUnknown) {
    Thread.currentThread().interrupt();
    return new CallFailedException(Status.Code.CANCELLED, outcomeUnknown, "interrupted");
  }

  private static boolean mayHaveBeenDone(StatusRuntimeException failure) {
    Metadata trailers = failure.getTrailers();
    String outcome = trailers == null ? null : trailers.get(OUTCOME);
    return switch (failure.getStatus().getCode()) {
      case UNAVAILABLE, DEADLINE_EXCEEDED, CANCELLED -> !"unchanged".equals(outcome);
      default -> "unknown".equals(outcome);
    };
  }

  /**
   * Whether to ask another node.
   *
   * @param repeatable whether the call may be made again even if it was done
   */
  boolean allowsFailover(boolean repeatable) {
    return code == Status.Code.UNAVAILABLE && (repeatable || !outcomeUnknown);
  }

  public Status.Code code() {
    return code;
  }

  public ErrorReason reason() {
    return reason;
  }

  public boolean outcomeUnknown() {
    return outcomeUnknown;
  }
}
