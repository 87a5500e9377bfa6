package dev.assetmanagerd.storage.scrub;

import dev.assetmanagerd.base.Threads;
import java.time.Duration;
import java.util.concurrent.CancellationException;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs periodic scrubs ("rounds") on a thread of its own. Each begins one interval after the start
 * of the previous one, or when that ends, if it takes longer. The first one waits a little, because
 * a node is busy when it starts. Thread-safe.
 */
public final class ScrubScheduler implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(ScrubScheduler.class);
  private static final Duration LONGEST_FIRST_WAIT = Duration.ofMinutes(10);
  private static final int FIRST_SHARE = 10;

  private final Runnable round;
  private final Duration interval;
  private final ScheduledExecutorService thread = Threads.timer("scrub-cache");

  /**
   * @param interval from the start of a round to the next
   */
  public ScrubScheduler(Runnable round, Duration interval) {
    this.round = round;
    this.interval = interval;
  }

  /**
   * Schedules the first scrub.
   *
   * @param chance a random number from 0 to 1 that scales the initial delay
   */
  public void start(double chance) {
    Duration tenth = interval.dividedBy(FIRST_SHARE);
    schedule((long) (Math.min(tenth.toNanos(), LONGEST_FIRST_WAIT.toNanos()) * chance));
  }

  private void schedule(long delayNanos) {
    try {
      var unused = thread.schedule(this::runRound, delayNanos, TimeUnit.NANOSECONDS);
    } catch (RejectedExecutionException e) {
      log.debug("The node is stopping", e);
    }
  }

  private void runRound() {
    long start = System.nanoTime();
    try {
      round.run();
    } catch (CancellationException e) {
      log.debug("Scrubbing the cache has stopped", e);
    } catch (RuntimeException e) {
      log.warn("Scrubbing the cache failed; it starts again with the next round", e);
    }
    schedule(Math.max(0, interval.toNanos() - (System.nanoTime() - start)));
  }

  /**
   * Stops scheduling scrubs, and waits a limited time for a running one. Close its {@link
   * ScrubRateLimiter} first, so that it ends soon.
   */
  @Override
  public void close() {
    Threads.stop(thread);
  }
}
