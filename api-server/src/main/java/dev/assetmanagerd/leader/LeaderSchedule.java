package dev.assetmanagerd.leader;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.assetmanagerd.call.ApiErrors;
import dev.assetmanagerd.raft.LeadershipListener;
import java.time.Duration;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.ScheduledFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.DoubleSupplier;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs a task regularly while this node leads. Thread-safe.
 *
 * <p>Nobody records when the last leader ran the task. So a new leader first runs it after a random
 * time, between a sixtieth and a tenth of the interval. This is soon enough even if leadership
 * moves often, but not right after a failover, when all clients reconnect. The task is at most a
 * tenth of an interval late, and runs once more than necessary for each new leader.
 */
public final class LeaderSchedule implements LeadershipListener, AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(LeaderSchedule.class);
  private static final double EARLIEST = 1.0 / 60;
  private static final double LATEST = 1.0 / 10;

  private final String what;
  private final LongConsumer task;
  private final ScheduledExecutorService scheduler;
  private final Duration interval;
  private final DoubleSupplier chance;

  @GuardedBy("this")
  private @Nullable ScheduledFuture<?> timer;

  /**
   * @param what name of the task for the log
   * @param task receives the term; blocks, and stops by itself when the term ends
   * @param scheduler a thread that may be blocked
   * @param interval pause between the end of one run and the start of the next
   * @param chance random numbers from 0 to 1
   */
  public LeaderSchedule(
      String what,
      LongConsumer task,
      ScheduledExecutorService scheduler,
      Duration interval,
      DoubleSupplier chance) {
    this.what = what;
    this.task = task;
    this.scheduler = scheduler;
    this.interval = interval;
    this.chance = chance;
  }

  @Override
  public synchronized void onLeaderReady(long term) {
    onLeadershipLost();
    long first =
        (long) (interval.toNanos() * (EARLIEST + chance.getAsDouble() * (LATEST - EARLIEST)));
    try {
      timer =
          scheduler.scheduleWithFixedDelay(
              () -> run(term), first, interval.toNanos(), TimeUnit.NANOSECONDS);
    } catch (RejectedExecutionException e) {
      log.debug("the node is stopping", e);
    }
  }

  @Override
  public synchronized void onLeadershipLost() {
    if (timer != null) {
      timer.cancel(false); // a running task stops itself; an interrupt would look like a disk error
      timer = null;
    }
  }

  /** Catches exceptions, because the scheduler drops a task that throws. */
  private void run(long term) {
    try {
      task.accept(term);
    } catch (RuntimeException e) {
      log.warn("{} failed; trying again in {}", what, interval, ApiErrors.of(e));
    }
  }

  @Override
  public void close() {
    onLeadershipLost();
  }
}
