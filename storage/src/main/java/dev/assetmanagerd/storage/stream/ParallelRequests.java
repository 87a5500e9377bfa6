package dev.assetmanagerd.storage.stream;

import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * Limits the concurrent requests of transfers. S3 limits the speed of each connection, so a single
 * transfer needs many. But each costs memory, so only a few transfers at a time may exceed their
 * guaranteed number of requests. Thread-safe.
 */
public final class ParallelRequests {
  /** The most requests that one transfer sends to a bucket at a time. */
  public static final int PER_TRANSFER = 16;

  private static final int WIDE_TRANSFERS = 4;

  /**
   * An upper bound for the requests that all transfers together send beyond their guaranteed
   * number.
   */
  public static final int MAX_EXTRA = WIDE_TRANSFERS * PER_TRANSFER;

  private final Semaphore permits = new Semaphore(WIDE_TRANSFERS);

  /**
   * Returns the limit of a transfer that may always run {@code usual} requests, and never more than
   * {@code most}.
   */
  public Limit open(int usual, int most) {
    return new Limit(usual, most);
  }

  /** The limit of one transfer. For one thread at a time. */
  public final class Limit implements AutoCloseable {
    private final int usual;
    private final int most;
    private final AtomicInteger users = new AtomicInteger(1);
    private boolean wide;

    private Limit(int usual, int most) {
      this.usual = usual;
      this.most = most;
    }

    /** Whether another request may start beside those that are running. Never waits. */
    public boolean allowsMore(int running) {
      if (running >= most) {
        return false;
      }
      wide = wide || (running >= usual && permits.tryAcquire());
      return wide || running < usual;
    }

    /**
     * Adds a reference for a request that may outlive its transfer. That request must also close
     * this limit, and may do so on any thread.
     */
    public Limit retain() {
      users.incrementAndGet();
      return this;
    }

    @Override
    public void close() {
      if (users.decrementAndGet() == 0 && wide) {
        wide = false;
        permits.release();
      }
    }
  }
}
