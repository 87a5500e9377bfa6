package dev.assetmanagerd.storage.cache;

import static dev.assetmanagerd.storage.file.SparseFiles.BLOCK_BYTES;

import java.util.BitSet;
import java.util.function.IntConsumer;
import java.util.function.LongConsumer;
import org.jspecify.annotations.Nullable;

/**
 * A range of a blob to fetch. The reader may have some of its blocks already.
 *
 * @param wanted bit 0 stands for the block with the first byte; null if all are wanted
 * @param moved is told the bytes that come over the network, and may wait
 * @param skipped is told the zeros that the source has left out
 */
public record BlobPart(
    long offset, long length, @Nullable BitSet wanted, IntConsumer moved, LongConsumer skipped) {
  /** All blocks of a range, for a reader that counts nothing. */
  public static BlobPart whole(long offset, long length) {
    return new BlobPart(offset, length, null, bytes -> {}, bytes -> {});
  }

  public long end() {
    return offset + length;
  }

  /** Returns what is left at a position. */
  public BlobPart from(long position) {
    int first = bit(position);
    BitSet rest = wanted == null ? null : wanted.get(first, Math.max(first, wanted.length()));
    return new BlobPart(position, end() - position, rest, moved, skipped);
  }

  /** Returns this part with one more listener for moved bytes. */
  public BlobPart alsoTelling(IntConsumer listener) {
    return new BlobPart(offset, length, wanted, moved.andThen(listener), skipped);
  }

  /** Returns the first wanted byte from a position on, or the end. */
  public long nextWanted(long position) {
    return wanted == null ? position : positionOf(wanted.nextSetBit(bit(position)), position);
  }

  /** Returns the first byte that is not wanted from a position on, or the end. */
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
