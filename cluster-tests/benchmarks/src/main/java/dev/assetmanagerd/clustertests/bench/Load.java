package dev.assetmanagerd.clustertests.bench;

/** A kind of call that a benchmark repeats. Thread-safe. */
interface Load {
  /**
   * Starts one call and returns at once. Reports its end to {@code done} exactly once.
   *
   * @param slot number of the caller, which has one call in flight at a time
   */
  void issue(int slot, Done done);

  /** Is told how one call ended. */
  interface Done {
    /** The call was answered. */
    void succeeded();

    /** The call failed. */
    void failed(Throwable why);
  }
}
