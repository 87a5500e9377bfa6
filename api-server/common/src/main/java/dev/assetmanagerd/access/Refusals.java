package dev.assetmanagerd.access;

import com.google.common.util.concurrent.AtomicLongMap;

/** Counts the refusals of each limit since the node started. Thread-safe. */
public final class Refusals {
  private final AtomicLongMap<Limit> counts = AtomicLongMap.create();

  /** Counts a refusal. */
  public void count(Limit limit) {
    counts.incrementAndGet(limit);
  }

  /** The number of refusals. */
  public long of(Limit limit) {
    return counts.get(limit);
  }
}
