package dev.assetmanagerd.storage.place;

import dev.assetmanagerd.base.Await;
import dev.assetmanagerd.base.Threads;
import dev.assetmanagerd.storage.file.Buffers;
import dev.assetmanagerd.storage.file.EarlyFlush;
import dev.assetmanagerd.storage.file.SparseFiles;
import dev.assetmanagerd.storage.file.SparseFiles.Data;
import dev.assetmanagerd.storage.file.SparseReader;
import java.io.EOFException;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.ByteBuffer;
import java.nio.channels.ReadableByteChannel;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.FutureTask;

/** Works with files whose holes stand for the bytes of a parent. Lists of ranges are sorted. */
public final class Diffs {
  private static final long STRIPE_BYTES = 4 << 20;

  private Diffs() {}

  public static long bytes(List<Data> ranges) {
    return ranges.stream().mapToLong(Data::bytes).sum();
  }

  /** Returns the pages within some ranges in which two files of one size differ. */
  static List<Data> changes(Path first, Path second, List<Data> ranges) throws IOException {
    // The VM is paused meanwhile, so its core can take half of the work.
    Queue<Data> left = new ConcurrentLinkedQueue<>();
    for (Data range : ranges) {
      for (long at = range.start(); at < range.end(); at += STRIPE_BYTES) {
        left.add(new Data(at, Math.min(range.end(), at + STRIPE_BYTES)));
      }
    }

    FutureTask<List<Data>> others = new FutureTask<>(() -> compare(first, second, left));
    Threads.start("snapshot-compare", others);
    try {
      List<Data> parts = compare(first, second, left);
      parts.addAll(Await.result(others, Await.FOREVER, Await::asIo));
      parts.sort(Comparator.comparingLong(Data::start));
      List<Data> changed = new ArrayList<>();
      parts.forEach(part -> append(changed, part.start(), part.end()));
      return changed;
    } finally {
      left.clear();
    }
  }

  private static void append(List<Data> ranges, long start, long end) {
    boolean joins = !ranges.isEmpty() && ranges.get(ranges.size() - 1).end() == start;
    ranges.add(new Data(joins ? ranges.remove(ranges.size() - 1).start() : start, end));
  }

  private static List<Data> compare(Path first, Path second, Queue<Data> ranges)
      throws IOException {
    List<Data> changed = new ArrayList<>();
    ByteBuffer one = Buffers.take();
    ByteBuffer other = Buffers.take();
    try (SparseReader in = SparseReader.open(first, 0);
        SparseReader old = SparseReader.open(second, 0)) {
      for (Data range = ranges.poll(); range != null; range = ranges.poll()) {
        in.seek(range.start());
        old.seek(range.start());
        for (long start = range.start(); start < range.end(); start += one.capacity()) {
          int length = (int) Math.min(one.capacity(), range.end() - start);
          fill(in, one.clear().limit(length));
          fill(old, other.clear().limit(length));
          for (int at = 0; at < length; at += SparseFiles.BLOCK_BYTES) {
            int page = Math.min(SparseFiles.BLOCK_BYTES, length - at);
            if (!one.slice(at, page).equals(other.slice(at, page))) {
              append(changed, start + at, start + at + page);
            }
          }
        }
      }
    }
    Buffers.giveBack(one);
    Buffers.giveBack(other);
    return changed;
  }

  static void fill(ReadableByteChannel in, ByteBuffer buffer) throws IOException {
    while (buffer.hasRemaining()) {
      if (in.read(buffer) < 0) {
        throw new EOFException("a file has shrunk while it was read");
      }
    }
  }

  /** Returns the parts of some ranges that lie outside of others. */
  public static List<Data> without(List<Data> ranges, List<Data> others) {
    List<Data> left = new ArrayList<>();
    int next = 0;
    for (Data range : ranges) {
      for (long at = range.start(); at < range.end(); ) {
        Data other = next < others.size() ? others.get(next) : new Data(range.end(), range.end());
        if (other.start() > at) {
          left.add(new Data(at, Math.min(other.start(), range.end())));
        }
        at = Math.max(at, other.end());
        next += other.end() <= range.end() ? 1 : 0;
      }
    }
    return left;
  }

  /** Copies ranges into holes of the target, except blocks of zeros. */
  static void copy(Path source, List<Data> ranges, Path target, long sizeBytes) throws IOException {
    try (SparseReader in = SparseReader.open(source, 0);
        RandomAccessFile out = new RandomAccessFile(target.toFile(), "rw");
        EarlyFlush flush = new EarlyFlush(target)) {
      out.setLength(sizeBytes);
      ByteBuffer buffer = Buffers.take();
      for (Data range : ranges) {
        in.seek(range.start());
        for (long at = range.start() + in.skipZeros(range.bytes());
            at < range.end();
            at += in.skipZeros(range.end() - at)) {
          int count =
              in.read(buffer.clear().limit((int) Math.min(buffer.capacity(), range.end() - at)));
          if (count < 0) {
            throw new EOFException(source + " is shorter than " + range.end() + " bytes");
          }
          SparseFiles.write(out.getChannel(), buffer.flip(), at);
          flush.wrote(at, count);
          at += count;
        }
      }
      Buffers.giveBack(buffer);
    }
  }
}
