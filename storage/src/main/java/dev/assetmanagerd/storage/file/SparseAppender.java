package dev.assetmanagerd.storage.file;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;

/** Appends bytes to a file, and leaves holes for blocks of zeros. For one thread at a time. */
public final class SparseAppender {
  /** Smaller holes are not worth a call that may wait for the disk. */
  private static final long LARGE_HOLE_BYTES = 64 << 10;

  private final FileChannel file;
  private long appendedBytes;
  private long fileBytes;

  /**
   * @param sizeBytes the present size of the file
   */
  public SparseAppender(FileChannel file, long sizeBytes) {
    this.file = file;
    this.appendedBytes = sizeBytes;
    this.fileBytes = sizeBytes;
  }

  /** Appends the remaining bytes of a buffer. Zeros at the end wait for {@link #finish}. */
  public void append(ByteBuffer bytes) throws IOException {
    int length = bytes.remaining();
    SparseFiles.withoutZeros(bytes, appendedBytes, this::write);
    appendedBytes += length;
  }

  /** Appends zeros. */
  public void skip(long bytes) {
    appendedBytes += bytes;
  }

  /** Gives the file its full size. More bytes may follow. */
  public void finish() throws IOException {
    if (fileBytes < appendedBytes) {
      write(ByteBuffer.allocate(1), appendedBytes - 1);
    }
  }

  private void write(ByteBuffer data, long position) throws IOException {
    if (position - fileBytes >= LARGE_HOLE_BYTES) {
      // XFS reserves blocks behind the end of a growing file, and they would fill the hole.
      // Truncating frees them, but Java truncates only a file that is longer.
      SparseFiles.writeAll(file, ByteBuffer.allocate(1), fileBytes);
      file.truncate(fileBytes);
    }
    long end = position + data.remaining();
    SparseFiles.writeAll(file, data, position);
    fileBytes = end;
  }
}
