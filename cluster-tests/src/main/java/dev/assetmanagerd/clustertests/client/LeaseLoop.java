package dev.assetmanagerd.clustertests.client;

import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * One client that acquires and releases leases again and again, and keeps some of them. Runs on one
 * thread.
 */
final class LeaseLoop {

  private static final int KEEP_EVERY = 16;
  private static final Duration PERSIST_MAX = Duration.ofSeconds(45);
  private static final long PAUSE_MS = 25;

  private final String name;
  private final List<LeaseClient> clients;
  private final CountDownLatch stop;
  private final AckClock acks;
  private final LeaseLedger ledger;
  private final boolean persistent;
  private int current;

  /**
   * @param persistent whether to repeat an acquire under one key until its outcome is known
   */
  LeaseLoop(
      int number,
      String assetId,
      List<LeaseClient> clients,
      CountDownLatch stop,
      AckClock acks,
      boolean persistent) {
    this.name = "loop-" + number;
    this.clients = clients;
    this.stop = stop;
    this.acks = acks;
    this.ledger = new LeaseLedger(assetId);
    this.persistent = persistent;
  }

  /** Returns the ledger, which is complete only after the loop has ended. */
  LeaseLedger ledger() {
    return ledger;
  }

  void run(Supplier<Duration> interval) {
    for (int round = 1; !stopped(interval.get().toMillis()); round++) {
      String lease = persistent ? acquirePersistently() : acquireOnce();
      if (lease == null) {
        continue;
      }
      if (round % KEEP_EVERY == 0) {
        ledger.held(lease);
      } else {
        release(lease);
      }
    }
  }

  private @Nullable String acquireOnce() {
    long begin = System.nanoTime();
    try {
      String lease = clients.get(current).acquire(ledger.assetId(), name, Map.of());
      succeeded(begin);
      return lease;
    } catch (CallFailedException e) {
      failed(e, begin);
      if (e.mayHaveTakenEffect()) {
        ledger.unknownAcquire();
      }
      return null;
    }
  }

  private @Nullable String acquirePersistently() {
    Map<String, String> key = Map.of("idempotency-key", name + "-" + UUID.randomUUID());
    long giveUp = System.nanoTime() + PERSIST_MAX.toNanos();
    do {
      long begin = System.nanoTime();
      try {
        String lease = clients.get(current).acquire(ledger.assetId(), name, key);
        succeeded(begin);
        return lease;
      } catch (CallFailedException e) {
        failed(e, begin);
        pause(); // even after a stop, because the outcome must become known
      }
    } while (System.nanoTime() - giveUp < 0);
    ledger.unknownAcquire();
    ledger.violated("an acquire did not succeed within " + PERSIST_MAX);
    return null;
  }

  private static void pause() {
    LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(PAUSE_MS));
  }

  /** Retries until the outcome is certain or the loop is stopped. */
  private void release(String lease) {
    boolean mayBeGone = false;
    long giveUp = System.nanoTime() + PERSIST_MAX.toNanos();
    do {
      long begin = System.nanoTime();
      try {
        clients.get(current).release(lease);
        succeeded(begin);
        return;
      } catch (CallFailedException e) {
        if (e.code().equals("not_found")) {
          if (!mayBeGone) {
            ledger.violated("lease " + lease + " was acknowledged and is gone: " + e.getMessage());
          }
          return;
        }
        failed(e, begin);
        mayBeGone |= e.mayHaveTakenEffect();
      }
    } while (persistent ? System.nanoTime() - giveUp < 0 : !stopped(0));
    if (persistent) {
      ledger.violated("a release did not succeed within " + PERSIST_MAX);
    }
    if (mayBeGone) {
      ledger.unknownAcquire(); // it may exist, as after an acquire with unknown outcome
    } else {
      ledger.held(lease);
    }
  }

  private void succeeded(long begin) {
    long now = System.nanoTime();
    ledger.acknowledged(now - begin);
    acks.acknowledged(begin, now);
  }

  private void failed(CallFailedException e, long begin) {
    ledger.failed(e, System.nanoTime() - begin);
    if (!e.isRetryable()) {
      ledger.violated("unexpected failure " + e.getMessage());
    }
    current = (current + 1) % clients.size();
    stopped(PAUSE_MS);
  }

  /** Waits up to {@code millis} for the stop. Returns whether the loop must end. */
  private boolean stopped(long millis) {
    try {
      return stop.await(millis, TimeUnit.MILLISECONDS);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      return true;
    }
  }
}
