package dev.assetmanagerd.storage.file;

import com.sun.jna.LastErrorException;
import com.sun.jna.Library;
import com.sun.jna.Native;
import com.sun.jna.NativeLong;
import com.sun.jna.Platform;
import org.jspecify.annotations.Nullable;
import org.slf4j.LoggerFactory;

/** The functions of the C library that the JDK does not offer. */
public interface LibC extends Library {
  /** Null if the library cannot be called. */
  @Nullable LibC INSTANCE = load();

  int AT_FDCWD = -100;
  int AT_SYMLINK_FOLLOW = 0x400;
  int ENXIO = 6;
  int SEEK_DATA = 3;
  int SEEK_HOLE = 4;
  int O_RDONLY = 0;
  int O_WRONLY = 1;
  int O_CLOEXEC = 0x80000; // the same on x86-64 and AArch64

  int open(String path, int flags) throws LastErrorException;

  int close(int fd);

  int ioctl(int fd, NativeLong request, int argument);

  long lseek(int fd, long offset, int whence) throws LastErrorException;

  int sync_file_range(int fd, long offset, long length, int flags) throws LastErrorException;

  int posix_fadvise(int fd, long offset, long length, int advice);

  long mmap(long address, long length, int protection, int flags, int fd, long offset);

  int mincore(long address, long length, byte[] pages);

  int munmap(long address, long length);

  int linkat(int fromDirectory, String from, int toDirectory, String to, int flags);

  int name_to_handle_at(int directory, String path, byte[] handle, int[] mount, int flags);

  int statfs(String path, long[] result);

  long getxattr(String path, String name, byte[] value, long size);

  int setxattr(String path, String name, byte[] value, long size, int flags);

  private static @Nullable LibC load() {
    if (!Platform.isLinux()) {
      return null;
    }
    try {
      return Native.load("c", LibC.class);
    } catch (LinkageError e) {
      // JNA first unpacks its own library, which it cannot load from a temporary directory that is
      // mounted noexec.
      LoggerFactory.getLogger(LibC.class)
          .warn(
              "The C library cannot be called, so files are copied and not cloned, and scrubbing"
                  + " may read from memory: {}",
              e.toString());
      return null;
    }
  }
}
