package dev.assetmanagerd.packing;

import com.google.common.io.ByteStreams;
import dev.assetmanagerd.base.Await;
import dev.assetmanagerd.base.Threads;
import dev.assetmanagerd.set.v1.Pack;
import dev.assetmanagerd.set.v1.SetFile;
import dev.assetmanagerd.storage.file.ByteSink;
import dev.assetmanagerd.storage.file.EarlyFlush;
import dev.assetmanagerd.storage.file.SparseFiles;
import dev.assetmanagerd.storage.file.SparseReader;
import dev.assetmanagerd.storage.place.DiffCopy;
import dev.assetmanagerd.storage.place.Diffs;
import dev.assetmanagerd.storage.stream.SparseDigest;
import java.io.BufferedOutputStream;
import java.io.ByteArrayOutputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.InputStream;
import java.io.RandomAccessFile;
import java.nio.ByteBuffer;
import java.nio.channels.Channels;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.Optional;
import java.util.concurrent.FutureTask;
import java.util.zip.CRC32C;
import java.util.zip.CheckedOutputStream;

/**
 * Packs a file, and expands it again. A pack has the pages in which a file differs from at most one
 * base. {@code docs/api/packs.md} describes the format.
 */
public final class Packs {
  public static final long MAX_FILE_BYTES = 1L << 40;
  static final int HEADER_BYTES = 89;
  private static final long MAGIC = 0x414d5041434b310aL; // "AMPACK1\n"
  private static final int DIGEST_BYTES = 32;

  /**
   * The bytes of a member that a pack builds on.
   *
   * @param packed whether it is a pack itself
   */
  public record Base(Path path, String checksum, boolean packed) {}

  /**
   * The bytes to pack.
   *
   * @param parent has the bytes between the ranges of the file; without one, those are zeros
   */
  public record Source(DiffCopy file, Optional<Path> parent) {
    public static Source of(Path file) throws IOException {
      return new Source(DiffCopy.whole(file), Optional.empty());
    }

    /** At least the bytes that are not zeros. */
    public long dataBytes() throws IOException {
      return Diffs.bytes(file.ranges())
          + (parent.isEmpty() ? 0 : SparseFiles.dataBytes(parent.get()));
    }

    private Segments open() throws IOException {
      return Segments.over(
          parent.isEmpty() ? Segments.none() : Segments.ofPlain(parent.get()), file);
    }
  }

  private interface Output {
    void write(ByteBuffer bytes, long position) throws IOException;
  }

  private record Measured(String sparseDigest, long dataBytes) {}

  private Packs() {}

  /** Returns the largest size of a pack. Its records make random bytes slightly larger. */
  public static long maxBytes(long dataBytes) {
    return dataBytes + dataBytes / 32 + 4096;
  }

  /** For a caller that stores so many zeros without packs. */
  public static Optional<String> warningOfZeros(long bytes) {
    return Optional.of(
            "the files have %d GiB of zeros, which nodes hash and S3 stores; packed files have none"
                .formatted(Math.round(bytes / 0x1p30)))
        .filter(any -> bytes >= 1L << 30);
  }

  /**
   * Writes a pack into an existing file, and describes it like {@link #describe}. If the file
   * differs from the base in more than half of its data, the pack gets no base.
   */
  public static SetFile write(Source source, Optional<Base> base, Path target) throws IOException {
    return write(source, base, target, ByteSink.NONE);
  }

  /**
   * Writes a pack over the blocks that the target has, and reads it back.
   *
   * @param written gets the bytes of the pack
   */
  public static SetFile write(Source source, Optional<Base> base, Path target, ByteSink written)
      throws IOException {
    CRC32C crc = new CRC32C();
    long size = source.file().sizeBytes();
    FutureTask<Measured> measuring =
        new FutureTask<>(
            () -> {
              try (Segments plain = source.open()) {
                return measure(plain, size, Long.MAX_VALUE, (bytes, at) -> {});
              }
            });
    Threads.start("pack-digest", measuring);
    try (FileChannel out = FileChannel.open(target, StandardOpenOption.WRITE)) {
      long limit = base.isEmpty() ? Long.MAX_VALUE : source.dataBytes() / 2;
      long changed = writeRecords(source, size, base, out, crc, limit);
      Measured whole = Await.result(measuring, Await.FOREVER, Await::asIo);
      Optional<Base> used = base.filter(any -> changed <= Math.min(limit, whole.dataBytes() / 2));
      if (!used.equals(base)) {
        var unused = writeRecords(source, size, used, out, crc, Long.MAX_VALUE);
      }
      ByteBuffer header =
          ByteBuffer.allocate(HEADER_BYTES)
              .putLong(MAGIC)
              .putLong(size)
              .putLong(whole.dataBytes())
              .put(HexFormat.of().parseHex(whole.sparseDigest()));
      used.ifPresent(
          one ->
              header
                  .put((byte) (one.packed() ? 2 : 1))
                  .put(HexFormat.of().parseHex(one.checksum())));
      SparseFiles.writeAll(out.truncate(out.position()), header.clear(), 0);
      written.write(header.clear());
      CRC32C found = new CRC32C();
      SparseReader.copy(target, HEADER_BYTES, Long.MAX_VALUE, written.andThen(found::update));
      if (found.getValue() != crc.getValue()) {
        throw new IOException(target + " does not have the bytes that were written to it");
      }
    } finally {
      measuring.cancel(true);
    }
    return describe(target);
  }

