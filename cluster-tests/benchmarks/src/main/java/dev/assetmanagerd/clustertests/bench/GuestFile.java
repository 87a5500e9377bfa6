package dev.assetmanagerd.clustertests.bench;

import static dev.assetmanagerd.clustertests.bench.VmFleet.MIB;
import static dev.assetmanagerd.clustertests.bench.VmFleet.PAGE;

import dev.assetmanagerd.storage.file.SparseFiles;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.BitSet;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.ThreadLocalRandom;
import java.util.stream.IntStream;

/**
 * The memory or the disk of a synthetic guest. Each page is a page of some sample data with a
 * unique stamp, so a file is cheap to write, and can be verified without a second copy. Not
 * thread-safe.
 */
final class GuestFile {
  private static final int PAGES_PER_MIB = MIB / PAGE;
  private static final byte[] ZEROS = new byte[PAGE];

  private final ByteBuffer sample;
  private final int mib;

  /** The stamps of the pages, for each MiB that has data. A page with the stamp 0 is zeros. */
  private final Map<Integer, long[]> stamps = new HashMap<>();

  private final BitSet dirty = new BitSet();
  private long nextStamp = ThreadLocalRandom.current().nextLong(1, 1L << 62);

  GuestFile(ByteBuffer sample, int mib) {
    this.sample = sample;
    this.mib = mib;
  }

  /** Returns real code and tables: the JDK's modules. */
  static ByteBuffer programSample() throws IOException {
    try (FileChannel file =
        FileChannel.open(Path.of(System.getProperty("java.home"), "lib", "modules"))) {
      return file.map(FileChannel.MapMode.READ_ONLY, 0, file.size());
    }
  }

  /** Returns data that does not compress, because it repeats only beyond zstd's window. */
  static ByteBuffer randomSample() {
    byte[] bytes = new byte[64 * MIB];
    ThreadLocalRandom.current().nextBytes(bytes);
    return ByteBuffer.wrap(bytes);
  }

  GuestFile copy() {
    GuestFile copy = new GuestFile(sample, mib);
    stamps.forEach((chunk, ofChunk) -> copy.stamps.put(chunk, ofChunk.clone()));
    copy.dirty.or(dirty);
    return copy;
  }

  int pages() {
    return mib * PAGES_PER_MIB;
  }

  void change(IntStream pages) {
    pages.forEach(page -> {
      long[] ofChunk =
          stamps.computeIfAbsent(page / PAGES_PER_MIB, chunk -> new long[PAGES_PER_MIB]);
      ofChunk[page % PAGES_PER_MIB] = nextStamp++;
      dirty.set(page);
    });
  }

  /** Writes every page, including zeros, as Firecracker does for a full snapshot. */
  void writeAll(Path path, boolean flush) throws IOException {
    dirty.set(0, pages());
    writeChanges(path, flush);
  }

  /** Writes the pages that have changed since the last write. */
  void writeChanges(Path path, boolean flush) throws IOException {
    ByteBuffer buffer = ByteBuffer.allocate(MIB);
    try (RandomAccessFile file = new RandomAccessFile(path.toFile(), "rw")) {
      if (file.length() == 0) {
        file.setLength((long) mib * MIB);
      }
      for (int from = dirty.nextSetBit(0); from >= 0; ) {
        int to = Math.min(dirty.nextClearBit(from), from + PAGES_PER_MIB);
        SparseFiles.writeAll(file.getChannel(), fill(buffer, from, to), (long) from * PAGE);
        from = dirty.nextSetBit(to);
      }
      if (flush) {
        file.getFD().sync();
      }
    }
    dirty.clear();
  }

  /** Compares every byte, except where the file has a hole and the guest has written nothing. */
  void verify(Path path) throws IOException {
    if (Files.size(path) != (long) mib * MIB) {
      throw new IOException(
          path + " has " + Files.size(path) + " bytes instead of " + mib + " MiB");
    }
    BitSet chunks = new BitSet();
    stamps.keySet().forEach(chunks::set);
    for (SparseFiles.Data data : SparseFiles.findData(path)) {
      chunks.set((int) (data.start() / MIB), (int) ((data.end() + MIB - 1) / MIB));
    }
    ByteBuffer expected = ByteBuffer.allocate(MIB);
    ByteBuffer found = ByteBuffer.allocateDirect(MIB);
    try (FileChannel file = FileChannel.open(path)) {
      for (int chunk : chunks.stream().toArray()) {
        file.read(found.clear(), (long) chunk * MIB);
        int at =
            found
                .flip()
                .mismatch(fill(expected, chunk * PAGES_PER_MIB, (chunk + 1) * PAGES_PER_MIB));
        if (at >= 0) {
          throw new IOException(
              path + " differs from its save at byte " + ((long) chunk * MIB + at));
        }
      }
    }
  }

  private ByteBuffer fill(ByteBuffer buffer, int fromPage, int toPage) {
    buffer.clear();
    for (int page = fromPage; page < toPage; page++) {
      long[] ofChunk = stamps.get(page / PAGES_PER_MIB);
      long stamp = ofChunk == null ? 0 : ofChunk[page % PAGES_PER_MIB];
      if (stamp == 0) {
        buffer.put(ZEROS);
      } else {
        int offset = (int) (stamp % (sample.capacity() / PAGE)) * PAGE;
        buffer.putLong(stamp).put(sample.slice(offset, PAGE - Long.BYTES));
      }
    }
    return buffer.flip();
  }
}
