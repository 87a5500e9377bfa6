package dev.assetmanagerd.storage.cache;

import dev.assetmanagerd.storage.blob.Sha256;
import dev.assetmanagerd.storage.cache.BlobCache.Recheck;
import dev.assetmanagerd.storage.file.ByteSink;
import dev.assetmanagerd.storage.file.PageCache;
import dev.assetmanagerd.storage.file.SparseCrc;
import dev.assetmanagerd.storage.file.SparseReader;
import dev.assetmanagerd.storage.stream.ContentDigests;
import java.io.IOException;
import java.nio.channels.ClosedByInterruptException;
import java.nio.file.LinkOption;
import java.nio.file.NoSuchFileException;
import java.util.Locale;
import java.util.OptionalInt;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.function.LongConsumer;

/**
 * Verifies cached files, and quarantines damaged or unreadable ones so that they are fetched again.
 * Thread-safe.
 */
final class CacheVerifier {
  /**
   * Limits the rate at which quick checks reread a file, such as one that many forks resume from.
   */
  private static final long QUICK_CHECK_BYTES_PER_SECOND = 16 << 20;

  private final CacheFiles files;
  private final CacheContents contents;

  /** Counts the verified files that became wrong although nobody had written to them. */
  private final AtomicLong corruptions = new AtomicLong();

  CacheVerifier(CacheFiles files, CacheContents contents) {
    this.files = files;
    this.contents = contents;
  }

  /**
   * Verifies a file.
   *
   * @param pace gets the number of bytes after each read, and may wait
   * @throws IOException if the file cannot be checked for lack of resources, or cannot be
   *     quarantined
   */
  Recheck verify(CacheEntry entry, LongConsumer pace) throws IOException {
    if (files.canClone() && Sha256.isMadeUp(entry.digest.hex())) {
      dropCachedPages(entry);
    }
    return verify(entry, entry.sparseDigest, pace);
  }

  /** Verifies a file against {@code sparseDigest}, or against its SHA-256 if none is given. */
  Recheck verify(CacheEntry entry, String sparseDigest, LongConsumer pace) throws IOException {
    return read(entry, sparseDigest, ByteSink.counting(pace));
  }

  private Recheck read(CacheEntry entry, String sparseDigest, ByteSink seen) throws IOException {
    String problem;
    try {
      long modified = files.modifiedNanos(entry.digest, entry.sizeBytes);
      if (modified != Long.MIN_VALUE && hasItsBytes(entry, sparseDigest, seen)) {
        contents.markVerified(entry, modified, sparseDigest);
        return Recheck.RIGHT;
      }
      if (contents.wasVerifiedAt(entry, modified)) {
        corruptions.incrementAndGet(); // also if it was evicted meanwhile, because reflinks remain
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
    return contents.quarantine(entry, problem) ? Recheck.WRONG : Recheck.GONE;
  }

  void reportCorruption() {
    corruptions.incrementAndGet();
  }

  boolean hasFoundCorruption() {
    return corruptions.get() > 0;
  }

  /** See {@link LocalBlobs#checkBeforeReflink}. */
  void checkBeforeReflink(CacheEntry entry) throws IOException {
    if (!hasFoundCorruption() || !files.canClone()) {
      return;
    }
    synchronized (entry) {
      long found = corruptions.get();
      if (entry.knownCorruptions != found) {
        dropCachedPages(entry);
        if (isRight(entry)) {
          entry.knownCorruptions = found;
        }
      }
    }
  }

  /** A reflink gets the bytes on the drive, whose damage the page cache would hide. */
  private void dropCachedPages(CacheEntry entry) {
    PageCache.drop(files.path(entry.digest));
  }

  /** Runs a quick check, unless the file had one recently. See {@link LocalBlobs#quickCheck}. */
  void quickCheck(CacheEntry entry) throws IOException {
    synchronized (entry) {
      if (System.nanoTime() - entry.nextQuickCheckNanos < 0) {
        return;
      }
      if (isRight(entry)) {
        entry.nextQuickCheckNanos =
            System.nanoTime()
                + TimeUnit.SECONDS.toNanos(entry.usedBytes / QUICK_CHECK_BYTES_PER_SECOND);
      }
    }
  }

  /**
   * Whether a file is intact. A matching CRC is enough. If the CRC is unknown or differs, the file
   * is verified against its digest, and quarantined if it is damaged.
   */
  boolean isRight(CacheEntry entry) throws IOException {
    if (entry.crc.isPresent() && crcOf(entry).equals(entry.crc)) {
      return true;
    }
    SparseCrc crc = new SparseCrc();
    boolean right = read(entry, entry.sparseDigest, crc) == Recheck.RIGHT;
    if (right) {
      entry.crc = OptionalInt.of(crc.finish());
    }
    return right;
  }

  private OptionalInt crcOf(CacheEntry entry) {
    try {
      return OptionalInt.of(SparseCrc.of(files.path(entry.digest)));
    } catch (IOException e) {
      return OptionalInt.empty(); // the verification finds out why
    }
  }

  private boolean hasItsBytes(CacheEntry entry, String sparseDigest, ByteSink seen)
      throws IOException {
    return ContentDigests.matches(
        sink ->
            SparseReader.copy(
                files.path(entry.digest),
                0,
                Long.MAX_VALUE,
                seen.andThen(sink),
                LinkOption.NOFOLLOW_LINKS),
        entry.digest.hex(),
        sparseDigest);
  }

  /** Returns whether the process or the host lacks resources, which says nothing about the file. */
  private static boolean lacksResources(IOException e) {
    String text = String.valueOf(e.getMessage()).toLowerCase(Locale.ROOT);
    return text.contains("too many open files") || text.contains("cannot allocate memory");
  }
}