  /** Returns the bytes of the stored pages. Gives up once they exceed the limit. */
  private static long writeRecords(
      Source source, long size, Optional<Base> base, FileChannel target, CRC32C crc, long limit)
      throws IOException {
    crc.reset();
    DataOutputStream out =
        new DataOutputStream(
            new BufferedOutputStream(
                new CheckedOutputStream(
                    Channels.newOutputStream(target.position(HEADER_BYTES)), crc)));
    PackRecords records = new PackRecords();
    ByteArrayOutputStream record = new ByteArrayOutputStream();
    byte[] before = new byte[Segments.BYTES];
    byte[] after = new byte[Segments.BYTES];
    long changed = 0;
    try (Segments old = open(base);
        Segments now = source.open()) {
      for (long number = Math.min(old.next(0), now.next(0));
          number < Segments.count(size) && changed <= limit;
          number = Math.min(old.next(number + 1), now.next(number + 1))) {
        old.read(number, before);
        now.read(number, after);
        if (!Arrays.equals(before, after)) {
          record.reset();
          changed += records.write(before, after, new DataOutputStream(record));
          byte[] bytes = record.toByteArray();
          // The pack may become the only copy, so each record is expanded once.
          records.apply(ByteStreams.newDataInput(bytes), before);
          if (!Arrays.equals(before, after)) {
            throw new IOException(
                "the pack of " + source.file().path() + " does not expand to its bytes");
          }
          out.writeLong(number);
          out.write(bytes);
        }
      }
    }
    out.writeLong(Segments.END);
    out.flush();
    return changed;
  }

  /** Returns what the header of a pack says: the size of the file, and its {@code pack}. */
  public static SetFile describe(Path pack) throws IOException {
    ByteBuffer header;
    try (InputStream in = Files.newInputStream(pack)) {
      header = ByteBuffer.wrap(in.readNBytes(HEADER_BYTES));
    }
    if (header.remaining() < HEADER_BYTES || header.getLong() != MAGIC) {
      throw new BadPackException("it does not begin with the header of AMPACK1");
    }
    long size = header.getLong();
    Pack.Builder found =
        Pack.newBuilder()
            .setSizeBytes(Files.size(pack))
            .setDataBytes(header.getLong())
            .setSparseDigest(digest(header));
    int kind = header.get();
    if (size > MAX_FILE_BYTES
        || found.getDataBytes() < 0
        || found.getDataBytes() > size
        || kind < 0
        || kind > 2) {
      throw new BadPackException(
          "its header has %d bytes of data in a file of %d, and a base of kind %d; a file has at most 1 TiB"
              .formatted(found.getDataBytes(), size, kind));
    }
    return SetFile.newBuilder()
        .setSizeBytes(size)
        .setPack(found.setBaseChecksum(kind == 0 ? "" : digest(header)).setBasePacked(kind == 2))
        .build();
  }

  private static String digest(ByteBuffer header) {
    byte[] bytes = new byte[DIGEST_BYTES];
    header.get(bytes);
    return HexFormat.of().formatHex(bytes);
  }

  /**
   * Expands a pack into an empty file, and verifies the result. It writes at most the expected
   * {@code data_bytes}. After a failure, the caller deletes the file.
   */
  public static void expand(SetFile expected, Path pack, Optional<Path> base, Path target)
      throws IOException {
    Pack wanted = expected.getPack().toBuilder().clearBaseId().build();
    SetFile header = describe(pack);
    if (!header.getPack().equals(wanted) || header.getSizeBytes() != expected.getSizeBytes()) {
      throw new BadPackException("its header differs from the manifest");
    }
    try (Segments below =
            open(
                base.map(
                    path -> new Base(path, wanted.getBaseChecksum(), wanted.getBasePacked())));
        Segments in = new PackReader(pack, header.getSizeBytes(), below);
        RandomAccessFile out = new RandomAccessFile(target.toFile(), "rw");
        EarlyFlush flush = new EarlyFlush(target)) {
      out.setLength(header.getSizeBytes());
      if (!measure(
              in,
              header.getSizeBytes(),
              wanted.getDataBytes(),
              (bytes, at) -> {
                SparseFiles.write(out.getChannel(), bytes, at);
                flush.wrote(at, bytes.limit());
              })
          .sparseDigest()
          .equals(wanted.getSparseDigest())) {
        throw new BadPackException("the expanded file does not have its digest");
      }
    }
  }

  private static Segments open(Optional<Base> base) throws IOException {
    if (base.isEmpty()) {
      return Segments.none();
    }
    Path path = base.get().path();
    if (!base.get().packed()) {
      return Segments.ofPlain(path);
    }
    SetFile header = describe(path);
    if (!header.getPack().getBaseChecksum().isEmpty()) {
      throw new BadPackException("its base has a base");
    }
    return new PackReader(path, header.getSizeBytes(), Segments.none());
  }

  private static Measured measure(Segments in, long size, long maxDataBytes, Output copy)
      throws IOException {
    SparseDigest digest = new SparseDigest();
    byte[] segment = new byte[Segments.BYTES];
    long dataBytes = 0;
    long position = 0;
    for (long number = in.next(0); number < Segments.count(size); number = in.next(number + 1)) {
      in.read(number, segment);
      long start = number * Segments.BYTES;
      int length = (int) Math.min(Segments.BYTES, size - start);
      for (int at = 0; at < length; at += Segments.PAGE_BYTES) {
        dataBytes +=
            PackRecords.isZero(segment, at) ? 0 : Math.min(Segments.PAGE_BYTES, length - at);
      }
      if (dataBytes > maxDataBytes) {
        throw new BadPackException("it has more than its " + maxDataBytes + " bytes of data");
      }
      digest.writeZeros(start - position);
      digest.write(ByteBuffer.wrap(segment, 0, length));
      copy.write(ByteBuffer.wrap(segment, 0, length), start);
      position = start + length;
    }
    digest.writeZeros(size - position);
    return new Measured(digest.finish(), dataBytes);
  }
}
