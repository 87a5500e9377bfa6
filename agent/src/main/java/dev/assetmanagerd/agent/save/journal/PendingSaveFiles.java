package dev.assetmanagerd.agent.save.journal;

import com.google.common.base.Ascii;
import com.google.common.collect.ImmutableSet;
import com.google.common.collect.Sets;
import com.google.common.io.MoreFiles;
import com.google.errorprone.annotations.CanIgnoreReturnValue;
import com.google.protobuf.ByteString;
import dev.assetmanagerd.agent.catalog.ChecksummedFiles;
import dev.assetmanagerd.agent.save.inventory.JournalMessages;
import dev.assetmanagerd.agent.v1.SaveEntry;
import dev.assetmanagerd.agent.v1.SaveEntry.Checksum;
import dev.assetmanagerd.agent.v1.SaveEntry.Linked;
import dev.assetmanagerd.base.DiskSpace;
import dev.assetmanagerd.base.DurableFiles;
import dev.assetmanagerd.manifest.Manifests;
import dev.assetmanagerd.packing.BadPackException;
import dev.assetmanagerd.packing.PackSizeThresholds;
import dev.assetmanagerd.storage.cache.BlobCache;
import dev.assetmanagerd.storage.cache.CacheReservations;
import dev.assetmanagerd.storage.cache.HeldFile;
import dev.assetmanagerd.storage.cache.LocalBlob;
import dev.assetmanagerd.storage.file.DiskFailure;
import dev.assetmanagerd.storage.file.Preallocation;
import dev.assetmanagerd.storage.file.SparseCrc;
import dev.assetmanagerd.storage.file.SparseFiles;
import dev.assetmanagerd.storage.file.SparseReader;
import dev.assetmanagerd.storage.place.DiffCopy;
import dev.assetmanagerd.storage.stream.ContentDigests;
import io.grpc.StatusRuntimeException;
import java.io.EOFException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The files of a pending save. They include hard links to all that it takes from its parent, so it
 * needs neither the cluster nor the rest of the cache. Thread-safe.
 */
public final class PendingSaveFiles {

  private static final Logger log = LoggerFactory.getLogger(PendingSaveFiles.class);

  /** The forms in which a file of the set can be here. */
  public enum Form {
    PLAIN,
    DIFF,
    /** The parent's file: an inherited one, or what a diff is merged onto. */
    LINK,
    /** Instead of that link: the parent's pack, and the members below it. */
    LINK_PACK,
    LINK_BASE,
    /** One diff of a {@link DiffChain}, and its description. */
    LINK_DIFF,
    LINK_RANGES,
    /**
     * Keeps space on the disk for a merge or for the parent's table, and is deleted just before
     * that is written.
     */
    RESERVE,
    /** Keeps the space that the pack is written into. */
    PACKING,
    PACK,
    /** The page table of a layered pack. */
    TABLE,
    /**
     * A diff and its parent in one reflink. It only saves work, so it is not flushed, and a restart
     * ignores it.
     */
    CLONE,
    /** Becomes one of the {@link DiskReferences} when the save is accepted. */
    REFERENCE
  }

  /** Marks a directory whose save is not accepted yet, or has ended. A start deletes it. */
  private static final String DISPOSABLE = "disposable";

  private static final ImmutableSet<String> COUNTED =
      ImmutableSet.of("plain", "diff", "pack", "table");

  public final CacheReservations reservations;
  public final VerifiedPendingFiles trusted;
  final PackSizeThresholds sizes;

  /** Why the last read of a file has failed, by its name in the set. */
  final Map<String, StatusRuntimeException> losses = new ConcurrentHashMap<>();

  private final Path directory;
  private final AtomicInteger holders = new AtomicInteger(1);

  /** By the names of the files in the directory. */
  private final Map<String, Checksum> checksums;

  /** By the names of the files of the set. */
  private final Map<String, Linked> linked;

  PendingSaveFiles(Path directory, BlobCache cache, SaveEntry entry, PackSizeThresholds sizes) {
    this.directory = directory;
    this.reservations = cache.reservations();
    this.trusted = new VerifiedPendingFiles(sizes, cache);
    this.sizes = sizes;
    this.checksums = new ConcurrentHashMap<>(entry.getChecksumsMap());
    this.linked = new ConcurrentHashMap<>(entry.getLinkedMap());
    for (String name :
        Sets.difference(entry.getDiffsMap().keySet(), entry.getLinkedMap().keySet())) {
      linked.put(name, linkedByOlderProgram(name));
    }
  }

  private Linked linkedByOlderProgram(String name) {
    boolean packed = isKnown(DiffParentFile.Slot.of(name, /* packed= */ true, 0));
    int members = 1;
    while (isKnown(DiffParentFile.Slot.of(name, packed, members))) {
      members++;
    }
    return Linked.newBuilder().setPacked(packed).setMembers(members).build();
  }

  private boolean isKnown(DiffParentFile.Slot slot) {
    return checksum(slot.name(), slot.form()).isPresent()
        || Files.exists(path(slot.name(), slot.form()));
  }

  /** One plain file, unless something else is recorded. */
  Linked linked(String name) {
    return linked.getOrDefault(name, Linked.newBuilder().setMembers(1).build());
  }

  void setLinked(String name, Linked links) {
    linked.put(name, links);
  }

  /** Adds what a restart must know about the files. */
  @CanIgnoreReturnValue
  SaveEntry.Builder describeIn(SaveEntry.Builder entry) {
    return entry.putAllChecksums(checksums).putAllLinked(linked);
  }

  public Path directory() {
    return directory;
  }

  public Path path(String name, Form form) {
    return directory.resolve(fileName(name, form));
  }

  /**
   * A name for one of several things that belong to a file. No file of a set has a slash in its
   * name.
   */
  public static String part(String name, Object which) {
    return name + "/" + which;
  }

