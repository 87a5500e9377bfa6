package dev.assetmanagerd.client;

import io.grpc.Status;
import java.util.Optional;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/**
 * Translates the errors of older nodes, which send only words. Older commands and agents match the
 * same words, so nodes must keep them.
 */
public final class OlderNodeErrors {
  private static final Pattern QUOTED = Pattern.compile("\"([^\"]+)\"");

  private OlderNodeErrors() {}

  static Optional<String> subject(Status status) {
    Matcher quoted = QUOTED.matcher(String.valueOf(status.getDescription()));
    return quoted.find() ? Optional.of(quoted.group(1)) : Optional.empty();
  }

  static ErrorReason reason(Status status) {
    String words = String.valueOf(status.getDescription());
    boolean invalid = status.getCode() == Status.Code.INVALID_ARGUMENT;
    if (words.startsWith("upload_id: another call completes")) {
      return ErrorReason.COMPLETION_RUNNING;
    }
    if (status.getCode() == Status.Code.RESOURCE_EXHAUSTED && words.contains("the quota of ")) {
      return ErrorReason.QUOTA_EXCEEDED;
    }
    if (words.startsWith("vm: this host has lost the VM ")) {
      return ErrorReason.CLAIM_REJECTED;
    }
    if (words.startsWith("this node belongs to the cluster ")) {
      return ErrorReason.OTHER_CLUSTER;
    }
    // All versions send this as a page, and gRPC passes on only its text.
    if (status.getCode() == Status.Code.INTERNAL && words.contains(CallFailedException.NEEDS_TLS)) {
      return ErrorReason.NEEDS_TLS;
    }
    if (words.startsWith("packed.base_id: ")) {
      return ErrorReason.BASE_UNREADABLE;
    }
    if (invalid && (words.startsWith("data: ") || words.startsWith("packed: "))) {
      return ErrorReason.PACKING_REFUSED;
    }
    return invalid && words.contains(", but the bytes of the ")
        ? ErrorReason.CHECKSUM_MISMATCH
        : ErrorReason.OTHER;
  }

  /** Whether a node could not finish a direct upload, because the store has no object for it. */
  public static boolean foundNoUploadedBytes(CallFailedException e) {
    return e.code() == Status.Code.FAILED_PRECONDITION
        && String.valueOf(e.getMessage()).contains("has no bytes of the upload");
  }
}
