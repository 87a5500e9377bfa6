package dev.assetmanagerd.packing;

import com.google.common.collect.ImmutableList;
import com.google.common.io.Closer;
import dev.assetmanagerd.set.v1.SetFile;
import dev.assetmanagerd.storage.file.EarlyFlush;
import dev.assetmanagerd.storage.file.Ranges;
import dev.assetmanagerd.storage.file.SparseFiles;
import dev.assetmanagerd.storage.file.SparseFiles.Data;
import dev.assetmanagerd.storage.place.DiffCopy;
import dev.assetmanagerd.storage.place.Diffs;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.BitSet;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Semaphore;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * A file whose bytes lie in several others, such as a base, a pack and a diff. Each layer replaces
 * some pages of those below it. Reading it so spares writing it. Immutable; blocks.
 */
public final class Layers {
  /** A burst of resumes ends sooner for most if the large files are written a few at a time. */
  private static final Semaphore LARGE_WRITES = new Semaphore(4, true);

  private static final long LARGE_BYTES = 16 << 20;

  /**
   * @param ranges null for a pack
   */
  private record Layer(Path path, @Nullable DiffCopy ranges) {}

  /**
   * The pages in which a file differs from another.
   *
   * @param crc the {@link SparseCrc} of the file as it was compared
   */
  public record Changes(List<Data> ranges, int crc) {}

  private final ImmutableList<Layer> layers;
  private final long sizeBytes;
  private final long dataBytes;

  private Layers(List<Layer> below, @Nullable Layer top, long sizeBytes, long dataBytes) {
    this.layers =
        Stream.concat(below.stream(), Stream.ofNullable(top))
            .collect(ImmutableList.toImmutableList());
    this.sizeBytes = sizeBytes;
    this.dataBytes = Math.min(sizeBytes, dataBytes);
  }

  static Layers zeros() {
    return new Layers(List.of(), null, 0, 0);
  }

  public static Layers of(Path plain) throws IOException {
    return of(DiffCopy.whole(plain));
  }

  /** Takes the bytes between the ranges for zeros. */
  public static Layers of(DiffCopy file) {
    return zeros().with(file);
  }

  /** The file that a pack stands for. Nothing verifies it. */
  public static Layers ofPack(Path pack, Optional<Path> base) throws IOException {
    SetFile header = Packs.describe(pack);
    Layers below = base.isEmpty() ? zeros() : ofBase(base.get(), header.getPack().getBasePacked());
    return new Layers(
        below.layers,
        new Layer(pack, null),
        header.getSizeBytes(),
        header.getPack().getDataBytes());
  }

  static Layers ofBase(Path base, boolean packed) throws IOException {
    if (packed && !Packs.describe(base).getPack().getBaseChecksum().isEmpty()) {
      throw new BadPackException("its base has a base");
    }
    return packed ? ofPack(base, Optional.empty()) : of(base);
  }

  /** Lays a diff over this file. */
  public Layers with(DiffCopy diff) {
    return new Layers(
        layers,
        new Layer(diff.path(), diff),
        diff.sizeBytes(),
        dataBytes + Diffs.bytes(diff.ranges()));
  }

  public long sizeBytes() {
    return sizeBytes;
  }

  /** At least the bytes that are not zeros. */
  public long dataBytes() {
    return dataBytes;
  }

  /** The parts that may have other bytes than zeros. Reads no pages. */
  public List<Data> data() throws IOException {
    List<Data> data = List.of();
    for (Layer layer : layers) {
      data =
          layer.ranges() != null
              ? Diffs.union(data, layer.ranges().ranges())
              : Diffs.union(
                  Diffs.without(data, Packs.pages(layer.path(), false)),
                  Packs.pages(layer.path(), true));
    }
    return Diffs.without(data, List.of(new Data(sizeBytes, Long.MAX_VALUE)));
  }

