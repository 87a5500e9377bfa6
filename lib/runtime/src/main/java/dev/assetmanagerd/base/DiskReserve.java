package dev.assetmanagerd.base;

import java.io.FilterOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.FileSystemException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.concurrent.CopyOnWriteArrayList;

/**
 * Keeps a growing file from taking the last space of its disk. By default, uploads, the cache and
 * VM directories share a disk with the Raft log, and a node that cannot write its log stops. On an
 * agent, it leaves what {@link DiskSpace} keeps for guests and reservations. An instance is for one
 * thread at a time.
 */
public final class DiskReserve {
  /** Disks that are too small for a node keep an eighth of their size instead. */
  public static final long BYTES = 64L << 20;

  /** This many files can grow at once without any of them overlooking the reserve. */
  private static final int WRITERS = 64;

  /** The devices of this process's data directories. Only tests have more than one. */
  private static final List<Object> DATA_DISKS = new CopyOnWriteArrayList<>();

  /** A writer notices a new reservation after at most this many bytes. */
  private static final long MAX_UNCHECKED_BYTES = 4 << 20;

  private final Path file;
  private final DiskSpace shared;
  private final boolean keepsReserve;
  private long allowedBytes;

  public DiskReserve(Path file) {
    this(file, true);
  }

  private DiskReserve(Path file, boolean keepsReserve) {
    this.file = file;
    this.shared = DiskSpace.at(file);
    this.keepsReserve = keepsReserve;
  }

  /** Makes {@link #onDataDisk} apply to the disk of this directory, until the result is closed. */
  public static AutoCloseable protect(Path dataDirectory) throws IOException {
    Object device = deviceOf(dataDirectory);
    DATA_DISKS.add(device);
    return () -> DATA_DISKS.remove(device);
  }

  /** Whether an existing file is on the same file system as a node's data. */
  public static boolean isOnDataDisk(Path file) {
    try {
      return !DATA_DISKS.isEmpty() && DATA_DISKS.contains(deviceOf(file));
    } catch (IOException _) {
      return false; // writing to it reports the cause
    }
  }

  private static Object deviceOf(Path file) throws IOException {
    return Files.getAttribute(file, "unix:dev");
  }

  /**
   * For an existing file that may use all of its disk, unless a node's data or guests are there,
   * too.
   */
  public static DiskReserve onDataDisk(Path file) {
    var reserve = new DiskReserve(file, isOnDataDisk(file));
    reserve.allowedBytes = reserve.keepsReserve || reserve.shared.isShared() ? 0 : Long.MAX_VALUE;
    return reserve;
  }

  /** Creates a file whose writes leave the reserve of a node's data disk. */
  public static OutputStream newOutputStream(Path file) throws IOException {
    return new FilterOutputStream(Files.newOutputStream(file)) {
      private final DiskReserve reserve = onDataDisk(file);

      @Override
      public void write(int b) throws IOException {
        write(new byte[] {(byte) b}, 0, 1);
      }

      @Override
      public void write(byte[] bytes, int offset, int length) throws IOException {
        reserve.beforeWrite(length);
        out.write(bytes, offset, length);
      }
    };
  }

  /**
   * Call this before each write. Asks the file system more often as its space runs out.
   *
   * @throws FileSystemException if the write would leave less than the reserve
   */
  public void beforeWrite(long bytes) throws IOException {
    if (bytes > allowedBytes) {
      long size = file.toFile().getTotalSpace(); // 0 if the file system does not tell
      long reserve = keepsReserve ? Math.min(BYTES, size / 8) : 0;
      long spare = size == 0 ? Long.MAX_VALUE : file.toFile().getUsableSpace() - reserve;
      if (spare < bytes) {
        throw new FileSystemException(
            file.toString(), null, "No space left beyond a reserve of %d bytes".formatted(reserve));
      }
      long share = spare / WRITERS;
      if (size > 0 && shared.isShared()) {
        long available = shared.availableBytes();
        if (available < bytes) {
          throw new FileSystemException(
              file.toString(),
              null,
              "No space left beyond what is kept for guests and their saves");
        }
        share = Math.min(share, Math.min(available / WRITERS, MAX_UNCHECKED_BYTES));
      }
      allowedBytes = Math.max(bytes, share);
    }
    allowedBytes -= bytes;
  }
}