  private String fileName(String name, Form form) {
    // After a downgrade, an agent would skip the earlier diffs. If it finds no link, it fetches the
    // parent instead.
    boolean hidden = (form == Form.LINK || form == Form.LINK_PACK) && linked(name).getDiffs() > 0;
    return Manifests.checksum(ByteString.copyFromUtf8(hidden ? part(name, "chained") : name))
        + "."
        + Ascii.toLowerCase(form.name());
  }

  public static long modifiedNanos(Path file) throws IOException {
    return Files.getLastModifiedTime(file).to(TimeUnit.NANOSECONDS);
  }

  public Optional<Checksum> checksum(String name, Form form) {
    return Optional.ofNullable(checksums.get(fileName(name, form)));
  }

  /** Records a file's checksum. The journal saves that with the next change of the entry. */
  public void expect(String name, Form form, Checksum checksum) {
    checksums.put(fileName(name, form), checksum);
  }

  public void expect(String name, Form form, int crc) {
    expect(name, form, checksumOf(crc));
  }

  public static Checksum checksumOf(int crc) {
    return Checksum.newBuilder().setSparseCrc(crc).build();
  }

  /** Reads a file. Without a checksum, the file only has to exist. */
  public boolean isIntact(String name, Form form) throws IOException {
    return matches(
        path(name, form), form, checksum(name, form).orElse(Checksum.getDefaultInstance()));
  }

  boolean matches(Path file, Form form, Checksum expected) throws IOException {
    // VMs get hard links or reflinks of these two forms, so both memory and drive must be right.
    boolean fromDrive =
        (form == Form.PLAIN || form == Form.LINK)
            && reservations.canClone()
            && trusted.doubts(file);
    boolean intact =
        holds(() -> reads(file, false, expected) && (!fromDrive || reads(file, true, expected)));
    if (!intact || fromDrive || !reservations.canClone()) {
      trusted.report(file, intact);
    }
    return intact;
  }

  private static boolean reads(Path file, boolean fromDrive, Checksum expected) throws IOException {
    return switch (expected.getKindCase()) {
      case SPARSE_CRC ->
          (fromDrive ? SparseCrc.onDrive(file) : SparseCrc.of(file)) == expected.getSparseCrc();
      case SPARSE_DIGEST, SHA256 ->
          ContentDigests.matches(
              sink -> SparseReader.copyToCheck(file, fromDrive, sink),
              expected.getSha256(),
              expected.getSparseDigest());
      case KIND_NOT_SET -> Files.exists(file);
    };
  }

  public interface Check {
    boolean run() throws IOException;
  }

  /** Runs a check, which also fails if damage keeps it from reading its files. */
  public static boolean holds(Check check) throws IOException {
    try {
      return check.run();
    } catch (IOException e) {
      if (e instanceof NoSuchFileException
          || e instanceof EOFException
          || e instanceof BadPackException
          || DiskFailure.of(e) == DiskFailure.IO_ERROR) {
        return false;
      }
      throw e;
    }
  }

  /** Takes space on the disk for a file that is written later. Returns false if there is none. */
  public boolean tryReserve(String name, Form form, long bytes) throws IOException {
    Path file = path(name, form);
    long missing = bytes - file.toFile().length();
    reservations.freeDisk(missing);
    try (DiskSpace space = reservations.disk().tryTake(missing).orElse(null)) {
      return space != null && Preallocation.tryAllocate(file, bytes);
    }
  }

  public DiffCopy diff(SaveEntry entry, String name) {
    return new DiffCopy(
        path(name, Form.DIFF),
        JournalMessages.ranges(entry.getDiffsOrThrow(name)),
        JournalMessages.file(entry.getContent(), name).orElseThrow().getSizeBytes());
  }

  /** Flushes what was taken from the VM and its parent. */
  void flush() throws IOException {
    for (Path file : DurableFiles.list(directory, "*.{plain,diff,link,link_pack,link_base}")) {
      DurableFiles.syncFile(file);
    }
    DurableFiles.syncDirectory(directory);
    DurableFiles.syncDirectory(DurableFiles.directoryOf(directory));
  }

  /**
   * Sets the reservation in the cache to the size of the files. Links and reserved space do not
   * count.
   */
  public synchronized void recount() throws IOException {
    long bytes = 0;
    for (Path file : ChecksummedFiles.list(directory)) {
      bytes += COUNTED.contains(MoreFiles.getFileExtension(file)) ? SparseFiles.dataBytes(file) : 0;
    }
    reservations.resize(bytes);
  }

  /** Keeps the files until the result is closed. The caller must have retained them. */
  public LocalBlob held(Path file) {
    holders.incrementAndGet();
    return new HeldFile(file, fromDrive -> !trusted.distrust(file), this::release);
  }

  static Path disposableMark(Path directory) {
    return directory.resolve(DISPOSABLE);
  }

  /** Deletes the mark last, so that the next start knows what a crash has left. */
  static void delete(Path directory) throws IOException {
    for (Path file : ChecksummedFiles.list(directory)) {
      if (!file.endsWith(DISPOSABLE)) {
        DurableFiles.deleteRecursively(file);
      }
    }
    DurableFiles.deleteRecursively(directory);
  }

  /** Keeps the files until {@link #release}. Returns false if they are gone. */
  public boolean retain() {
    return holders.getAndUpdate(count -> count == 0 ? 0 : count + 1) > 0;
  }

  /** Their creator holds the files, too. The last holder deletes them. */
  public void release() {
    if (holders.decrementAndGet() == 0) {
      try (reservations) {
        delete(directory);
      } catch (IOException e) {
        log.warn("cannot delete {}: {}", directory, e.toString());
      }
    }
  }
}
