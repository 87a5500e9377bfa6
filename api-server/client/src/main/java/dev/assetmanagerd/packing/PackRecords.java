package dev.assetmanagerd.packing;

import com.github.luben.zstd.Zstd;
import com.github.luben.zstd.ZstdException;
import dev.assetmanagerd.storage.file.SparseFiles;
import java.io.DataInput;
import java.io.DataOutput;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.BitSet;

/**
 * Writes and applies the changes of one segment at a time. This is stored format. For one thread.
 */
final class PackRecords {
  private static final int PAGE = Segments.PAGE_BYTES;
  private static final int BITMAP_BYTES = Segments.PAGES / Byte.SIZE;
  private static final int ZSTD_LEVEL = 1;

  private final byte[] pages = new byte[Segments.BYTES];

  /** Has room for pages that grow when they are compressed. */
  private final byte[] frame = new byte[Segments.BYTES + Segments.BYTES / 64];

  static boolean isZero(byte[] segment, int at) {
    return SparseFiles.isZero(ByteBuffer.wrap(segment, at, PAGE));
  }

  /**
   * Writes what turns one segment into another. Returns the bytes of the pages that it has stored.
   */
  int write(byte[] before, byte[] after, DataOutput out) throws IOException {
    BitSet stored = new BitSet();
    BitSet zeroed = new BitSet();
    int length = 0;
    for (int at = 0; at < Segments.BYTES; at += PAGE) {
      if (Arrays.equals(before, at, at + PAGE, after, at, at + PAGE)) {
        continue;
      }
      if (isZero(after, at)) {
        zeroed.set(at / PAGE);
      } else {
        stored.set(at / PAGE);
        System.arraycopy(after, at, pages, length, PAGE);
        length += PAGE;
      }
    }
    int compressed =
        length > 0 && Compressor.isAvailable()
            ? (int) Zstd.compressByteArray(frame, 0, frame.length, pages, 0, length, ZSTD_LEVEL)
            : length;
    out.write(Arrays.copyOf(stored.toByteArray(), BITMAP_BYTES));
    out.write(Arrays.copyOf(zeroed.toByteArray(), BITMAP_BYTES));
    out.writeInt(Math.min(compressed, length));
    out.write(compressed < length ? frame : pages, 0, Math.min(compressed, length));
    return length;
  }

  /** Reads a record, and changes the segment by it. */
  void apply(DataInput in, byte[] segment) throws IOException {
    BitSet stored = bitmap(in);
    BitSet zeroed = bitmap(in);
    int length = stored.cardinality() * PAGE;
    int size = in.readInt();
    if (size < 0 || size > length) {
      throw new BadPackException("a record has %d bytes for pages of %d".formatted(size, length));
    }
    byte[] target = length == Segments.BYTES ? segment : pages;
    in.readFully(size < length ? frame : target, 0, size);
    if (size < length) {
      decompress(size, target, length);
    }
    if (length < Segments.BYTES) {
      for (int page = stored.nextSetBit(0), at = 0;
          page >= 0;
          page = stored.nextSetBit(page + 1), at += PAGE) {
        System.arraycopy(pages, at, segment, page * PAGE, PAGE);
      }
    }
    zeroed.stream().forEach(page -> Arrays.fill(segment, page * PAGE, (page + 1) * PAGE, (byte) 0));
  }

  private static BitSet bitmap(DataInput in) throws IOException {
    byte[] bits = new byte[BITMAP_BYTES];
    in.readFully(bits);
    return BitSet.valueOf(bits);
  }

  private void decompress(int size, byte[] target, int length) throws IOException {
    if (!Compressor.isAvailable()) {
      throw new IOException(
          "zstd cannot be loaded; the temporary directory must not be mounted noexec");
    }
    try {
      if (Zstd.decompressByteArray(target, 0, length, frame, 0, size) != length) {
        throw new BadPackException("a frame has fewer than its " + length + " bytes");
      }
    } catch (ZstdException e) {
      throw new BadPackException("zstd says: " + e.getMessage());
    }
  }
}
