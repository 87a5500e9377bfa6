package dev.assetmanagerd.raft.read;

import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;

/**
 * The clock of a leader's lease, in nanoseconds. Thread-safe.
 *
 * <p>The monotonic clock stands still while a machine is suspended, and a leader would wake up with
 * its lease intact. The wall clock runs on. So this clock follows the monotonic one, and also takes
 * each forward jump of the wall clock. Adjusting the wall clock can only shorten a lease.
 */
public final class LeaderLeaseClock implements LongSupplier {
  /**
   * Smaller differences between the clocks are rounding errors, which the lease's margin covers.
   */
  private static final long JUMP_NANOS_MIN = TimeUnit.MILLISECONDS.toNanos(2);

  /** Caps a wall clock jump so that it cannot overflow in nanoseconds. */
  private static final long JUMP_MILLIS_MAX = TimeUnit.DAYS.toMillis(365);

  private final LongSupplier monotonicNanos;
  private final LongSupplier wallMillis;
  private long lastNanos;
  private long lastMillis;
  private long jumpedNanos;
  private long lastJumpNanos;

  public LeaderLeaseClock(LongSupplier monotonicNanos, LongSupplier wallMillis) {
    this.monotonicNanos = monotonicNanos;
    this.wallMillis = wallMillis;
    lastNanos = monotonicNanos.getAsLong();
    lastMillis = wallMillis.getAsLong();
    lastJumpNanos = lastNanos;
  }

  @Override
  public synchronized long getAsLong() {
    long nanos = monotonicNanos.getAsLong();
    long millis = wallMillis.getAsLong();
    long passed = Math.max(0, Math.min(millis - lastMillis, JUMP_MILLIS_MAX));
    long jump = TimeUnit.MILLISECONDS.toNanos(passed) - (nanos - lastNanos);
    if (jump > JUMP_NANOS_MIN) {
      jumpedNanos += jump;
      lastJumpNanos = nanos + jumpedNanos;
    }
    lastNanos = nanos;
    lastMillis = millis;
    return nanos + jumpedNanos;
  }

  /** Whether the last jump of this clock, or its creation, happened at or after {@code nanos}. */
  synchronized boolean jumpedSince(long nanos) {
    return lastJumpNanos - nanos >= 0;
  }
}
