package dev.assetmanagerd.build;

import io.grpc.Status;

/** A failed call to builderd. */
final class BuilderdException extends RuntimeException {
  private static final long serialVersionUID = 1L;

  /** Whether builderd accepted the requested build. */
  enum Meaning {
    /** builderd did not accept the build, but may accept it later. */
    NOT_TAKEN,
    /** builderd did not accept the build, and would not accept it later either. */
    REFUSED,
    /** builderd may have accepted the build. */
    UNKNOWN
  }

  private final Status.Code code;
  private final Meaning meaning;

  BuilderdException(Status.Code code, Meaning meaning, String message) {
    super(message);
    this.code = code;
    this.meaning = meaning;
  }

  Status.Code code() {
    return code;
  }

  /** Whether builderd has read the request. Other errors may come from a proxy. */
  boolean isAboutTheRequest() {
    return switch (code) {
      case INVALID_ARGUMENT, ALREADY_EXISTS, FAILED_PRECONDITION, OUT_OF_RANGE -> true;
      default -> false;
    };
  }

  Meaning meaning() {
    return meaning;
  }
}
