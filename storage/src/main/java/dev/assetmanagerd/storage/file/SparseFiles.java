package dev.assetmanagerd.storage.file;

import dev.assetmanagerd.base.DiskReserve;
import java.io.EOFException;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.ConcurrentHashMap;
import java.util.function.DoubleConsumer;
import java.util.function.IntPredicate;
import java.util.function.ToLongFunction;

/**
 * Files with holes: parts that read as zeros but take no space on the disk. Disk images consist
 * mostly of them. Thread-safe; blocks for I/O.
 */
public final class SparseFiles {
  /** The unit in which zeros are left out and blocks are compared. */
  public static final int BLOCK_BYTES = 4096;

  private static final int COPY_BYTES = 256 << 10;
  private static final ByteBuffer ZEROS = ByteBuffer.allocate(64 << 10);

  /**
   * A pool of idle copy buffers. New ones must be zeroed, and only the garbage collector frees
   * them.
   */
  private static final BlockingQueue<ByteBuffer> BUFFERS = new ArrayBlockingQueue<>(8);

  /** Caches the data ranges of files, because finding each range takes two system calls. */
  private static final Map<FileVersion, List<Data>> KNOWN_DATA = new ConcurrentHashMap<>();

  private static final int MAX_KNOWN_FILES = 100;
  private static final int MAX_KNOWN_PARTS = 10_000;

  /** Of {@link #findData}, at 16 bytes each. A guest decides how many holes its files have. */
  private static final int MAX_PARTS = 500_000;

  /**
   * The data ranges of a file changed more recently than this are not cached, because the file
   * could change again with the same timestamp.
   */
  private static final Duration SETTLED = Duration.ofSeconds(2);

  private SparseFiles() {}

  /** A range of a file that is not a hole. */
  public record Data(long start, long end) {
    public long bytes() {
      return end - start;
    }
  }

  /** Receives data together with its offset in the file. */
  interface DataSink {
    void write(ByteBuffer data, long position) throws IOException;
  }

  /**
   * Writes the remaining bytes of a buffer into a hole of a file, except blocks of zeros. Files
   * that grow need a {@link SparseAppender}.
   */
  public static void write(FileChannel file, ByteBuffer bytes, long position) throws IOException {
    withoutZeros(bytes, position, (data, at) -> writeAll(file, data, at));
  }

  /** Passes a buffer's content to the sink, skipping all-zero blocks. */
  static void withoutZeros(ByteBuffer bytes, long position, DataSink sink) throws IOException {
    int end = bytes.limit();
    long origin = position - bytes.position();
    int data = bytes.position(); // start of the data that is not yet written
    for (int at = data; at < end; ) {
      int next =
          (int) Math.min(end, (origin + at) / BLOCK_BYTES * BLOCK_BYTES + BLOCK_BYTES - origin);
      if (isZero(bytes, at, next)) {
        if (data < at) {
          sink.write(bytes.slice(data, at - data), origin + data);
        }
        data = next;
      }
      at = next;
    }
    if (data < end) {
      sink.write(bytes.slice(data, end - data), origin + data);
    }
    bytes.position(end);
  }

  public static void writeAll(FileChannel file, ByteBuffer bytes, long origin) throws IOException {
    while (bytes.hasRemaining()) {
      file.write(bytes, origin + bytes.position());
    }
  }

  /** Returns whether the remaining bytes are all zeros. */
  public static boolean isZero(ByteBuffer bytes) {
    for (int at = bytes.position(); at < bytes.limit(); at += BLOCK_BYTES) {
      if (!isZero(bytes, at, Math.min(bytes.limit(), at + BLOCK_BYTES))) {
        return false;
      }
    }
    return true;
  }

  /**
   * Returns a shared buffer of zeros, which callers must not modify. It is not read-only, because
   * digests would copy it.
   */
  static ByteBuffer zeros(long maxBytes) {
    return ZEROS.slice(0, (int) Math.min(maxBytes, ZEROS.capacity()));
  }

  /** Puts zeros into a buffer. */
  public static void putZeros(ByteBuffer target, int bytes) {
    for (int left = bytes; left > 0; left -= BLOCK_BYTES) {
      target.put(ZEROS.slice(0, Math.min(left, BLOCK_BYTES)));
    }
  }

  private static boolean isZero(ByteBuffer bytes, int start, int end) {
    return bytes.get(start) == 0
        && bytes.get(end - 1) == 0
        && bytes.slice(start, end - start).mismatch(ZEROS.slice(0, end - start)) < 0;
  }

