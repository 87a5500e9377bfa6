package dev.assetmanagerd.access;

/** The caller cannot be identified. The message gives the reason, without secrets. */
final class UnknownCallerException extends Exception {
  private static final long serialVersionUID = 1L;

  UnknownCallerException(String message) {
    super(message);
  }
}
