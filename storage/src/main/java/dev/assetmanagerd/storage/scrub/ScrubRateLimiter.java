package dev.assetmanagerd.storage.scrub;

import java.util.concurrent.CancellationException;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.function.LongConsumer;
import java.util.function.LongSupplier;

/**
 * Limits a node's combined read rate for scrubbing the cache and the store. Readers sleep after
 * each read, and idle time earns no credit for later bursts. Thread-safe.
 *
 * <p>Closing it ends all current and later waits with a {@link CancellationException}.
 */
public final class ScrubRateLimiter implements LongConsumer, AutoCloseable {
  private static final double NANOS_PER_SECOND = 1e9;

  /** Waits for a time, or until the limiter is closed. */
  interface Waiter {
    /** Waits up to {@code nanos}. Returns true as soon as the limiter is closed. */
    boolean awaitClosed(long nanos) throws InterruptedException;
  }

  private final long bytesPerSecond;
  private final LongSupplier nanoClock;
  private final Waiter waiter;
  private final CountDownLatch closed;

  /** The earliest time at which the next read may start. */
  private long freeAtNanos;

  ScrubRateLimiter(
      long bytesPerSecond, LongSupplier nanoClock, CountDownLatch closed, Waiter waiter) {
    if (bytesPerSecond < 1) {
      throw new IllegalArgumentException(bytesPerSecond + " bytes per second");
    }
    this.bytesPerSecond = bytesPerSecond;
    this.nanoClock = nanoClock;
    this.waiter = waiter;
    this.closed = closed;
    this.freeAtNanos = nanoClock.getAsLong();
  }

  /**
   * Creates a limiter that uses the system's clock.
   *
   * @param bytesPerSecond 1 or more
   */
  public static ScrubRateLimiter of(long bytesPerSecond) {
    CountDownLatch closed = new CountDownLatch(1);
    return new ScrubRateLimiter(
        bytesPerSecond,
        System::nanoTime,
        closed,
        nanos -> closed.await(nanos, TimeUnit.NANOSECONDS));
  }

  /**
   * Sleeps long enough to keep a read of {@code bytes} within the rate limit.
   *
   * @throws CancellationException if the limiter is closed, or the thread is interrupted
   */
  @Override
  public void accept(long bytes) {
    long until = take(bytes);
    boolean stopped = closed.getCount() == 0;
    try {
      for (long left = until - nanoClock.getAsLong();
          left > 0 && !stopped;
          left = until - nanoClock.getAsLong()) {
        stopped = waiter.awaitClosed(left);
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      stopped = true;
    }
    if (stopped) {
      throw new CancellationException("scrubbing has stopped");
    }
  }

  private synchronized long take(long bytes) {
    long now = nanoClock.getAsLong();
    long start = freeAtNanos - now > 0 ? freeAtNanos : now;
    freeAtNanos = start + (long) (bytes * (NANOS_PER_SECOND / bytesPerSecond));
    return freeAtNanos;
  }

  @Override
  public void close() {
    closed.countDown();
  }
}
