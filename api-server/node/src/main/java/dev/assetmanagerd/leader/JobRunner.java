package dev.assetmanagerd.leader;

import com.google.common.collect.Comparators;
import com.google.common.math.IntMath;
import com.google.errorprone.annotations.CanIgnoreReturnValue;
import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.assetmanagerd.base.Threads;
import dev.assetmanagerd.storage.blob.BlobStoreUnavailableException;
import java.io.IOException;
import java.time.Duration;
import java.util.Random;
import java.util.concurrent.CancellationException;
import java.util.concurrent.Executor;
import java.util.concurrent.Future;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs one leader job on a thread of its own, so that a job that hangs delays no other. The end of
 * a term never interrupts the job, because an interrupted write looks like a failing disk.
 * Thread-safe.
 */
public final class JobRunner implements Executor, AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(JobRunner.class);
  private static final Duration STOP_TIMEOUT = Duration.ofSeconds(10);

  /** A daily job does not wait for a day because the store was away for a moment. */
  private static final Duration STORE_RETRY = Duration.ofMinutes(10);

  private enum Result {
    DONE,
    AGAIN,
    STORE_AWAY
  }

  /** One run of a job. Returns whether the job is done for this term. */
  public interface Attempt {
    boolean run(long term) throws IOException;
  }

  /** One period of leadership. Compared by identity, so that late runs can be recognised. */
  private static final class Term {
    final long number;

    Term(long number) {
      this.number = number;
    }
  }

  private final LeaderJobs jobs;
  private final String name;
  private final JobSchedule schedule;
  private final ScheduledExecutorService thread;
  private final Random chance = new Random();
  private volatile Attempt attempt = term -> true;
  private volatile Runnable termEnded = () -> {};
  private volatile boolean interruptAtClose;
  private volatile @Nullable Term current;

  @GuardedBy("this")
  private @Nullable Future<?> next;

  JobRunner(LeaderJobs jobs, String name, JobSchedule schedule) {
    this.jobs = jobs;
    this.name = name;
    this.schedule = schedule;
    this.thread = Threads.timer(name);
  }

  /** For jobs that may wait long, and are safe to interrupt when the node stops. */
  public JobRunner interruptAtClose() {
    interruptAtClose = true;
    return this;
  }

  /** Repeats a job whenever this node leads, starting now if it does. Call it once. */
  public void start(LeaderJob job) {
    termEnded = job::termEnded;
    startUntilDone(
        term -> {
          job.run(term);
          return false;
        });
  }

  /** Like {@link #start}, but each term runs the job only until it is done. */
  public void startUntilDone(Attempt attempt) {
    this.attempt = attempt;
    jobs.add(this);
  }

  /** Adds one run as soon as the thread is free, if this node leads. */
  public void wake() {
    Term term = current;
    if (term != null) {
      execute(() -> runOnce(term));
    }
  }

  /** Runs a task on the job's thread, between two runs. Drops it if the node is stopping. */
  @Override
  public void execute(Runnable task) {
    try {
      thread.execute(task);
    } catch (RejectedExecutionException e) {
      log.debug("the node is stopping; the next leader continues {}", name, e);
    }
  }

  synchronized void beginTerm(long number) {
    Term term = new Term(number);
    current = term;
    runLater(term, schedule.firstDelay(chance.nextDouble()), 0);
  }

  synchronized void endTerm() {
    if (next != null) {
      next.cancel(false);
      next = null;
      current = null;
      execute(termEnded);
    }
  }

  private synchronized void runLater(Term term, Duration delay, int pauses) {
    if (term == current && !thread.isShutdown()) {
      next =
          thread.schedule(() -> runAndRepeat(term, pauses), delay.toNanos(), TimeUnit.NANOSECONDS);
    }
  }

  private void runAndRepeat(Term term, int pauses) {
    long start = System.nanoTime();
    Result result = runOnce(term);
    if (result != Result.DONE) {
      Duration delay = schedule.nextDelay(pauses, Duration.ofNanos(System.nanoTime() - start));
      runLater(
          term,
          result == Result.STORE_AWAY ? Comparators.min(delay, STORE_RETRY) : delay,
          IntMath.saturatedAdd(pauses, 1));
    }
  }

  @CanIgnoreReturnValue
  private Result runOnce(Term term) {
    try {
      return term != current || attempt.run(term.number) ? Result.DONE : Result.AGAIN;
    } catch (IOException | RuntimeException | Error e) {
      if (e instanceof CancellationException || thread.isShutdown()) {
        log.debug("the job {} has stopped", name, e);
      } else {
        log.warn("the job {} failed; the leader will run it again", name, e);
      }
      return e instanceof BlobStoreUnavailableException ? Result.STORE_AWAY : Result.AGAIN;
    }
  }

  /** Starts no more runs, and waits briefly for the current one. */
  @Override
  public void close() {
    synchronized (this) {
      endTerm();
      thread.shutdown();
    }
    if (interruptAtClose) {
      thread.shutdownNow();
      Threads.awaitEnd(thread, STOP_TIMEOUT);
    } else {
      Threads.stop(thread);
    }
  }
}
