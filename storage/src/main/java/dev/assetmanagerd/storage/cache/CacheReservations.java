package dev.assetmanagerd.storage.cache;

import dev.assetmanagerd.base.Await;
import dev.assetmanagerd.base.DiskSpace;
import dev.assetmanagerd.base.DurableFiles;
import dev.assetmanagerd.storage.blob.Sha256;
import dev.assetmanagerd.storage.file.Defragmenter;
import dev.assetmanagerd.storage.file.FileExtents;
import dev.assetmanagerd.storage.file.Reflink;
import dev.assetmanagerd.storage.file.SparseCrc;
import dev.assetmanagerd.storage.file.SparseFiles;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.function.Function;

/**
 * Reserved cache space for files that the caller writes while a VM waits, as in a save or resume.
 * Reserving space may evict any file that is neither in use nor listed by {@code PinnedBlobs}.
 * Closing this object releases the reservation, but deletes no files. It can then be used again.
 * Thread-safe.
 */
public final class CacheReservations implements AutoCloseable {
  private static final long FEW_EXTENTS = 16_384;
  private static final long MIN_MEAN_EXTENT_BYTES = 32 << 10;
  private static final int DEFRAGMENTED_SHARE = 16;

  private final CacheFiles files;
  private final CacheContents contents;
  private final CacheEvictionPolicy space;
  private final Function<CacheEntry, LocalBlob> holder;
  private final int damagedBefore;
  private final List<ReservedCacheSpace> reserved = new CopyOnWriteArrayList<>();
  private volatile DiskSpace disk;

  CacheReservations(
      CacheFiles files,
      CacheContents contents,
      CacheEvictionPolicy space,
      Function<CacheEntry, LocalBlob> holder) {
    this.files = files;
    this.contents = contents;
    this.space = space;
    this.holder = holder;
    this.damagedBefore = contents.damagedFiles();
    this.disk = DiskSpace.at(files.directory());
  }

  /** Returns the caller's reservation on the cache's disk, which is empty at first. */
  public DiskSpace disk() {
    return disk;
  }

  /** Draws on space that the caller has reserved on the cache's disk. The caller closes that. */
  public void useDisk(DiskSpace reservation) {
    disk = reservation;
  }

  public long bytes() {
    return reserved.stream().mapToLong(one -> one.bytes).sum();
  }

  /** Whether the reservation could grow by {@code bytes} without evicting anything. */
  public boolean isFree(long bytes) {
    return contents.missing(bytes) <= 0 && missingOnDisk(bytes) <= 0;
  }

  /**
   * Whether optional data would fit without evicting an image, and still leave a quarter of the
   * cache available for required data.
   */
  public boolean hasPlentyFor(long bytes) {
    return space.hasSpareSpace(bytes + contents.maxBytes() / 4);
  }

  /**
   * Tries to reserve more space without waiting, and without evicting files that this host should
   * keep.
   */
  public synchronized boolean tryGrow(long bytes) {
    ReservedCacheSpace more = new ReservedCacheSpace(null, bytes);
    try {
      return space.tryReserve(more) && reserved.add(more);
    } catch (CacheFullException e) {
      return false;
    }
  }

  /** Reserves more space, evicting files or waiting for fetches and uploads to release theirs. */
  public synchronized void grow(long bytes, Duration timeout) throws IOException {
    ReservedCacheSpace more = new ReservedCacheSpace(null, bytes, true);
    long end = System.nanoTime() + timeout.toNanos();
    try {
      space.await(more, () -> System.nanoTime() - end > 0);
    } catch (InterruptedException e) {
      throw Await.interrupted("for room in the cache", e);
    }
    reserved.add(more);
    freeDisk(bytes);
  }

  /**
   * Tries to make {@code bytes} available on the disk. First deletes unused blobs and ready copies,
   * and then evicts other blobs.
   */
  public void freeDisk(long bytes) {
    if (missingOnDisk(bytes) > 0) {
      var _ = space.deleteSpares(files.directory());
    }
    long missing = missingOnDisk(bytes);
    if (missing > 0 && missing <= contents.bytesHeld()) {
      var _ = space.evict(missing, CachePriority.AWAITED);
    }
  }

