package dev.assetmanagerd.garbage;

import java.time.Duration;
import java.util.function.LongSupplier;

/**
 * Makes a job skip its next few runs after one that has written to the log. Under steady pauses,
 * their deletions then share entries. For one thread.
 */
final class Batching {
  private static final int INTERVALS = 5;

  private final long pauseNanos;
  private final LongSupplier nanoClock;
  private long dueNanos;

  /**
   * @param interval between two runs of the job
   */
  Batching(Duration interval, LongSupplier nanoClock) {
    this.pauseNanos = interval.toNanos() * INTERVALS;
    this.nanoClock = nanoClock;
    this.dueNanos = nanoClock.getAsLong();
  }

  boolean isDue() {
    return nanoClock.getAsLong() - dueNanos >= 0;
  }

  void ran() {
    dueNanos = nanoClock.getAsLong() + pauseNanos;
  }
}
