package dev.assetmanagerd.storage.file;

import com.sun.jna.LastErrorException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.ClosedChannelException;
import java.nio.channels.FileChannel;
import java.nio.channels.ReadableByteChannel;
import java.nio.file.Files;
import java.nio.file.OpenOption;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Reads a file, and makes up the zeros of its holes. Reading holes is slower, fills the page cache,
 * and sends them over the network from an NFS server. One thread reads; any thread may close it.
 */
public final class SparseReader implements ReadableByteChannel {
  /** For smaller files, loading the C library takes longer than it can save. */
  private static final long MIN_FILE_BYTES = 32 << 20;

  /** Smaller holes are read, which saves system calls. */
  private static final long MIN_HOLE_BYTES = 64 << 10;

  private final FileChannel file;

  /** A second descriptor of the file, because the JDK cannot look for holes. Or -1. */
  private int fd;

  private long position;

  /** Zeros come up to here, and then data up to {@link #dataEnd}. */
  private long holeEnd;

  private long dataEnd;

  private SparseReader(FileChannel file, int fd, long position) {
    this.file = file;
    this.fd = fd;
    this.position = position;
  }

  public static SparseReader open(Path path, long offset, OpenOption... options)
      throws IOException {
    BasicFileAttributes before = Files.readAttributes(path, BasicFileAttributes.class);
    FileChannel file = FileChannel.open(path, options);
    boolean large = before.isRegularFile() && before.size() >= MIN_FILE_BYTES;
    return new SparseReader(file, large ? descriptor(path, before.fileKey()) : -1, offset);
  }

  /** Returns -1 if the path has come to name another file, whose holes are other ones. */
  private static int descriptor(Path path, @Nullable Object fileKey) {
    LibC libC = LibC.INSTANCE;
    if (libC == null) {
      return -1;
    }
    int fd = -1;
    try {
      fd = libC.open(path.toString(), LibC.O_RDONLY | LibC.O_CLOEXEC);
      Path opened = Path.of("/proc/self/fd/" + fd);
      if (Objects.equals(
          fileKey, Files.readAttributes(opened, BasicFileAttributes.class).fileKey())) {
        return fd;
      }
    } catch (LastErrorException | IOException e) {
      // Then the holes are read.
    }
    if (fd >= 0) {
      libC.close(fd);
    }
    return -1;
  }

  /** Sets where the next read begins. */
  public void seek(long offset) {
    if (offset != position) {
      position = offset;
      holeEnd = 0;
      dataEnd = 0;
    }
  }

  @Override
  public int read(ByteBuffer target) throws IOException {
    if (!file.isOpen()) {
      throw new ClosedChannelException();
    }
    if (position >= dataEnd) {
      findData();
    }
    int bytes;
    if (position < holeEnd) {
      bytes = (int) Math.min(target.remaining(), holeEnd - position);
      SparseFiles.putZeros(target, bytes);
    } else {
      int most = (int) Math.min(target.remaining(), dataEnd - position);
      bytes = file.read(target.slice(target.position(), most), position);
      target.position(target.position() + Math.max(0, bytes));
    }
    position += Math.max(0, bytes);
    return bytes;
  }

  private synchronized void findData() throws IOException {
    holeEnd = position;
    dataEnd = Long.MAX_VALUE;
    LibC libC = fd < 0 ? null : LibC.INSTANCE;
    if (libC == null) {
      return;
    }
    try {
      long start = libC.lseek(fd, position, LibC.SEEK_DATA);
      dataEnd = Math.max(libC.lseek(fd, start, LibC.SEEK_HOLE), position + MIN_HOLE_BYTES);
      holeEnd = start;
    } catch (LastErrorException e) {
      if (e.getErrorCode() == LibC.ENXIO) {
        holeEnd = file.size();
      }
    }
  }

  @Override
  public boolean isOpen() {
    return file.isOpen();
  }

  @Override
  public synchronized void close() throws IOException {
    if (fd >= 0) {
      Objects.requireNonNull(LibC.INSTANCE).close(fd);
      fd = -1;
    }
    file.close();
  }
}
