package dev.assetmanagerd.storage.file;

import com.sun.jna.LastErrorException;
import com.sun.jna.Native;
import java.io.IOException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;

/** Reserves disk space without writing to it, so that other writers cannot use it up. */
public final class Preallocation {
  private static final int ENOSPC = 28;
  private static final int EDQUOT = 122;
  private static final int PUNCH_HOLE_AND_KEEP_SIZE = 3;

  static {
    if (LibC.INSTANCE != null) {
      Native.register(Preallocation.class, "c");
    }
  }

  private Preallocation() {}

  private static native int fallocate(int fd, int mode, long offset, long length)
      throws LastErrorException;

  /**
   * Allocates {@code bytes} for a file, creating it if necessary. On file systems without
   * preallocation, only checks that the space is currently free.
   *
   * @return false if the disk lacks the space; part of it may have been allocated anyway
   */
  public static boolean tryAllocate(Path file, long bytes) throws IOException {
    FileChannel.open(file, StandardOpenOption.CREATE, StandardOpenOption.WRITE).close();
    long missing = bytes - Files.size(file);
    // Check first, because a failing fallocate would briefly fill the disk.
    boolean free = missing <= file.toFile().getUsableSpace();
    LibC libC = LibC.INSTANCE;
    if (libC == null || !free || missing <= 0) {
      return free;
    }
    int fd = -1;
    try {
      fd = libC.open(file.toString(), LibC.O_WRONLY | LibC.O_CLOEXEC);
      return fallocate(fd, 0, 0, bytes) == 0;
    } catch (LastErrorException e) {
      return e.getErrorCode() != ENOSPC && e.getErrorCode() != EDQUOT;
    } finally {
      if (fd >= 0) {
        libC.close(fd);
      }
    }
  }

  /**
   * Turns a range of a file into zeros, and frees its blocks. Returns false if that is not
   * possible.
   */
  public static boolean tryPunchHole(Path file, long offset, long length) {
    LibC libC = LibC.INSTANCE;
    if (libC == null) {
      return false;
    }
    int fd = -1;
    try {
      fd = libC.open(file.toString(), LibC.O_WRONLY | LibC.O_CLOEXEC);
      return fallocate(fd, PUNCH_HOLE_AND_KEEP_SIZE, offset, length) == 0;
    } catch (LastErrorException e) {
      return false;
    } finally {
      if (fd >= 0) {
        libC.close(fd);
      }
    }
  }
}