  /**
   * Copies a file without its holes and blocks of zeros. Does not flush the copy.
   *
   * @param target does not exist yet
   * @return the size of both files
   * @throws SourceChangedException if the source changed its size meanwhile
   */
  public static long copy(Path source, Path target) throws IOException {
    return copy(source, target, done -> {});
  }

  /**
   * Like {@link #copy(Path, Path)}.
   *
   * @param progress receives the fraction of the data written so far, from 0 to 1
   */
  public static long copy(Path source, Path target, DoubleConsumer progress) throws IOException {
    try (FileChannel in =
            FileChannel.open(source, StandardOpenOption.READ, LinkOption.NOFOLLOW_LINKS);
        FileChannel out =
            FileChannel.open(target, StandardOpenOption.CREATE_NEW, StandardOpenOption.WRITE);
        EarlyWriteback flush = new EarlyWriteback(target)) {
      ByteBuffer buffer =
          Objects.requireNonNullElseGet(
              BUFFERS.poll(), () -> ByteBuffer.allocateDirect(COPY_BYTES));
      long size = copy(source, in, out, DiskReserve.onDataDisk(target), buffer, flush, progress);
      var _ = BUFFERS.offer(buffer);
      return size;
    }
  }

  private static long copy(
      Path source,
      FileChannel in,
      FileChannel target,
      DiskReserve reserve,
      ByteBuffer buffer,
      EarlyWriteback flush,
      DoubleConsumer progress)
      throws IOException {
    long size = in.size();
    if (size > 0) {
      writeAll(target, ByteBuffer.allocate(1), size - 1);
    }
    List<Data> parts = DiskStat.hasTrueHoles(source) ? reportedData(source) : findData(source);
    double all = (double) parts.stream().mapToLong(Data::bytes).sum();
    long done = 0;
    for (Data part : parts) {
      for (long at = part.start(); at < part.end(); at += buffer.limit()) {
        buffer.clear().limit((int) Math.min(buffer.capacity(), part.end() - at));
        if (in.read(buffer, at) <= 0) {
          throw new SourceChangedException(source, size, in.size());
        }
        reserve.beforeWrite(buffer.position());
        write(target, buffer.flip(), at);
        flush.wrote(at, buffer.limit());
        done += buffer.limit();
        progress.accept(done / all);
      }
    }
    if (in.size() != size) {
      throw new SourceChangedException(source, size, in.size());
    }
    return size;
  }

  /** Compares two files, skipping the ranges where both have holes. */
  public static boolean haveSameBytes(Path first, Path second) throws IOException {
    try (FileChannel one = FileChannel.open(first);
        FileChannel other = FileChannel.open(second)) {
      if (one.size() != other.size()) {
        return false;
      }
      List<Data> some = findData(first);
      List<Data> others = findData(second);
      ByteBuffer ofOne = ByteBuffer.allocate(COPY_BYTES);
      ByteBuffer ofOther = ByteBuffer.allocate(COPY_BYTES);
      long at = 0;
      for (int i = 0, j = 0; i < some.size() || j < others.size(); ) {
        boolean fromSome =
            j == others.size() || (i < some.size() && some.get(i).start() < others.get(j).start());
        Data part = fromSome ? some.get(i++) : others.get(j++);
        for (at = Math.max(at, part.start()); at < part.end(); at += ofOne.limit()) {
          int length = (int) Math.min(COPY_BYTES, part.end() - at);
          if (!fill(one, ofOne.clear().limit(length), at)
              || !fill(other, ofOther.clear().limit(length), at)
              || !ofOne.flip().equals(ofOther.flip())) {
            return false;
          }
        }
      }
      return true;
    }
  }

  /** Fills the buffer from the file. Returns false if the file ends first. */
  private static boolean fill(FileChannel file, ByteBuffer buffer, long origin) throws IOException {
    while (buffer.hasRemaining()) {
      if (file.read(buffer, origin + buffer.position()) < 0) {
        return false;
      }
    }
    return true;
  }

  /**
   * Returns how many bytes of a file are not in holes, which is about what it takes on the disk.
   */
  public static long dataBytes(Path file) throws IOException {
    long data = reportedData(file).stream().mapToLong(Data::bytes).sum();
    return Math.min(data, Files.size(file)); // the extents of a directory mean nothing
  }

