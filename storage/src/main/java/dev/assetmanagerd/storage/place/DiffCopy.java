package dev.assetmanagerd.storage.place;

import dev.assetmanagerd.storage.file.Buffers;
import dev.assetmanagerd.storage.file.ByteSink;
import dev.assetmanagerd.storage.file.SparseChannel;
import dev.assetmanagerd.storage.file.SparseCrc;
import dev.assetmanagerd.storage.file.SparseFiles;
import dev.assetmanagerd.storage.file.SparseFiles.Data;
import dev.assetmanagerd.storage.file.SparseReader;
import java.io.EOFException;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.ArrayList;
import java.util.List;
import java.util.OptionalInt;
import java.util.concurrent.atomic.AtomicBoolean;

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

  /** Creates the copy, and compares it. Returns its CRC; empty if the source has changed. */
  OptionalInt createFrom(Path source) throws IOException {
    SparseCrc crc = new SparseCrc();
    Files.createFile(path, PosixFilePermissions.asFileAttribute(SecretBlobs.OWNER_WRITES));
    ByteBuffer copied = Buffers.take();
    AtomicBoolean same = new AtomicBoolean(true);
    try (RandomAccessFile out = new RandomAccessFile(path.toFile(), "rw")) {
      out.setLength(Diffs.bytes(ranges));
      transfer(source, (bytes, at) -> SparseFiles.write(out.getChannel(), bytes, at));

      transfer(
          source,
          (bytes, at) -> {
            Diffs.fill(out.getChannel().position(at), copied.clear().limit(bytes.remaining()));
            same.compareAndSet(true, copied.flip().equals(bytes));
            crc.write(bytes);
          });
    }
    Buffers.giveBack(copied);
    return same.get() ? OptionalInt.of(crc.finish()) : OptionalInt.empty();
  }

  /** Writes a new file with these ranges, and the parent's bytes between them. Returns its CRC. */
  public int merge(Path parent, Path target) throws IOException {
    Files.createFile(target, PosixFilePermissions.asFileAttribute(SecretBlobs.OWNER_WRITES));
    try (RandomAccessFile out = new RandomAccessFile(target.toFile(), "rw")) {
      out.setLength(sizeBytes);
      return readOver(
          parent,
          new ByteSink() {
            private long position;

            @Override
            public void write(ByteBuffer bytes) throws IOException {
              long start = position;
              position += bytes.remaining();
              SparseFiles.write(out.getChannel(), bytes, start);
            }

            @Override
            public void writeZeros(long count) {
              position += count;
            }
          });
    }
  }

  /** Returns the {@link SparseCrc} of the file that {@link #merge} would write. */
  public int crcOver(Path parent) throws IOException {
    return readOver(parent, ByteSink.NONE);
  }

  private int readOver(Path parent, ByteSink copy) throws IOException {
    SparseCrc crc = new SparseCrc();
    ByteSink sink = crc.andThen(copy);
    try (SparseReader old = SparseReader.open(parent, 0);
        SparseReader own = SparseReader.open(path, 0)) {
      long position = 0;
      for (Part part : parts()) {
        read(old, position, part.start() - position, sink);
        read(own, part.offset(), part.end() - part.start(), sink);
        position = part.end();
      }
      read(old, position, sizeBytes - position, sink);
    }
    return crc.finish();
  }

  private void read(SparseReader in, long offset, long bytes, ByteSink sink) throws IOException {
    in.seek(offset);
    if (SparseChannel.copy(in, bytes, sink) < bytes) {
      throw new EOFException(path + " or its parent has shrunk");
    }
  }

  private interface Output {
    void take(ByteBuffer bytes, long position) throws IOException;
  }

  private void transfer(Path source, Output output) throws IOException {
    ByteBuffer buffer = Buffers.take();
    try (FileChannel in = FileChannel.open(source)) {
      for (Part part : parts(true)) {
        in.position(part.start());
        long length = part.end() - part.start();
        for (long done = 0; done < length; done += buffer.capacity()) {
          Diffs.fill(in, buffer.clear().limit((int) Math.min(buffer.capacity(), length - done)));
          output.take(buffer.flip(), part.offset() + done);
        }
      }
    }
    Buffers.giveBack(buffer);
  }
}
