package dev.assetmanagerd.storage.cache;

import dev.assetmanagerd.storage.blob.Sha256;
import dev.assetmanagerd.storage.cache.BlobCache.Recheck;
import dev.assetmanagerd.storage.file.ByteSink;
import dev.assetmanagerd.storage.file.FileVersion;
import dev.assetmanagerd.storage.file.SparseCrc;
import dev.assetmanagerd.storage.file.SparseReader;
import dev.assetmanagerd.storage.stream.ContentDigests;
import java.io.IOException;
import java.nio.channels.ClosedByInterruptException;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.Locale;
import java.util.Optional;
import java.util.OptionalInt;
import java.util.concurrent.TimeUnit;
import java.util.function.LongConsumer;

/**
 * Verifies cached files, and deletes damaged or unreadable ones so that they are fetched again.
 * Thread-safe.
 */
record CacheVerifier(CacheFiles files, CacheContents contents) {
  /**
   * Limits the rate at which quick checks reread a file, such as one that many forks resume from.
   */
  private static final long QUICK_CHECK_BYTES_PER_SECOND = 16 << 20;

  /**
   * Verifies a file against {@code sparseDigest}, or against its SHA-256 if that is empty. A hard
   * link gets the pages in memory and a reflink the bytes on the drive, and either can be wrong
   * alone. So both are read if the file is suspected, or is unverified because of damage.
   */
  Recheck verify(CacheEntry entry, String sparseDigest, boolean suspected, LongConsumer pace)
      throws IOException {
    int damagedBefore;
    Recheck result;
    do { // damage that is found meanwhile may be in a block that was already read
      damagedBefore = contents.damagedFiles();
      boolean both = files.canClone() && (suspected || (damagedBefore > 0 && !entry.verified));
      result = both ? read(entry, sparseDigest, false, ByteSink.counting(pace)) : Recheck.RIGHT;
      if (result == Recheck.RIGHT) {
        result = read(entry, sparseDigest, files.canClone(), ByteSink.counting(pace));
      }
    } while (result == Recheck.RIGHT && contents.damagedFiles() != damagedBefore);
    return result;
  }

  private Recheck read(CacheEntry entry, String sparseDigest, boolean fromDrive, ByteSink seen)
      throws IOException {
    Path path = files.path(entry.digest);
    int damagedBefore = contents.damagedFiles();
    FileVersion version = null;
    String problem;
    try {
      long modified = files.modifiedNanos(entry.digest, entry.sizeBytes);
      // What somebody has written to a file says nothing about the drive.
      version =
          modified == entry.modifiedNanos && entry.isVerifiable() ? FileVersion.of(path) : null;
      if (modified != Long.MIN_VALUE
          && ContentDigests.matches(
              sink ->
                  SparseReader.copyToCheck(
                      path, fromDrive, seen.andThen(sink), LinkOption.NOFOLLOW_LINKS),
              entry.digest.hex(),
              sparseDigest)) {
        if (fromDrive || !files.canClone()) {
          contents.report(FileVersion.of(path), /* intact= */ true);
          contents.markVerified(entry, modified, sparseDigest, damagedBefore);
        }
        return Recheck.RIGHT;
      }
      problem = "is damaged";
    } catch (NoSuchFileException e) {
      contents.markLost(entry);
      return Recheck.GONE;
    } catch (IOException e) {
      if (e instanceof ClosedByInterruptException || lacksResources(e)) {
        throw e;
      }
      problem = "cannot be read (" + e + ")";
    }
    if (version != null) {
      contents.report(version, false); // also if it was evicted meanwhile, because reflinks remain
    }
    return contents.discard(entry, problem) ? Recheck.WRONG : Recheck.GONE;
  }

  /**
   * Holds a file, and first verifies it if that is due. Concurrent callers share one read.
   *
   * @param trusted the sparse digest that the caller requires; absent if any will do
   */
  Optional<CacheEntry> holdVerified(Sha256 digest, Optional<String> trusted) throws IOException {
    Optional<CacheEntry> held = contents.holdVerified(digest, true, trusted);
    CacheEntry entry = contents.peek(digest).filter(CacheEntry::isVerifiable).orElse(null);
    if (held.isPresent() || entry == null) {
      return held;
    }
    synchronized (entry) {
      held = contents.holdVerified(digest, true, trusted);
      return held.isEmpty()
              && verify(entry, trusted.orElse(entry.sparseDigest), false, bytes -> {})
                  == Recheck.RIGHT
          ? contents.holdVerified(digest, true, trusted)
          : held;
    }
  }

  /** See {@link BlobCache#quickCheck}. */
  void quickCheck(CacheEntry entry) throws IOException {
    synchronized (entry) {
      if (System.nanoTime() - entry.nextQuickCheckNanos >= 0 && isRight(entry)) {
        entry.nextQuickCheckNanos =
            System.nanoTime()
                + TimeUnit.SECONDS.toNanos(entry.usedBytes / QUICK_CHECK_BYTES_PER_SECOND);
      }
    }
  }

  /** A matching CRC is enough. If that is unknown or differs, the digest decides. */
  boolean isRight(CacheEntry entry) throws IOException {
    OptionalInt known = entry.crc;
    try {
      if (known.isPresent() && SparseCrc.of(files.path(entry.digest)) == known.getAsInt()) {
        return true;
      }
    } catch (IOException e) {
      // The verification finds out why.
    }
    SparseCrc crc = new SparseCrc();
    boolean right = read(entry, entry.sparseDigest, /* fromDrive= */ false, crc) == Recheck.RIGHT;
    if (right) {
      entry.crc = OptionalInt.of(crc.finish());
    }
    return right;
  }

  /** Returns whether the process or the host lacks resources, which says nothing about the file. */
  private static boolean lacksResources(IOException e) {
    String text = String.valueOf(e.getMessage()).toLowerCase(Locale.ROOT);
    return text.contains("too many open files") || text.contains("cannot allocate memory");
  }
}
