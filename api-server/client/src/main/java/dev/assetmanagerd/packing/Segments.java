package dev.assetmanagerd.packing;

import dev.assetmanagerd.storage.file.SparseFiles;
import dev.assetmanagerd.storage.place.DiffCopy;
import java.io.Closeable;
import java.io.EOFException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.Arrays;
import java.util.Deque;

/** Reads a file in segments of 1 MiB, in ascending order, without visiting its holes. */
interface Segments extends Closeable {
  int BYTES = 1 << 20;
  int PAGE_BYTES = SparseFiles.BLOCK_BYTES;
  int PAGES = BYTES / PAGE_BYTES;
  long END = Long.MAX_VALUE;

  /**
   * Returns the number of the first segment from this one on that may have data, or {@link #END}.
   */
  long next(long from) throws IOException;

  /** Fills the array, with zeros beyond the end of the file. */
  void read(long number, byte[] segment) throws IOException;

  static long count(long sizeBytes) {
    return (sizeBytes + BYTES - 1) / BYTES;
  }

  /** Returns a file of zeros. */
  static Segments none() {
    return new Segments() {
      @Override
      public long next(long from) {
        return END;
      }

      @Override
      public void read(long number, byte[] segment) {
        Arrays.fill(segment, (byte) 0);
      }

      @Override
      public void close() {}
    };
  }

  static Segments ofPlain(Path file) throws IOException {
    return over(none(), DiffCopy.whole(file));
  }

  /** Lays ranges of a file over other segments, which are closed with the result. */
  static Segments over(Segments below, DiffCopy file) throws IOException {
    Deque<DiffCopy.Part> data = new ArrayDeque<>(file.parts());
    FileChannel in = FileChannel.open(file.path());
    return new Segments() {
      @Override
      public long next(long from) throws IOException {
        return Math.min(below.next(from), nextOwn(from));
      }

      private long nextOwn(long from) {
        while (!data.isEmpty() && data.getFirst().end() <= from * BYTES) {
          data.removeFirst();
        }
        return data.isEmpty() ? END : Math.max(from, data.getFirst().start() / BYTES);
      }

      @Override
      public void read(long number, byte[] segment) throws IOException {
        below.read(number, segment);
        long start = number * BYTES;
        if (nextOwn(number) != number) {
          return;
        }
        for (DiffCopy.Part range : data) {
          if (range.start() >= start + BYTES) {
            break;
          }
          ByteBuffer part =
              ByteBuffer.wrap(segment)
                  .limit((int) Math.min(BYTES, range.end() - start))
                  .position((int) Math.max(0, range.start() - start));
          while (part.hasRemaining()) {
            if (in.read(part, range.offset() + start + part.position() - range.start()) < 0) {
              throw new EOFException(file.path() + " has shrunk");
            }
          }
        }
      }

      @Override
      public void close() throws IOException {
        try (below) {
          in.close();
        }
      }
    };
  }
}
