package dev.assetmanagerd.storage.file;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.ClosedChannelException;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.OpenOption;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.nio.file.attribute.BasicFileAttributes;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/**
 * Reads a file, generating zeros for its holes instead of reading them. Reading holes is slower,
 * fills the page cache, and sends them over the network from an NFS server. One thread reads; any
 * thread may close it.
 */
public final class SparseReader implements SparseChannel {
  /** For smaller files, linking the C library takes longer than it can save. */
  private static final long MIN_FILE_BYTES = 32 << 20;

  /** Smaller holes are read, which saves system calls. */
  private static final long MIN_HOLE_BYTES = 64 << 10;

  private final FileChannel file;

  /**
   * A second descriptor for finding holes, which the JDK cannot do; null if holes are simply read.
   */
  private LibC.@Nullable Descriptor fd;

  private long position;

  /** The end of the current hole. Data follows up to {@link #dataEnd}. */
  private long holeEnd;

  private long dataEnd;
  private @Nullable DirectIoFile direct;
  private long directStart = -1;

  private SparseReader(FileChannel file, LibC.@Nullable Descriptor fd, long position) {
    this.file = file;
    this.fd = fd;
    this.position = position;
  }

  public static SparseReader open(Path path, long offset, OpenOption... options)
      throws IOException {
    BasicFileAttributes before = Files.readAttributes(path, BasicFileAttributes.class);
    FileChannel file = FileChannel.open(path, options);
    boolean large = before.isRegularFile() && before.size() >= MIN_FILE_BYTES;
    boolean skipsHoles = large && DiskStat.hasTrueHoles(path);
    return new SparseReader(file, skipsHoles ? descriptor(path, before.fileKey()) : null, offset);
  }

  /**
   * Opens a blob for sending. A large blob that is not in the page cache is read with direct I/O.
   */
  public static SparseReader openToSend(Path blob, long offset, OpenOption... options)
      throws IOException {
    SparseReader reader = open(blob, offset, options);
    long probe = Math.max(offset, DirectIoFile.CACHED_BYTES);
    if (reader.hasUncachedDataAt(
        probe - probe % DirectIoFile.BUFFER_BYTES + DirectIoFile.BUFFER_BYTES)) {
      reader.direct = DirectIoFile.open(blob, StandardOpenOption.READ);
    }
    return reader;
  }

  /**
   * Copies a file that is being verified.
   *
   * @param fromDrive whether to bypass the page cache. A reflink gets the bytes on the drive, whose
   *     damage cached pages would hide
   */
  public static void copyToCheck(Path path, boolean fromDrive, ByteSink sink, OpenOption... options)
      throws IOException {
    try (SparseReader in = open(path, 0, options)) {
      in.direct = fromDrive ? DirectIoFile.openToCheck(path) : null;
      if (fromDrive && in.direct == null) {
        PageCache.drop(path); // second best, because mapped pages stay
      }
      SparseChannel.copy(in, Long.MAX_VALUE, sink);
    }
  }

  private boolean hasUncachedDataAt(long offset) {
    try {
      return fd != null && PageCache.lacks(fd, LibC.LSEEK.call(fd, offset, LibC.SEEK_DATA));
    } catch (LibC.Failure _) {
      return false;
    }
  }

  /**
   * Opens a native descriptor for the file. Returns null on failure, or if the file was replaced
   * meanwhile.
   */
  private static LibC.@Nullable Descriptor descriptor(Path path, @Nullable Object fileKey) {
    LibC.Descriptor fd = null;
    try {
      fd = LibC.open(path, LibC.O_RDONLY);
      Path opened = Path.of("/proc/self/fd/" + fd.number());
      if (Objects.equals(
          fileKey, Files.readAttributes(opened, BasicFileAttributes.class).fileKey())) {
        return fd;
      }
    } catch (IOException _) {
      // Fall back to reading the holes.
    }
    if (fd != null) {
      fd.close();
    }
    return null;
  }

  /** Copies a range of a file to a sink, and returns the number of bytes copied. */
  @CanIgnoreReturnValue
  public static long copy(
      Path path, long offset, long maxBytes, ByteSink sink, OpenOption... options)
      throws IOException {
    try (SparseReader in = open(path, offset, options)) {
      return SparseChannel.copy(in, maxBytes, sink);
    }
  }

  /** Sets where the next read begins. */
  public void seek(long offset) {
    if (offset < position) {
      holeEnd = 0;
      dataEnd = 0;
    }
    position = offset;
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
      ByteBuffer room = target.slice(target.position(), most);
      bytes = direct == null ? file.read(room, position) : readDirect(room);
      target.position(target.position() + Math.max(0, bytes));
    }
    position += Math.max(0, bytes);
    return bytes;
  }

  @Override
  public long skipZeros(long maxBytes) throws IOException {
    if (position >= dataEnd) {
      findData();
    }
    long count = Math.max(0, Math.min(maxBytes, holeEnd - position));
    position += count;
    return count;
  }

  private synchronized int readDirect(ByteBuffer target) throws IOException {
    if (direct == null) {
      throw new ClosedChannelException();
    }
    ByteBuffer buffer = direct.buffer();
    int at = (int) (position % DirectIoFile.BUFFER_BYTES);
    if (directStart != position - at) {
      directStart = -1;
      direct.channel().read(buffer.clear(), position - at);
      directStart = position - at;
    }
    int bytes = Math.min(target.remaining(), buffer.position() - at);
    if (bytes <= 0) {
      return file.read(target, position);
    }
    target.put(buffer.slice(at, bytes));
    return bytes;
  }

  private synchronized void findData() throws IOException {
    holeEnd = position;
    dataEnd = Long.MAX_VALUE;
    if (fd == null) {
      return;
    }
    try {
      long start = LibC.LSEEK.call(fd, position, LibC.SEEK_DATA);
      dataEnd = Math.max(LibC.LSEEK.call(fd, start, LibC.SEEK_HOLE), position + MIN_HOLE_BYTES);
      holeEnd = start;
    } catch (LibC.Failure e) {
      if (e.errno() == LibC.ENXIO) {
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
    if (fd != null) {
      fd.close();
      fd = null;
    }
    file.close();
    if (direct != null) {
      DirectIoFile open = direct;
      direct = null;
      open.close();
    }
  }
}
