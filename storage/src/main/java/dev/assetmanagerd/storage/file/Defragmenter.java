package dev.assetmanagerd.storage.file;

import dev.assetmanagerd.storage.file.SparseFiles.Data;
import java.io.EOFException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.concurrent.atomic.AtomicLong;
import java.util.stream.IntStream;

/** Rewrites the most fragmented parts of a new reflink, so that they become contiguous. Blocks. */
public final class Defragmenter {
  private static final long MIN_WINDOW_BYTES = 1 << 20;

  /**
   * Fragmentation is counted in at most this many equal sections ("windows") of a file, to bound
   * memory use.
   */
  private static final int MAX_WINDOWS = 4096;

  private Defragmenter() {}

  /**
   * Rewrites about {@code maxBytes} of the most fragmented data in {@code clone}, by copying it
   * from the same offsets in {@code source}. Preserves holes. After a failure, the caller must
   * delete the clone.
   */
  public static void rewrite(Path source, Path clone, long maxBytes) throws IOException {
    long size = Files.size(source);
    long windowBytes = MIN_WINDOW_BYTES * (1 + size / MIN_WINDOW_BYTES / MAX_WINDOWS);
    long left = maxBytes;
    ByteBuffer buffer = ByteBuffer.allocate(64 << 10);
    try (FileChannel in = FileChannel.open(source);
        FileChannel out = FileChannel.open(clone, StandardOpenOption.WRITE)) {
      for (long window : worstWindows(source, size, windowBytes)) {
        if (left <= 0) {
          return;
        }
        List<Data> extents = new ArrayList<>();
        FileExtents.forEachWritten(
            source,
            new Data(window * windowBytes, Math.min(size, (window + 1) * windowBytes)),
            extents::add);
        for (Data extent : extents) {
          copy(in, out, extent, buffer);
          left -= extent.bytes();
        }
      }
    }
  }

  /**
   * Returns the numbers of the fragmented windows, the worst first. Counts only boundaries between
   * adjacent extents, because extents separated by a hole cannot be joined.
   */
  private static List<Integer> worstWindows(Path file, long size, long windowBytes)
      throws IOException {
    int[] seams = new int[MAX_WINDOWS];
    AtomicLong lastEnd = new AtomicLong();
    FileExtents.forEachWritten(
        file,
        new Data(0, size),
        extent -> {
          if (lastEnd.getAndSet(extent.end()) == extent.start()
              && extent.start() % windowBytes != 0) {
            seams[(int) (extent.start() / windowBytes)]++;
          }
        });
    return IntStream.range(0, MAX_WINDOWS)
        .filter(window -> seams[window] > 0)
        .boxed()
        .sorted(Comparator.comparingInt(window -> -seams[window]))
        .toList();
  }

  private static void copy(FileChannel in, FileChannel out, Data range, ByteBuffer buffer)
      throws IOException {
    for (long at = range.start(); at < range.end(); at += buffer.limit()) {
      if (in.read(buffer.clear().limit((int) Math.min(buffer.capacity(), range.end() - at)), at)
          < 0) {
        throw new EOFException("the source of a reflink has shrunk");
      }
      SparseFiles.writeAll(out, buffer.flip(), at);
    }
  }
}
