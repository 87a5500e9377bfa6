package dev.assetmanagerd.storage.scrub;

import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.LongAdder;

/** Results of scrubbing the cache or the store since the node started. Thread-safe. */
public final class ScrubCounters {
  /** Blobs checked completely. */
  public final LongAdder blobs = new LongAdder();

  /** Bytes read. Blobs whose digest the store reports are not read. */
  public final LongAdder bytes = new LongAdder();

  /** Damaged blobs found. */
  public final LongAdder corrupt = new LongAdder();

  /** Blobs repaired from another copy. */
  public final LongAdder repaired = new LongAdder();

  /** Completed passes over all blobs ("rounds"). */
  public final LongAdder rounds = new LongAdder();

  /** Rounds that were stopped because they found too much damage to be credible. */
  public final LongAdder distrusted = new LongAdder();

  /** Blobs that are damaged now and have no other copy to repair them from. */
  public final AtomicLong unrepaired = new AtomicLong();
}