  /** Whether the other file is the lowest layer of this one. */
  boolean buildsOn(Layers other) throws IOException {
    return other.layers.size() == 1
        && layers.size() > 1
        && (layers.get(0).ranges() == null) == (other.layers.get(0).ranges() == null)
        && Files.isSameFile(layers.get(0).path(), other.layers.get(0).path());
  }

  /** Opens the layers, except for some lowest ones. */
  List<Segments> open(int skipped, Closer closer) throws IOException {
    List<Segments> open = new ArrayList<>();
    for (Layer layer : layers.subList(skipped, layers.size())) {
      open.add(
          closer.register(
              layer.ranges() == null ? new PackReader(layer.path()) : Segments.of(layer.ranges())));
    }
    return open;
  }

  /** Returns the {@link SparseCrc}. */
  public int crc() throws IOException {
    Checksums sums = new Checksums(sizeBytes, false);
    read(sums, part -> {});
    return sums.crc();
  }

  /** Compares this file with another of its size. */
  public Changes changesSince(Layers old) throws IOException {
    Checksums sums = new Checksums(sizeBytes, false);
    List<Data> ranges = new Ranges();
    SegmentLoop.run(
        Optional.of(old),
        this,
        (number, space) -> {
          Checksums.Part part = sums.measure(number, space.after);
          BitSet pages = new BitSet();
          for (int at = 0; at < part.bytes().limit(); at += Segments.PAGE_BYTES) {
            int end = Math.min(part.bytes().limit(), at + Segments.PAGE_BYTES);
            pages.set(
                at / Segments.PAGE_BYTES,
                !Arrays.equals(space.before, at, end, space.after, at, end));
          }
          return () -> {
            sums.add(part);
            addPages(ranges, number, pages, sizeBytes);
            return true;
          };
        });
    return new Changes(ranges, sums.crc());
  }

  static void addPages(List<Data> ranges, long segment, BitSet pages, long sizeBytes) {
    for (int page = pages.nextSetBit(0); page >= 0; page = pages.nextSetBit(page + 1)) {
      long start = segment * Segments.BYTES + (long) page * Segments.PAGE_BYTES;
      if (start < sizeBytes) {
        Diffs.append(ranges, start, Math.min(sizeBytes, start + Segments.PAGE_BYTES));
      }
    }
  }

  /** Replaces the content of a file, and returns its {@link SparseCrc}. Does not flush it. */
  public int writeTo(Path target) throws IOException {
    Checksums sums = new Checksums(sizeBytes, false);
    writeTo(target, sums, Long.MAX_VALUE);
    return sums.crc();
  }

  void writeTo(Path target, Checksums sums, long maxDataBytes) throws IOException {
    int permits = dataBytes > LARGE_BYTES ? 1 : 0;
    if (permits > 0) {
      LARGE_WRITES.acquireUninterruptibly();
    }
    try (RandomAccessFile out = new RandomAccessFile(target.toFile(), "rw");
        EarlyFlush flush = new EarlyFlush(target)) {
      if (out.length() > 0) {
        out.setLength(0);
      }
      out.setLength(sizeBytes);
      read(
          sums,
          part -> {
            if (sums.dataBytes() > maxDataBytes) {
              throw new BadPackException("it has more than its " + maxDataBytes + " bytes of data");
            }
            if (part.dataBytes() > 0) {
              SparseFiles.write(out.getChannel(), part.bytes(), part.start());
              flush.wrote(part.start(), part.bytes().limit());
            }
          });
    } finally {
      LARGE_WRITES.release(permits);
    }
  }

  private interface Output {
    void write(Checksums.Part part) throws IOException;
  }

  private void read(Checksums sums, Output output) throws IOException {
    SegmentLoop.run(
        Optional.empty(),
        this,
        (number, space) -> {
          Checksums.Part part = sums.measure(number, space.after);
          return () -> {
            sums.add(part);
            output.write(part);
            return true;
          };
        });
  }
}
