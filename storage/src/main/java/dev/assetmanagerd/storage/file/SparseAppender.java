package dev.assetmanagerd.storage.file;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;

/** Appends bytes to a file, and leaves holes for blocks of zeros. For one thread at a time. */
public final class SparseAppender implements ByteSink {
  /** Only holes of at least this size justify a truncate call, which may wait for the disk. */
  private static final long LARGE_HOLE_BYTES = 64 << 10;

  private final FileChannel file;
  private final DirectIoWriter writes;
  private long appendedBytes;
  private long fileBytes;

  /**
   * @param sizeBytes the present size of the file
   */
  public SparseAppender(FileChannel file, long sizeBytes) {
    this(file, sizeBytes, null);
  }

  /**
   * Creates an appender that uses direct I/O for a large file if {@code path} is not null. The
   * caller must then call {@link #release}.
   */
  public SparseAppender(FileChannel file, long sizeBytes, @Nullable Path path) {
    this.writes = new DirectIoWriter(file, path);
    this.file = file;
    this.appendedBytes = sizeBytes;
    this.fileBytes = sizeBytes;
  }

  /** Appends a buffer's remaining bytes. Trailing zeros extend the file only at {@link #finish}. */
  @Override
  public void write(ByteBuffer bytes) throws IOException {
    int length = bytes.remaining();
    SparseFiles.withoutZeros(bytes, appendedBytes, this::writeAt);
    appendedBytes += length;
  }

  public long sizeBytes() {
    return appendedBytes;
  }

  @Override
  public void writeZeros(long bytes) {
    appendedBytes += bytes;
  }

  /**
   * Writes any buffered data, and extends the file over trailing zeros. Appending may continue
   * afterwards.
   */
  public void finish() throws IOException {
    if (fileBytes < appendedBytes) {
      writeAt(ByteBuffer.allocate(1), appendedBytes - 1);
    }
    writes.endRun();
  }

  /** Releases the resources for direct I/O, but leaves the caller's channel open. */
  public void release() throws IOException {
    writes.close();
  }

  private void writeAt(ByteBuffer data, long position) throws IOException {
    if (position - fileBytes >= LARGE_HOLE_BYTES) {
      writes.endRun();
      // XFS preallocates blocks past the end of a growing file, and they would fill the hole.
      // Truncating frees them. Append a byte first, because Java skips a truncation that would not
      // shorten the file.
      SparseFiles.writeAll(file, ByteBuffer.allocate(1), fileBytes);
      file.truncate(fileBytes);
    }
    long end = position + data.remaining();
    writes.write(data, position);
    fileBytes = end;
  }
}
