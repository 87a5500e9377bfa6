package dev.assetmanagerd.storage.file;

import com.sun.jna.LastErrorException;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Objects;

/**
 * Lets the disk write a file while it is still being filled, so that the final flush has little
 * left to do. Not thread-safe.
 */
public final class EarlyWriteback implements AutoCloseable {
  private static final int SYNC_FILE_RANGE_WAIT = 1;
  private static final int SYNC_FILE_RANGE_WRITE = 2;
  static final long STEP_BYTES = 8 << 20;
  private static final int STEPS_AHEAD = 8;

  private final Path file;
  private int fd = -1;
  private final Deque<Long> stepEnds = new ArrayDeque<>();
  private long unstartedBytes;

  /**
   * Opens the file lazily, because loading the C library takes longer than flushing a small file.
   */
  public EarlyWriteback(Path file) {
    this.file = file;
  }

  /**
   * Reports a write, and starts writeback every few megabytes. Blocks if the disk is far behind.
   */
  public void wrote(long position, long length) throws IOException {
    unstartedBytes += length;
    LibC libC = unstartedBytes < STEP_BYTES ? null : LibC.INSTANCE;
    if (libC == null) {
      return;
    }
    unstartedBytes = 0;
    try {
      fd = fd < 0 ? libC.open(file.toString(), LibC.O_WRONLY | LibC.O_CLOEXEC) : fd;
    } catch (LastErrorException e) {
      return; // the final flush does all the work
    }
    stepEnds.add(position + length);
    try {
      libC.sync_file_range(fd, 0, position + length, SYNC_FILE_RANGE_WRITE);
      if (stepEnds.size() > STEPS_AHEAD) {
        libC.sync_file_range(fd, 0, stepEnds.remove(), SYNC_FILE_RANGE_WAIT);
      }
    } catch (LastErrorException e) {
      throw new IOException(e.getMessage(), e); // a later flush would not report it again
    }
  }

  @Override
  public void close() {
    if (fd >= 0) {
      Objects.requireNonNull(LibC.INSTANCE).close(fd);
      fd = -1;
    }
  }
}
