package dev.assetmanagerd.storage.place;

import dev.assetmanagerd.storage.file.Buffers;
import dev.assetmanagerd.storage.file.EarlyFlush;
import dev.assetmanagerd.storage.file.SparseFiles;
import dev.assetmanagerd.storage.file.SparseFiles.Data;
import dev.assetmanagerd.storage.file.SparseReader;
import java.io.EOFException;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.List;

/** Works with files whose holes stand for the bytes of a parent. Lists of ranges are sorted. */
public final class Diffs {
  private Diffs() {}

  /** Writes a new file with the ranges of a diff, and the parent's bytes between them. */
  public static void merge(Path diff, List<Data> written, Path parent, Path target)
      throws IOException {
    long size = Files.size(diff);
    Files.createFile(target, PosixFilePermissions.asFileAttribute(SecretBlobs.OWNER_WRITES));
    copy(parent, without(List.of(new Data(0, size)), written), target, size);
    copy(diff, written, target, size);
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
