package dev.assetmanagerd.clustertests.chaos.agent;

/** Ends a VM whose pauses have failed a check. */
final class BrokenPromise extends RuntimeException {
  private static final long serialVersionUID = 1;

  final String check;

  BrokenPromise(String check, String message) {
    super(message);
    this.check = check;
  }
}
