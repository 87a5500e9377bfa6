package dev.assetmanagerd.storage.cache;

import dev.assetmanagerd.base.Await;
import dev.assetmanagerd.base.DurableFiles;
import dev.assetmanagerd.storage.blob.Sha256;
import dev.assetmanagerd.storage.file.Extents;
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
 * Room in a cache for files that a VM waits for, and that the caller writes itself. It displaces
 * all files that nobody holds. Closing it deletes nothing. Thread-safe.
 */
public final class CacheRoom implements AutoCloseable {
  private static final long FEW_EXTENTS = 16_384;
  private static final long MIN_MEAN_EXTENT_BYTES = 32 << 10;

  private final CacheFiles files;
  private final CacheContents contents;
  private final CacheSpace space;
  private final Function<CacheEntry, LocalBlob> holder;
  private final List<Reservation> reserved = new CopyOnWriteArrayList<>();

  CacheRoom(
      CacheFiles files,
      CacheContents contents,
      CacheSpace space,
      Function<CacheEntry, LocalBlob> holder) {
    this.files = files;
    this.contents = contents;
    this.space = space;
    this.holder = holder;
  }

  public long bytes() {
    return reserved.stream().mapToLong(one -> one.bytes).sum();
  }

  /** Whether it could grow without evicting anything. */
  public boolean isFree(long bytes) {
    return contents.missing(bytes) <= 0 && missingOnDisk(bytes) <= 0;
  }

  /**
   * For bytes that the caller can do without. They displace no image, and leave a quarter of the
   * cache to those who cannot.
   */
  public boolean hasPlentyFor(long bytes) {
    return space.hasSpareRoom(bytes + contents.maxBytes() / 4);
  }

  /** Grows only at the expense of files that nobody has asked this host to keep. */
  public synchronized boolean tryGrow(long bytes) {
    Reservation more = new Reservation(null, bytes);
    try {
      return space.tryReserve(more) && reserved.add(more);
    } catch (CacheFullException e) {
      return false;
    }
  }

  /** Grows, and waits for fetches and uploads that have the room. */
  public synchronized void grow(long bytes, Duration timeout) throws IOException {
    Reservation more = new Reservation(null, bytes, true);
    long end = System.nanoTime() + timeout.toNanos();
    try {
      space.await(more, () -> System.nanoTime() - end > 0);
    } catch (InterruptedException e) {
      throw Await.interrupted("for room in the cache", e);
    }
    reserved.add(more);
    freeDisk(bytes);
  }

  /** Deletes spare files, and then evicts others, if the disk lacks these bytes. */
  public void freeDisk(long bytes) {
    if (missingOnDisk(bytes) > 0) {
      var unused = space.deleteSpares(files.directory());
    }
    long missing = missingOnDisk(bytes);
    if (missing > 0 && missing <= contents.bytesHeld()) {
      var unused = space.evict(missing, Worth.AWAITED);
    }
  }

  private long missingOnDisk(long bytes) {
    return bytes - files.directory().toFile().getUsableSpace();
  }

  /**
   * Counts what the caller's files really take. If that exceeds the limit, the cache soon trims
   * itself.
   */
  public synchronized void resize(long bytes) {
    Reservation all = contents.exchange(reserved, bytes);
    reserved.clear();
    reserved.add(all);
  }

  /** Whether the cache's file system has reflinks. */
  public boolean canClone() {
    return files.canClone();
  }

  /** Whether it has reflinks, and also holds this directory, which need not exist yet. */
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
   * Like {@link #newFile}, but it is a reflink that the caller wants to patch. Each patch adds
   * extents, so at some point this declines, and the caller writes a contiguous file.
   */
  public Optional<Path> newClone(Path source) throws IOException {
    long extents = Extents.count(source);
    if (extents > FEW_EXTENTS && extents * MIN_MEAN_EXTENT_BYTES > SparseFiles.dataBytes(source)) {
      return Optional.empty();
    }
    Path clone = newFile();
    Files.delete(clone);
    return Reflink.ofPlatform().tryClone(source, clone) ? Optional.of(clone) : Optional.empty();
  }

  /** Creates a file, which the next start deletes. */
  public Path newFile() throws IOException {
    return files.newPartial();
  }

  /**
   * Adds a hard link of a complete file to the cache, which takes its room from this one.
   *
   * @param sparseDigest by which the caller has verified it; empty for the SHA-256
   * @param crc the {@link SparseCrc} of those verified bytes
   */
  public synchronized LocalBlob adopt(
      Path file, Sha256 name, String sparseDigest, int crc, boolean secret) throws IOException {
    return adopt(file, name, sparseDigest, OptionalInt.of(crc), secret);
  }

  /** The same for a file that the caller may not have read as a whole. */
  public synchronized LocalBlob adopt(
      Path file, Sha256 name, String sparseDigest, OptionalInt crc, boolean secret)
      throws IOException {
    Path link = files.newPartial();
    Files.delete(link);
    Reservation none = contents.exchange(List.of(), 0);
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
    resize(Math.max(0, bytes() - entry.usedBytes));
    return holder.apply(entry);
  }

  /**
   * Saves how the adopted files were verified. After a crash, a scrub would know only their names.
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
