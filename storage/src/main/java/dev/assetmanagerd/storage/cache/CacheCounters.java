package dev.assetmanagerd.storage.cache;

import java.util.Map;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.LongAdder;

/** Counters of a cache since it was opened. Thread-safe. */
public final class CacheCounters {
  /** Requests for files that were in the cache. */
  public final LongAdder hits = new LongAdder();

  /** Requests that waited for a fetch of another caller. */
  public final LongAdder joins = new LongAdder();

  /** Fetches begun. */
  public final LongAdder fetches = new LongAdder();

  public final LongAdder failedFetches = new LongAdder();

  public final AtomicInteger runningFetches = new AtomicInteger();

  /** Requests refused because the disk, the cache or the queue was full. */
  public final LongAdder refused = new LongAdder();

  public final LongAdder evictions = new LongAdder();

  public final LongAdder evictedBytes = new LongAdder();

  /** Files in the cache that were damaged or unreadable. */
  public final LongAdder corrupt = new LongAdder();

  /** Zero bytes that fetches skipped instead of downloading. */
  public final LongAdder skippedBytes = new LongAdder();

  /** Bytes that were not fetched, because other files of the cache had them. */
  public final LongAdder reusedBytes = new LongAdder();

  private final Map<String, LongAdder> received = new ConcurrentHashMap<>();
  private final Map<String, LongAdder> failures = new ConcurrentHashMap<>();

  CacheCounters() {}

  /** Bytes received from one source, including wrong ones. */
  public LongAdder received(String source) {
    return received.computeIfAbsent(source, name -> new LongAdder());
  }

  /** How often one source was given up because it failed, stalled or sent wrong bytes. */
  public LongAdder failures(String source) {
    return failures.computeIfAbsent(source, name -> new LongAdder());
  }
}
