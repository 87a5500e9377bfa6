package dev.assetmanagerd.storage.place;

import dev.assetmanagerd.storage.file.Buffers;
import dev.assetmanagerd.storage.file.SparseFiles;
import dev.assetmanagerd.storage.file.SparseFiles.Data;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.function.ToLongFunction;

/**
 * Some ranges of a file. A reflink has them at their own offsets. A copy has them one after the
 * other, because thousands of small extents are slow to write, to flush and to delete.
 *
 * @param sizeBytes of the file that the ranges are from
 */
public record DiffCopy(Path path, List<Data> ranges, long sizeBytes) {
  /** A range, and its offset in the copy. */
  public record Part(long start, long end, long offset) {}

  /** Describes all data of a plain file. */
  public static DiffCopy whole(Path file) throws IOException {
    return new DiffCopy(file, SparseFiles.findData(file), Files.size(file));
  }

  public List<Part> parts() throws IOException {
    return parts(Files.size(path) != sizeBytes);
  }

  private List<Part> parts(boolean compact) {
    List<Part> parts = new ArrayList<>();
    long offset = 0;
    for (Data range : ranges) {
      parts.add(new Part(range.start(), range.end(), compact ? offset : range.start()));
      offset += range.bytes();
    }
    return parts;
  }

  /** Creates the copy, and compares it. Returns false if the source has changed meanwhile. */
  boolean createFrom(Path source) throws IOException {
    Files.createFile(path, PosixFilePermissions.asFileAttribute(SecretBlobs.OWNER_WRITES));
    ByteBuffer copied = Buffers.take();
    AtomicBoolean same = new AtomicBoolean(true);
    try (RandomAccessFile out = new RandomAccessFile(path.toFile(), "rw")) {
      out.setLength(Diffs.bytes(ranges));
      transfer(
          source,
          parts(true),
          Part::start,
          Part::offset,
          (bytes, at) -> SparseFiles.write(out.getChannel(), bytes, at));
      transfer(
          source,
          parts(true),
          Part::start,
          Part::offset,
          (bytes, at) -> {
            Diffs.fill(out.getChannel().position(at), copied.clear().limit(bytes.remaining()));
            same.compareAndSet(true, copied.flip().equals(bytes));
          });
    }
    Buffers.giveBack(copied);
    return same.get();
  }

  /** Writes a new file with these ranges, and the parent's bytes between them. */
  public void merge(Path parent, Path target) throws IOException {
    Files.createFile(target, PosixFilePermissions.asFileAttribute(SecretBlobs.OWNER_WRITES));
    Diffs.copy(
        parent, Diffs.without(List.of(new Data(0, sizeBytes)), ranges), target, sizeBytes, false);
    try (FileChannel out = FileChannel.open(target, StandardOpenOption.WRITE)) {
      transfer(
          path,
          parts(),
          Part::offset,
          Part::start,
          (bytes, at) -> SparseFiles.write(out, bytes, at));
    }
  }

  private interface Output {
    void take(ByteBuffer bytes, long position) throws IOException;
  }

  private static void transfer(
      Path source,
      List<Part> parts,
      ToLongFunction<Part> from,
      ToLongFunction<Part> to,
      Output output)
      throws IOException {
    ByteBuffer buffer = Buffers.take();
    try (FileChannel in = FileChannel.open(source)) {
      for (Part part : parts) {
        in.position(from.applyAsLong(part));
        long length = part.end() - part.start();
        for (long done = 0; done < length; done += buffer.capacity()) {
          Diffs.fill(in, buffer.clear().limit((int) Math.min(buffer.capacity(), length - done)));
          output.take(buffer.flip(), to.applyAsLong(part) + done);
        }
      }
    }
    Buffers.giveBack(buffer);
  }
}