  private long missingOnDisk(long bytes) {
    return bytes <= 0 ? 0 : bytes - disk.availableBytes();
  }

  /**
   * Sets the reservation to the space actually used. If the cache is then over its limit, it is
   * trimmed in the background.
   */
  public synchronized void resize(long bytes) {
    ReservedCacheSpace all = contents.exchange(reserved, bytes);
    reserved.clear();
    reserved.add(all);
  }

  /** Whether the cache's file system has reflinks. */
  public boolean canClone() {
    return files.canClone();
  }

  /** Whether cached files can be reflinked into a directory, which need not exist yet. */
  public boolean canCloneTo(Path directory) {
    try {
      return canClone()
          && Files.getAttribute(directory, "unix:dev")
              .equals(Files.getAttribute(files.directory(), "unix:dev"));
    } catch (NoSuchFileException e) {
      Path parent = directory.getParent();
      return parent != null && canCloneTo(parent);
    } catch (IOException e) {
      return false; // placing a file there reports the cause
    }
  }

  /**
   * Creates a temporary reflink for the caller to patch. Returns empty if that is unsupported, or
   * if earlier patches have fragmented the source so much that a fresh copy is better. If the
   * source has more than half of the allowed number of extents, a small part of the reflink is
   * defragmented, so that a series of small patches stays below the limit.
   */
  public Optional<Path> newClone(Path source) throws IOException {
    long extents = FileExtents.count(source);
    long dataBytes = extents > FEW_EXTENTS / 2 ? SparseFiles.dataBytes(source) : 0;
    long maxExtents = Math.max(FEW_EXTENTS, dataBytes / MIN_MEAN_EXTENT_BYTES);
    if (extents > maxExtents) {
      return Optional.empty();
    }
    Path clone = newFile();
    Files.delete(clone);
    if (!Reflink.ofPlatform().tryClone(source, clone)) {
      return Optional.empty();
    }
    long share = dataBytes / DEFRAGMENTED_SHARE;
    try {
      if (extents > maxExtents / 2 && missingOnDisk(2 * share) <= 0) {
        Defragmenter.rewrite(source, clone, share);
      }
      return Optional.of(clone);
    } catch (IOException e) {
      DurableFiles.discard(clone);
      return Optional
          .empty(); // a fresh copy does not need the source, and reports a lasting failure
    }
  }

  /** Creates a temporary file. If it is left behind, the next start deletes it. */
  public Path newFile() throws IOException {
    return files.newPartial();
  }

  /**
   * Hard-links a complete file into the cache, and shrinks this reservation by its size.
   *
   * @param sparseDigest the digest that the caller verified; empty if it verified the SHA-256
   * @param crc the {@link SparseCrc} of the verified content
   */
  public synchronized LocalBlob adopt(
      Path file, Sha256 name, String sparseDigest, int crc, boolean secret) throws IOException {
    return adopt(file, name, sparseDigest, OptionalInt.of(crc), secret);
  }

  /** Hard-links a complete file into the cache, for callers that may not know its CRC. */
  public synchronized LocalBlob adopt(
      Path file, Sha256 name, String sparseDigest, OptionalInt crc, boolean secret)
      throws IOException {
    Path link = files.newPartial();
    Files.delete(link);
    ReservedCacheSpace none = contents.exchange(List.of(), 0);
    CacheEntry entry;
    try {
      files.seal(Files.createLink(link, file), secret);
      entry = contents.publish(link, name, sparseDigest, none);
    } catch (IOException | RuntimeException e) {
      contents.giveBack(none);
      DurableFiles.discard(link);
      throw e;
    }
    entry.crc = crc;
    if (contents.damagedFiles() != damagedBefore) {
      contents.markUnverified(entry); // it may be a reflink of the damaged file
    }
    resize(Math.max(0, bytes() - entry.usedBytes));
    return holder.apply(entry);
  }

  /**
   * Saves the cache index now, so that the digests of newly added files survive a crash. A scrub
   * needs them.
   */
  public void saveIndex() {
    try {
      contents.saveIndex();
    } catch (IOException e) {
      // The cache tries again every few seconds, and logs the failure.
    }
  }

  @Override
  public synchronized void close() {
    reserved.forEach(contents::giveBack);
    reserved.clear();
  }
}
