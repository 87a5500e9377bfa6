package dev.assetmanagerd.storage.file;

import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import org.jspecify.annotations.Nullable;

/** Writes a large file's long contiguous ranges with direct I/O. For one thread at a time. */
final class DirectIoWriter implements Closeable {

  private final FileChannel cached;
  private @Nullable Path unopened;
  private @Nullable DirectIoFile direct;
  private long writtenBytes;
  private long runStart;

  /**
   * @param path of the file; null to use the page cache for all of it
   */
  DirectIoWriter(FileChannel file, @Nullable Path path) {
    this.cached = file;
    this.unopened = path;
  }

  /** Writes data at a position. It may stay buffered until {@link #endRun}. */
  void write(ByteBuffer data, long position) throws IOException {
    writtenBytes += data.remaining();
    if (unopened != null && writtenBytes > DirectIoFile.CACHED_BYTES) {
      direct = DirectIoFile.open(unopened, StandardOpenOption.WRITE);
      unopened = null;
    }
    DirectIoFile open = direct;
    if (open == null || position != runStart + open.buffer().position()) {
      endRun();
      if (open == null || position % SparseFiles.BLOCK_BYTES != 0) {
        SparseFiles.writeAll(cached, data, position);
        return;
      }
      runStart = position;
    }
    for (int at = 0; at < data.limit(); ) {
      int length = Math.min(data.limit() - at, open.buffer().remaining());
      if (!open.buffer().put(data.slice(at, length)).hasRemaining()) {
        SparseFiles.writeAll(open.channel(), open.buffer().flip(), runStart);
        open.buffer().clear();
        runStart += DirectIoFile.BUFFER_BYTES;
      }
      at += length;
    }
  }

  void endRun() throws IOException {
    if (direct != null) {
      SparseFiles.writeAll(cached, direct.buffer().flip(), runStart);
      direct.buffer().clear();
    }
  }

  @Override
  public void close() throws IOException {
    DirectIoFile open = direct;
    direct = null;
    if (open != null) {
      open.close();
    }
  }
}
