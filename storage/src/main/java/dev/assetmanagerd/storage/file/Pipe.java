package dev.assetmanagerd.storage.file;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.time.Duration;

/** A pipe through which another process writes into a file. For one thread. */
public final class Pipe implements AutoCloseable {
  private static final int F_SETPIPE_SZ = 1031;
  private static final int SPLICE_F_NONBLOCK = 2;

  /** The most that Linux gives a pipe by default. */
  private static final int CAPACITY = 1 << 20;

  private final LibC.Descriptor readEnd;
  private final LibC.Descriptor writeEnd;
  private boolean hasWriteEnd = true;

  public Pipe() throws IOException {
    byte[] ends = new byte[2 * Integer.BYTES];
    LibC.PIPE2.call(ends, LibC.O_CLOEXEC);
    ByteBuffer numbers = ByteBuffer.wrap(ends).order(ByteOrder.nativeOrder());
    readEnd = new LibC.Descriptor(numbers.getInt());
    writeEnd = new LibC.Descriptor(numbers.getInt());
    var _ = LibC.FCNTL.succeeds(readEnd, F_SETPIPE_SZ, CAPACITY); // a smaller pipe is only slower
  }

  /** The end to pass to the other process. It is valid until {@link #closeWriteEnd}. */
  public LibC.Descriptor writeEnd() {
    return writeEnd;
  }

  /** Closes this process's copy, so that the stream ends when the other process closes its own. */
  public void closeWriteEnd() {
    if (hasWriteEnd) {
      hasWriteEnd = false;
      writeEnd.close();
    }
  }

  /**
   * Appends the bytes that arrive within a time to a file. Returns their number, or -1 at the
   * stream's end.
   *
   * @param maxBytes counts as at least 1, because only a move can find the end
   */
  public long moveTo(LibC.Descriptor file, long maxBytes, Duration wait) throws IOException {
    if (!readEnd.awaitReadable(wait)) {
      return 0;
    }
    long bytes =
        LibC.SPLICE.call(readEnd, 0, file, 0, Math.clamp(maxBytes, 1, CAPACITY), SPLICE_F_NONBLOCK);
    return bytes > 0 ? bytes : -1;
  }

  @Override
  public void close() {
    closeWriteEnd();
    readEnd.close();
  }
}
