package dev.assetmanagerd.client;

import com.google.common.base.Ascii;
import com.google.common.base.Enums;
import io.grpc.Metadata;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;

/**
 * Why a call failed, for callers that act on more than its code. It travels as a trailer, which
 * agents of all versions pass on.
 */
public enum ErrorReason {
  /** Another call completes the same upload. */
  COMPLETION_RUNNING,
  /** The node cannot read a packed chunk. */
  PACKING_REFUSED,
  /** The node cannot read the asset that a chunk takes bytes from. */
  BASE_UNREADABLE,
  /** The uploaded bytes have another digest than the client has announced. */
  CHECKSUM_MISMATCH,
  /** The node receives as many uploads as it may. */
  TOO_MANY_STREAMS,
  /** Within a command: its file was written during the upload. */
  FILE_CHANGED,
  /** Within a pull: the fault is with the server or what it sent, so another may do better. */
  SOURCE_FAILED,
  /** No reason, or one that only a newer program knows. */
  OTHER;

  private static final Metadata.Key<String> TRAILER =
      Metadata.Key.of("assetmanager-reason", Metadata.ASCII_STRING_MARSHALLER);

  /** Returns a copy of the error that has this reason. */
  public StatusRuntimeException addTo(StatusRuntimeException error) {
    Metadata trailers = new Metadata();
    if (error.getTrailers() != null) {
      trailers.merge(error.getTrailers());
    }
    trailers.put(TRAILER, Ascii.toLowerCase(name()));
    return error.getStatus().asRuntimeException(trailers);
  }

  public static ErrorReason of(StatusRuntimeException error) {
    String name = error.getTrailers() == null ? null : error.getTrailers().get(TRAILER);
    return name == null
        ? ofOlderNode(error.getStatus())
        : Enums.getIfPresent(ErrorReason.class, Ascii.toUpperCase(name)).or(OTHER);
  }

  /** Older nodes send only these words. Older commands match them, so nodes must keep them. */
  private static ErrorReason ofOlderNode(Status status) {
    String words = String.valueOf(status.getDescription());
    boolean invalid = status.getCode() == Status.Code.INVALID_ARGUMENT;
    if (words.startsWith("upload_id: another call completes")) {
      return COMPLETION_RUNNING;
    }
    if (words.startsWith("packed.base_id: ")) {
      return BASE_UNREADABLE;
    }
    if (invalid && (words.startsWith("data: ") || words.startsWith("packed: "))) {
      return PACKING_REFUSED;
    }
    return invalid && words.contains(", but the bytes of the ") ? CHECKSUM_MISMATCH : OTHER;
  }
}
