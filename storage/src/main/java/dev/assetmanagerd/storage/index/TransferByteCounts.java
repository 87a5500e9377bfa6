package dev.assetmanagerd.storage.index;

import java.util.concurrent.atomic.LongAdder;

/** Counts how many bytes of a transfer were sent, skipped as zeros, or reused. Thread-safe. */
public final class TransferByteCounts {
  private final LongAdder moved = new LongAdder();
  private final LongAdder skipped = new LongAdder();
  private final LongAdder reused = new LongAdder();

  public void add(long movedBytes, long skippedBytes, long reusedBytes) {
    moved.add(movedBytes);
    skipped.add(skippedBytes);
    reused.add(reusedBytes);
  }

  /** Bytes on the network, after compression. */
  public long moved() {
    return moved.sum();
  }

  /** Zeros that were left out. */
  public long skipped() {
    return skipped.sum();
  }

  /** Bytes that the receiver had in another blob. */
  public long reused() {
    return reused.sum();
  }
}
