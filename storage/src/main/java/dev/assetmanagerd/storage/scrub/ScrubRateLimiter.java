package dev.assetmanagerd.storage.scrub;

import dev.assetmanagerd.base.Await;
import java.time.Duration;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CountDownLatch;
import java.util.function.BiConsumer;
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

  private final long bytesPerSecond;
  private final LongSupplier nanoClock;
  private final BiConsumer<CountDownLatch, Duration> pause;
  private final CountDownLatch closed = new CountDownLatch(1);

  /** The earliest time at which the next read may start. */
  private long freeAtNanos;

  ScrubRateLimiter(
      long bytesPerSecond, LongSupplier nanoClock, BiConsumer<CountDownLatch, Duration> pause) {
    if (bytesPerSecond < 1) {
      throw new IllegalArgumentException(bytesPerSecond + " bytes per second");
    }
    this.bytesPerSecond = bytesPerSecond;
    this.nanoClock = nanoClock;
    this.pause = pause;
    this.freeAtNanos = nanoClock.getAsLong();
  }

  public static ScrubRateLimiter of(long bytesPerSecond) {
    return new ScrubRateLimiter(bytesPerSecond, System::nanoTime, Await::opens);
  }

  /**
   * Sleeps long enough to keep a read of {@code bytes} within the rate limit.
   *
   * @throws CancellationException if the limiter is closed, or the thread is interrupted
   */
  @Override
  public void accept(long bytes) {
    if (closed.getCount() > 0) {
      pause.accept(closed, Duration.ofNanos(take(bytes) - nanoClock.getAsLong()));
    }
    if (closed.getCount() == 0 || Thread.currentThread().isInterrupted()) {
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
