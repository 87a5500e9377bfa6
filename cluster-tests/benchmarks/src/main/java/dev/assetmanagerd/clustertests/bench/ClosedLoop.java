package dev.assetmanagerd.clustertests.bench;

import java.time.Duration;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import org.HdrHistogram.Histogram;
import org.HdrHistogram.Recorder;

/**
 * Keeps a fixed number of calls in flight. Each caller starts its next call when the last one ends,
 * on the thread that reports the end. No thread waits, so the load takes little CPU from the nodes
 * that it measures.
 */
final class ClosedLoop {
  private static final int DIGITS = 3;
  private static final long LONGEST_NANOS = TimeUnit.MINUTES.toNanos(2);
  private static final Duration DRAIN_MAX = Duration.ofSeconds(60);

  private final Load load;
  private final int inFlight;
  private final Recorder recorder = new Recorder(LONGEST_NANOS, DIGITS);
  private final AtomicLong failures = new AtomicLong();
  private final CountDownLatch drained;
  private volatile boolean stopping;

  private ClosedLoop(Load load, int inFlight) {
    this.load = load;
    this.inFlight = inFlight;
    this.drained = new CountDownLatch(inFlight);
  }

  /**
   * Runs a load and measures it.
   *
   * @param settle time at the start that is not measured
   * @param measured measured time after that
   */
  static Measurement run(Load load, int inFlight, Duration settle, Duration measured) {
    return new ClosedLoop(load, inFlight).run(settle, measured);
  }

  private Measurement run(Duration settle, Duration measured) {
    return run(settle, () -> pause(measured));
  }

  private Measurement run(Duration settle, Runnable wait) {
    for (int slot = 0; slot < inFlight; slot++) {
      issue(slot);
    }
    pause(settle);
    var _ = recorder.getIntervalHistogram();
    failures.set(0);
    long begin = System.nanoTime();
    wait.run();
    Histogram histogram = recorder.getIntervalHistogram();
    long nanos = System.nanoTime() - begin;
    long failed = failures.get();
    stopping = true;
    drain();
    return new Measurement(histogram, nanos, failed);
  }

  private void issue(int slot) {
    long begin = System.nanoTime();
    load.issue(
        slot,
        new Load.Done() {
          @Override
          public void succeeded() {
            recorder.recordValue(Math.min(LONGEST_NANOS, System.nanoTime() - begin));
            next(slot);
          }

          @Override
          public void failed(Throwable why) {
            if (failures.getAndIncrement() == 0) {
              System.err.println("a call failed: " + why);
            }
            next(slot);
          }
        });
  }

  private void next(int slot) {
    if (stopping) {
      drained.countDown();
    } else {
      issue(slot);
    }
  }

  private void pause(Duration time) {
    try {
      // The latch cannot reach zero before stopping is set, so this only waits.
      if (drained.await(time.toNanos(), TimeUnit.NANOSECONDS)) {
        throw new IllegalStateException("the load ended by itself");
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new IllegalStateException(e);
    }
  }

  private void drain() {
    try {
      if (!drained.await(DRAIN_MAX.toNanos(), TimeUnit.NANOSECONDS)) {
        throw new IllegalStateException(drained.getCount() + " calls did not end");
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new IllegalStateException(e);
    }
  }
}
