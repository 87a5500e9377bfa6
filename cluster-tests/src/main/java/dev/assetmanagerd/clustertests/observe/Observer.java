package dev.assetmanagerd.clustertests.observe;

import dev.assetmanagerd.clustertests.client.CallFailedException;
import java.time.Duration;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;

/** Looks at a cluster again and again on its own thread, until it is stopped. Thread-safe. */
public abstract class Observer implements AutoCloseable {
  private static final Duration STOP_MAX = Duration.ofSeconds(60);

  /**
   * Each pause is at least this many times as long as the last look, because the observed cluster
   * needs the CPU.
   */
  private static final int PAUSE_TIMES = 4;

  private final Findings findings;
  private final Duration pause;
  private final CountDownLatch stop = new CountDownLatch(1);
  private final Thread thread;

  /**
   * Creates an observer without starting it.
   *
   * @param pause minimum pause between two looks; longer after slow looks
   */
  Observer(String name, Duration pause) {
    this.findings = new Findings(name);
    this.pause = pause;
    this.thread = new Thread(this::run, "observer-" + name);
    thread.setDaemon(true);
  }

  /**
   * Looks once. A failed call only means that this look is missing. Any other exception is a bug.
   */
  abstract void look(Findings findings) throws Exception;

  long pauseTimes() {
    return PAUSE_TIMES;
  }

  /** Starts looking. */
  public final void start() {
    thread.start();
  }

  /** Returns the findings so far. */
  public final Findings findings() {
    return findings;
  }

  /** Stops after the current look and returns the findings. */
  public final Findings stop() {
    stop.countDown();
    try {
      thread.join(STOP_MAX.toMillis());
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new IllegalStateException(e);
    }
    if (thread.isAlive()) {
      findings.violated("a look did not end within " + STOP_MAX);
    }
    return findings;
  }

  @Override
  public final void close() {
    stop.countDown();
    thread.interrupt();
  }

  private void run() {
    try {
      long took;
      do {
        long begin = System.nanoTime();
        lookOnce();
        took = System.nanoTime() - begin;
      } while (!stop.await(Math.max(pause.toNanos(), pauseTimes() * took), TimeUnit.NANOSECONDS));
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private void lookOnce() {
    try {
      look(findings);
      findings.count("looks", 1);
    } catch (CallFailedException e) {
      findings.count(e.isRetryable() ? "missed looks" : "failed looks", 1);
      if (!e.isRetryable()) {
        findings.violated("a look failed: " + e.getMessage());
      }
    } catch (Exception e) {
      findings.violated("the observer itself failed: " + e);
    }
  }
}
