package dev.assetmanagerd.raft.ratis;

import java.io.EOFException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;

/**
 * Removes half-written entries from the end of a log segment after a power cut.
 *
 * <p>Without it, the node does not start: Ratis preallocates segments with zeros, and after a power
 * cut some sectors of the last entry may be written while others are still zeros. Such entries were
 * never acknowledged. RATIS-1879 reports this; Ratis's answer, the corruption policy {@code
 * WARN_AND_RETURN}, also drops damaged entries that were acknowledged.
 *
 * <p>{@code DamageTest} reproduces it. Delete this class when Ratis can tell the two cases apart.
 * An entry that is complete but wrong is damage.
 */
public final class TornLogWriteRepair {
  private static final int SECTOR = 512;

  /** The shortest run of zeros that counts as an unwritten part of a sector, rather than data. */
  private static final int ZEROS_MIN = 8;

  private final byte[] tail;
  private final long at;

  private TornLogWriteRepair(byte[] tail, long at) {
    this.tail = tail;
    this.at = at;
  }

  /**
   * Truncates the segment after the last valid entry if the rest looks half-written.
   *
   * @param at the offset at which the last valid entry ends
   * @return whether the file was truncated
   */
  public static boolean truncateIfTorn(Path segment, long at) throws IOException {
    try (FileChannel file =
        FileChannel.open(segment, StandardOpenOption.READ, StandardOpenOption.WRITE)) {
      if (!new TornLogWriteRepair(read(file, at), at).hasSectorOfZeros()) {
        return false;
      }
      file.truncate(at);
      file.force(true);
      return true;
    }
  }

  /** Reads from offset {@code at}, enough to cover the largest possible entry. */
  private static byte[] read(FileChannel file, long at) throws IOException {
    long bytes = Math.min(file.size() - at, RatisConfig.ENTRY_BYTES_MAX + 2L * SECTOR);
    ByteBuffer tail = ByteBuffer.allocate((int) bytes);
    while (tail.hasRemaining()) {
      if (file.read(tail, at + tail.position()) < 0) {
        throw new EOFException("the file shrank");
      }
    }
    return tail.array();
  }

  private boolean hasSectorOfZeros() {
    int end = endOfEntry();
    for (int from = 0; from < end; ) {
      int to = (int) Math.min(end, from + SECTOR - (at + from) % SECTOR);
      if (to - from >= ZEROS_MIN && zeros(from, to)) {
        return true;
      }
      from = to;
    }
    return false;
  }

  /**
   * Returns the entry's end according to its length prefix, or the end of the non-zero data if that
   * prefix is invalid.
   */
  private int endOfEntry() {
    long length = 0;
    for (int i = 0; i < Math.min(5, tail.length); i++) {
      length |= (long) (tail[i] & 0x7f) << (7 * i);
      if (tail[i] >= 0) {
        long end = i + 1 + length + Integer.BYTES;
        return length > 0 && end <= tail.length ? (int) end : written();
      }
    }
    return written();
  }

  private int written() {
    int end = tail.length;
    while (end > 0 && tail[end - 1] == 0) {
      end--;
    }
    return end;
  }

  private boolean zeros(int from, int to) {
    for (int i = from; i < to; i++) {
      if (tail[i] != 0) {
        return false;
      }
    }
    return true;
  }
}
