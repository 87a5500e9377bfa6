package dev.assetmanagerd.storage.cache;

import static dev.assetmanagerd.storage.file.SparseFiles.BLOCK_BYTES;

import java.util.BitSet;
import java.util.function.IntConsumer;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/**
 * A byte range of a blob to fetch, of which the reader may already have some blocks.
 *
 * @param wanted the blocks to fetch, counted from the one at {@code offset}; null for all
 * @param moved receives the number of bytes transferred, and may block to limit the rate
 * @param skipped receives the number of zero bytes that the source omitted
 */
public record BlobRangeRequest(
    long offset, long length, @Nullable BitSet wanted, IntConsumer moved, LongConsumer skipped) {
  /** Requests every block of a range, without progress callbacks. */
  public static BlobRangeRequest whole(long offset, long length) {
    return new BlobRangeRequest(offset, length, null, bytes -> {}, bytes -> {});
  }

  public long end() {
    return offset + length;
  }

  /** Returns the remainder of this range, starting at {@code position}. */
  public BlobRangeRequest from(long position) {
    int first = bit(position);
    BitSet rest = wanted == null ? null : wanted.get(first, Math.max(first, wanted.length()));
    return new BlobRangeRequest(position, end() - position, rest, moved, skipped);
  }

  /** Returns a copy that also reports transferred bytes to {@code listener}. */
  public BlobRangeRequest alsoTelling(IntConsumer listener) {
    return new BlobRangeRequest(offset, length, wanted, moved.andThen(listener), skipped);
  }

  /**
   * Returns the offset of the first wanted byte at or after {@code position}, or the range's end.
   */
  public long nextWanted(long position) {
    return wanted == null ? position : positionOf(wanted.nextSetBit(bit(position)), position);
  }

  /**
   * Returns the offset of the first unwanted byte at or after {@code position}, or the range's end.
   */
  public long nextUnwanted(long position) {
    return wanted == null ? end() : positionOf(wanted.nextClearBit(bit(position)), position);
  }

  private int bit(long position) {
    return Math.toIntExact(position / BLOCK_BYTES - offset / BLOCK_BYTES);
  }

  private long positionOf(int bit, long least) {
    return bit < 0
        ? end()
        : Math.min(end(), Math.max(least, (offset / BLOCK_BYTES + bit) * BLOCK_BYTES));
  }
}
