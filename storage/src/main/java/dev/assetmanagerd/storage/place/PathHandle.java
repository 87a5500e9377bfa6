package dev.assetmanagerd.storage.place;

import dev.assetmanagerd.base.DurableFiles;
import dev.assetmanagerd.storage.file.DiskStat;
import dev.assetmanagerd.storage.file.LibC;
import java.io.IOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A directory or file that is held open, so that renaming or linking cannot make its path lead
 * elsewhere: {@link #path()} goes through the descriptor, {@code /proc/self/fd/N}. Symbolic links
 * are not followed. The file is not opened for reading, so that a FIFO or a device can be
 * recognised first.
 *
 * <p>Without {@code /proc}, as on other systems than Linux, this is only the given path. A warning
 * is logged then. Thread-safe.
 */
final class PathHandle implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(PathHandle.class);
  private static final Path DESCRIPTORS = Path.of("/proc/self/fd");

  private static final int ENOENT = 2;
  private static final int EAGAIN = 11;
  private static final int EACCES = 13;
  private static final int O_CREAT_EXCL = 0xc0;
  private static final int O_PATH = 0x200000;
  private static final int F_SETSIG = 10;
  private static final int F_SETLEASE = 1024;
  private static final int F_RDLCK = 0;
  private static final int F_WRLCK = 1;
  private static final int F_UNLCK = 2;
  private static final int SIGURG = 23;

  /** The value of this flag depends on the CPU architecture. */
  private static final int O_NOFOLLOW =
      Set.of("aarch64", "ppc64le").contains(System.getProperty("os.arch")) ? 0x8000 : 0x20000;

  private static final boolean HAS_DESCRIPTORS = Files.isDirectory(DESCRIPTORS);

  private final Path name;
  private final Path path;
  private final LibC.@Nullable Descriptor descriptor;
  private final AtomicBoolean closed = new AtomicBoolean();
  private boolean opened;

  private PathHandle(Path name, Path path, LibC.@Nullable Descriptor descriptor) {
    this.name = name;
    this.path = path;
    this.descriptor = descriptor;
  }

  static {
    if (!HAS_DESCRIPTORS) {
      log.warn(
          "Directories cannot be held open while files are placed in them, so their owners must be"
              + " trusted not to replace anything meanwhile");
    }
  }

  /**
   * Opens a handle to a file or directory. The path may start with the path of another handle.
   *
   * @param name the path to show in messages
   * @throws NoSuchFileException if the path does not exist
   */
  static PathHandle of(Path path, Path name) throws IOException {
    if (!HAS_DESCRIPTORS) {
      return new PathHandle(name, path, null);
    }
    try {
      var descriptor = LibC.open(path, O_PATH | O_NOFOLLOW);
      return new PathHandle(
          name, DESCRIPTORS.resolve(Integer.toString(descriptor.number())), descriptor);
    } catch (LibC.Failure e) {
      if (e.errno() == ENOENT) {
        throw new NoSuchFileException(name.toString());
      }
      throw new FileSystemException(name.toString(), null, e.getMessage());
    }
  }

  /** Like {@link #of}, but returns null if the path does not exist. */
  static @Nullable PathHandle ofAny(Path path, Path name) throws IOException {
    try {
      PathHandle held = of(path, name);
      if (held.descriptor == null && !Files.exists(path, LinkOption.NOFOLLOW_LINKS)) {
        return null;
      }
      return held;
    } catch (NoSuchFileException e) {
      return null;
    }
  }

  /** Creates an empty file in this directory, which only its owner can use, and keeps it open. */
  PathHandle create(String fileName) throws IOException {
    int flags = O_CREAT_EXCL | LibC.O_RDWR | LibC.O_CLOEXEC;
    try {
      var created = new LibC.Descriptor((int) LibC.OPEN.call(path.resolve(fileName), flags, 0600));
      PathHandle file =
          new PathHandle(
              name.resolve(fileName), DESCRIPTORS.resolve("" + created.number()), created);
      file.opened = true;
      return file;
    } catch (LibC.Failure e) {
      throw new FileSystemException(name.resolve(fileName).toString(), null, e.getMessage());
    }
  }

  LibC.Descriptor descriptor() {
    return Objects.requireNonNull(descriptor);
  }

  /** Opens a handle to an entry of this directory. */
  PathHandle child(Path fileName) throws IOException {
    return of(path.resolve(fileName), name.resolve(fileName));
  }

  /** Returns a path that is valid until this handle is closed. */
  Path path() {
    return path;
  }

  /**
   * Returns the path of a regular file, which from now on can be opened for reading without
   * waiting. A file's owner can delay each open by 45 s with a write lease, but gets none while the
   * file is open. So the handle keeps it open.
   *
   * @throws PlacementException if the file has such a lease
   */
  synchronized Path readable() throws IOException {
    if (!opened) {
      reopen(LibC.O_RDONLY);
    }
    return path;
  }

  /** Like {@link #readable}, but also keeps off read leases, which delay opens for writing. */
  synchronized void keepWritable() throws IOException {
    reopen(LibC.O_RDWR);
  }

  private void reopen(int access) throws IOException {
    if (descriptor == null) {
      return;
    }
    try (var fd = LibC.open(path, access | LibC.O_NONBLOCK)) {
      LibC.DUP3.call(fd, descriptor, LibC.O_CLOEXEC);
      opened = true;
    } catch (LibC.Failure e) {
      throw switch (e.errno()) {
        case EAGAIN ->
            new PlacementException(
                PlacementException.Reason.LEASED,
                name,
                "cannot be opened, because another process holds a lease on it; /proc/locks names that process",
                null);
        case EACCES -> new AccessDeniedException(name.toString());
        default -> new FileSystemException(name.toString(), null, e.getMessage());
      };
    }
  }

  /**
   * Whether no process has a regular file open or mapped, except through this handle. Only then
   * does the kernel grant a write lease, which for another user's file takes CAP_LEASE.
   */
  VmFile.Use use() {
    return tryLease(F_WRLCK);
  }

  /**
   * Whether a process certainly has a regular file open for writing, which rules out a read lease.
   */
  boolean hasWriter() {
    return tryLease(F_RDLCK) == VmFile.Use.OPEN;
  }

  private synchronized VmFile.Use tryLease(int type) {
    try {
      var _ = readable();
      if (descriptor == null) {
        return VmFile.Use.UNKNOWN;
      }
      // Opening a leased file signals the holder. The default, SIGIO, would end this process.
      LibC.FCNTL.call(descriptor, F_SETSIG, SIGURG);
      LibC.FCNTL.call(descriptor, F_SETLEASE, type);
      LibC.FCNTL.call(descriptor, F_SETLEASE, F_UNLCK);
      return VmFile.Use.UNUSED;
    } catch (IOException e) {
      // NFS refuses a lease in the same way if it merely lacks a delegation.
      return e instanceof LibC.Failure failure
              && failure.errno() == EAGAIN
              && DiskStat.of(path).filter(DiskStat::isNfs).isEmpty()
          ? VmFile.Use.OPEN
          : VmFile.Use.UNKNOWN;
    }
  }

  boolean isUnused() {
    return use() == VmFile.Use.UNUSED;
  }

  /** Flushes a directory, or a file that is {@link #readable}. */
  void flush() throws IOException {
    DurableFiles.syncDirectory(path); // unlike syncFile, this follows the descriptor's link
  }

  /** Returns the original path, for messages. */
  Path name() {
    return name;
  }

  /**
   * Reads the type and attributes of the file or directory.
   *
   * @throws NoSuchFileException if this handle has no descriptor, and its path no longer exists
   */
  Inode inode() throws IOException {
    return descriptor == null
        ? Inode.read(path, Set.of(LinkOption.NOFOLLOW_LINKS))
        : Inode.read(path, Set.of());
  }

  /** Closes the descriptor only once, because its number may be reused afterwards. */
  @Override
  public void close() {
    if (descriptor != null && closed.compareAndSet(false, true)) {
      descriptor.close();
    }
  }
}