  /** Takes the file system's word, and reads nothing. */
  private static List<Data> reportedData(Path file) throws IOException {
    FileVersion version = FileVersion.strict(file);
    List<Data> data = KNOWN_DATA.get(version);
    if (data != null) {
      return data;
    }
    Instant settled = Clock.systemUTC().instant().minus(SETTLED);
    data = findDataOrAll(file, /* trustsHoles= */ true);
    if (data.size() <= MAX_KNOWN_PARTS && version.time().toInstant().isBefore(settled)) {
      if (KNOWN_DATA.size() >= MAX_KNOWN_FILES) {
        KNOWN_DATA.clear();
      }
      KNOWN_DATA.put(version, data);
    }
    return data;
  }

  /**
   * Finds a file's data ranges. They include small holes if there are very many, and all holes if
   * those cannot be detected. Use it only to skip zeros.
   */
  public static List<Data> findData(Path file) throws IOException {
    return findDataOrAll(file, DiskStat.hasTrueHoles(file));
  }

  private static List<Data> findDataOrAll(Path file, boolean trustsHoles) throws IOException {
    try {
      return findData(file, count -> count <= MAX_PARTS, trustsHoles).ranges();
    } catch (IOException e) {
      return List.of(new Data(0, Files.size(file)));
    }
  }

  /**
   * Finds a file's data ranges, or throws if holes cannot be detected. Reads the holes, unless the
   * file system is known to report them correctly.
   *
   * @param mayHold whether there is memory for this many ranges
   */
  public static BoundedRanges findData(Path file, IntPredicate mayHold) throws IOException {
    return findData(file, mayHold, DiskStat.hasTrueHoles(file));
  }

  private static BoundedRanges findData(Path file, IntPredicate mayHold, boolean trustsHoles)
      throws IOException {
    BoundedRanges found = new BoundedRanges(mayHold);
    scan(
        file,
        0,
        range -> {
          found.add(range);
          return range.end();
        });
    return trustsHoles ? found : withDataInHoles(file, found, mayHold);
  }

  /** Reads what lies between the ranges, and adds the blocks that are not zeros. */
  static BoundedRanges withDataInHoles(Path file, BoundedRanges reported, IntPredicate mayHold)
      throws IOException {
    BoundedRanges found = new BoundedRanges(mayHold);
    ByteBuffer buffer = ByteBuffer.allocate(COPY_BYTES);
    try (FileChannel in = FileChannel.open(file)) {
      long at = 0;
      for (Data range : reported.ranges()) {
        addNonZeros(in, new Data(at, range.start()), buffer, found);
        found.add(range);
        at = range.end();
      }
      addNonZeros(in, new Data(at, in.size()), buffer, found);
    }
    return found;
  }

  private static void addNonZeros(FileChannel in, Data hole, ByteBuffer buffer, BoundedRanges found)
      throws IOException {
    for (long at = hole.start(); at < hole.end(); at += COPY_BYTES) {
      buffer.clear().limit((int) Math.min(COPY_BYTES, hole.end() - at));
      if (!fill(in, buffer, at)) {
        throw new EOFException("the file has shrunk while it was read");
      }
      withoutZeros(
          buffer.flip(), at, (data, start) -> found.add(new Data(start, start + data.remaining())));
    }
  }

  /** Returns false only if the offset is in a hole, or beyond the end. */
  public static boolean mayHaveDataAt(Path file, long offset) throws IOException {
    List<Data> next = new ArrayList<>();
    scan(
        file,
        offset,
        range -> {
          next.add(range);
          return Long.MAX_VALUE;
        });
    return !next.isEmpty() && next.getFirst().start() == offset;
  }

  /**
   * @param visitor gets each range, and returns the offset at which to go on
   */
  private static void scan(Path file, long from, ToLongFunction<Data> visitor) throws IOException {
    long size = Files.size(file); // or a file that keeps growing would have no end
    try (var fd = LibC.open(file, LibC.O_RDONLY)) {
      long at = from;
      do {
        long start = LibC.LSEEK.call(fd, at, LibC.SEEK_DATA);
        at = visitor.applyAsLong(new Data(start, LibC.LSEEK.call(fd, start, LibC.SEEK_HOLE)));
      } while (at < size);
    } catch (LibC.Failure e) {
      if (e.errno() == LibC.ENXIO) {
        return; // there is no more data
      }
      FileChannel.open(file).close(); // throws the JDK's exception for a missing file or permission
      throw new IOException("cannot find the holes of " + file + ": " + e.getMessage(), e);
    }
  }
}
