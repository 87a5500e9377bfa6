package dev.assetmanagerd.client;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.common.base.Ascii;
import com.google.common.base.Enums;
import io.grpc.Metadata;
import io.grpc.StatusRuntimeException;
import java.util.Objects;
import java.util.Optional;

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
  /** A quota has no room. */
  QUOTA_EXCEEDED,
  /** The node belongs to another cluster than the agent. */
  OTHER_CLUSTER,

  /** The host that saves a VM is not its owner. */
  CLAIM_REJECTED,
  /** Within a command: the connection or its handshake has failed. */
  NOT_CONNECTED,
  /** Within a command: it has sent plain text to a port with TLS. */
  NEEDS_TLS,
  /** Within a command: its file was written during the upload. */
  FILE_CHANGED,
  /** Within a pull: the fault is with the server or what it sent, so another may do better. */
  SOURCE_FAILED,
  /** No reason, or one that only a newer program knows. */
  OTHER;

  private static final Metadata.Key<String> TRAILER =
      Metadata.Key.of("assetmanager-reason", Metadata.ASCII_STRING_MARSHALLER);
  private static final Metadata.Key<byte[]> SUBJECT =
      Metadata.Key.of("assetmanager-subject-bin", Metadata.BINARY_BYTE_MARSHALLER);

  /** A longer text is no id, and might not fit into the trailers. */
  private static final int MAX_SUBJECT_CHARS = 512;

  /** Returns a copy of the error that has this reason. */
  public StatusRuntimeException addTo(StatusRuntimeException error) {
    Metadata trailers = new Metadata();
    if (error.getTrailers() != null) {
      trailers.merge(error.getTrailers());
    }
    trailers.put(TRAILER, Ascii.toLowerCase(name()));
    return error.getStatus().asRuntimeException(trailers);
  }

  /** Returns a copy of the error that has this reason, and the id that the error is about. */
  public StatusRuntimeException addTo(StatusRuntimeException error, String subject) {
    StatusRuntimeException copy = addTo(error);
    if (subject.length() <= MAX_SUBJECT_CHARS) {
      Objects.requireNonNull(copy.getTrailers()).put(SUBJECT, subject.getBytes(UTF_8));
    }
    return copy;
  }

  /** Returns the id that the error is about, if the node has named one. */
  public static Optional<String> subjectOf(StatusRuntimeException error) {
    byte[] subject = error.getTrailers() == null ? null : error.getTrailers().get(SUBJECT);
    return subject == null
        ? OlderNodeErrors.subject(error.getStatus())
        : Optional.of(new String(subject, UTF_8));
  }

  public static ErrorReason of(StatusRuntimeException error) {
    String name = error.getTrailers() == null ? null : error.getTrailers().get(TRAILER);
    return name == null
        ? OlderNodeErrors.reason(error.getStatus())
        : Enums.getIfPresent(ErrorReason.class, Ascii.toUpperCase(name)).or(OTHER);
  }
}
