package dev.assetmanagerd.storage.scrub;

import dev.assetmanagerd.base.Threads;
import java.time.Duration;
import java.util.concurrent.CancellationException;
import java.util.concurrent.Future;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.function.DoubleSupplier;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs rounds on a thread of its own. Each begins one interval after the start of the previous one,
 * or when that ends, if it takes longer. The first one waits a little, because a node is busy when
 * it starts. Thread-safe.
 */
public final class ScrubRounds implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(ScrubRounds.class);
  private static final Duration LONGEST_FIRST_WAIT = Duration.ofMinutes(10);
  private static final int FIRST_SHARE = 10;

  private final String what;
  private final LongConsumer round;
  private final Duration interval;
  private final DoubleSupplier chance;
  private final ScheduledExecutorService thread;
  private @Nullable Future<?> next;
  private long run;

  /**
   * @param what is scrubbed, for the log
   * @param round runs one round. It gets the term that was passed to {@link #start}, and must end
   *     by itself when that term is over
   * @param interval from the start of a round to the next
   * @param chance random numbers from 0 to 1
   */
  public ScrubRounds(String what, LongConsumer round, Duration interval, DoubleSupplier chance) {
    this.what = what;
    this.round = round;
    this.interval = interval;
    this.chance = chance;
    this.thread = Threads.timer("scrub-" + what);
  }

  /**
   * Starts rounds. Rounds that were started earlier end.
   *
   * @param term passed to each round
   */
  public synchronized void start(long term) {
    stop();
    Duration tenth = interval.dividedBy(FIRST_SHARE);
    Duration longest = tenth.compareTo(LONGEST_FIRST_WAIT) < 0 ? tenth : LONGEST_FIRST_WAIT;
    schedule(run, term, (long) (longest.toNanos() * chance.getAsDouble()));
  }

  /** Starts no more rounds. The current one must end by itself. */
  public synchronized void stop() {
    run++;
    if (next != null) {
      next.cancel(false); // an interrupt looks like a failing disk
      next = null;
    }
  }

  private synchronized void schedule(long ofRun, long term, long delayNanos) {
    if (ofRun != run) {
      return;
    }
    try {
      next = thread.schedule(() -> runRound(ofRun, term), delayNanos, TimeUnit.NANOSECONDS);
    } catch (RejectedExecutionException e) {
      log.debug("The node is stopping", e);
    }
  }

  private void runRound(long ofRun, long term) {
    long start = System.nanoTime();
    try {
      round.accept(term);
    } catch (CancellationException e) {
      log.debug("Scrubbing the {} has stopped", what, e);
    } catch (RuntimeException e) {
      log.warn("Scrubbing the {} failed; it starts again with the next round", what, e);
    }
    schedule(ofRun, term, Math.max(0, interval.toNanos() - (System.nanoTime() - start)));
  }

  /**
   * Waits a while for the current round. Close its {@link ScrubRate} first, so that it ends soon.
   */
  @Override
  public void close() {
    stop();
    Threads.stop(thread);
  }
}
