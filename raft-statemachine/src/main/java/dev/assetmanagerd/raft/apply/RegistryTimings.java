package dev.assetmanagerd.raft.apply;

/**
 * Receives durations of reads and writes of this node's registry. Called on the working threads,
 * and a single thread applies all writes. So implementations must be fast and thread-safe.
 */
public interface RegistryTimings {
  /**
   * A transaction was committed.
   *
   * @param commands how many it has; 0 if it only moves the log position
   * @param nanos its duration
   */
  void applied(int commands, long nanos);

  /**
   * A query succeeded or failed.
   *
   * @param nanos its duration, including the wait for a connection
   */
  void queried(long nanos);

  /** Ignores all durations. */
  static RegistryTimings none() {
    return new RegistryTimings() {
      @Override
      public void applied(int commands, long nanos) {
        // ignored
      }

      @Override
      public void queried(long nanos) {
        // ignored
      }
    };
  }
}
