package dev.assetmanagerd.storage.bounded;

import dev.assetmanagerd.storage.file.BufferPool;
import dev.assetmanagerd.storage.file.DiskFailure;
import dev.assetmanagerd.storage.file.IoResourceGuard;
import dev.assetmanagerd.storage.file.IoRunner;
import dev.assetmanagerd.storage.file.SparseChannel;
import dev.assetmanagerd.storage.file.SparseFiles;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.ClosedChannelException;
import java.nio.channels.ReadableByteChannel;
import org.jspecify.annotations.Nullable;

/**
 * Reads a blob with a timeout on each read. Uses its own buffer, because a read that timed out must
 * not write into the caller's buffer later.
 *
 * <p>If the file handle gets stale, the blob is opened again once, at the same position. That is
 * safe because blobs do not change. For one thread at a time.
 */
final class TimeLimitedReadChannel implements SparseChannel {
  private static final int BUFFER_BYTES = BufferPool.BYTES;

  /** Opens or reopens the blob at an offset. */
  @FunctionalInterface
  interface Opening {
    ReadableByteChannel at(long offset) throws IOException;
  }

  private final IoResourceGuard guard;
  private final Opening opening;
  private final ByteBuffer buffer;

  /** The underlying channel. Accessed only through {@code guard}, one operation at a time. */
  private ReadableByteChannel source;

  private long position;

  /** The number of zero bytes to return before the buffer's content. */
  private long zeros;

  private boolean reopened;

  private boolean open = true;
  private @Nullable IOException failure;

  private TimeLimitedReadChannel(
      IoRunner steps, Opening opening, ReadableByteChannel source, long offset) {
    this.guard = new IoResourceGuard(steps, "close a blob", this::closeSource);
    this.opening = opening;
    this.source = source;
    this.position = offset;
    this.buffer = ByteBuffer.allocate(BUFFER_BYTES).flip();
  }

  static TimeLimitedReadChannel open(IoRunner steps, Opening opening, long offset)
      throws IOException {
    return steps.run(
        "open a blob",
        () -> new TimeLimitedReadChannel(steps, opening, opening.at(offset), offset),
        TimeLimitedReadChannel::close);
  }

  @Override
  public long skipZeros(long maxBytes) throws IOException {
    long count = hasMore() ? Math.min(zeros, maxBytes) : 0;
    zeros -= count;
    return count;
  }

  @Override
  public int read(ByteBuffer target) throws IOException {
    if (!hasMore()) {
      return -1;
    }
    if (zeros > 0) {
      int count = (int) skipZeros(target.remaining());
      SparseFiles.putZeros(target, count);
      return count;
    }
    int length = Math.min(target.remaining(), buffer.remaining());
    target.put(buffer.slice(buffer.position(), length));
    buffer.position(buffer.position() + length);
    return length;
  }

  private boolean hasMore() throws IOException {
    if (!open) {
      throw new ClosedChannelException();
    }
    if (failure != null) {
      throw failure;
    }
    try {
      return zeros > 0
          || buffer.hasRemaining()
          || guard.step("read", this::readSource) >= 0
          || zeros > 0;
    } catch (IOException e) {
      failure = e; // a step that hangs may still change the buffer
      throw e;
    }
  }

  private int readSource() throws IOException {
    buffer.clear();
    int length = readOrReopen();
    buffer.flip();
    position += Math.max(0, length);
    return length;
  }

  private int readOrReopen() throws IOException {
    try {
      zeros = SparseChannel.skipZeros(source, Long.MAX_VALUE);
      position += zeros;
      return source.read(buffer);
    } catch (IOException e) {
      if (reopened || DiskFailure.of(e) != DiskFailure.STALE_HANDLE) {
        throw e;
      }
      reopened = true;
      ReadableByteChannel again = opening.at(position);
      closeSource();
      source = again;
      return source.read(buffer.clear());
    }
  }

  private void closeSource() throws IOException {
    source.close();
  }

  @Override
  public boolean isOpen() {
    return open;
  }

  @Override
  public void close() {
    open = false;
    guard.close();
  }
}
