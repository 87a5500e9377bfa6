package dev.assetmanagerd.storage.cache;

import dev.assetmanagerd.storage.blob.Hashing;
import dev.assetmanagerd.storage.cache.BlobCache.Recheck;
import java.io.IOException;
import java.nio.channels.ClosedByInterruptException;
import java.nio.channels.FileChannel;
import java.nio.file.NoSuchFileException;
import java.util.Locale;
import java.util.function.LongConsumer;

/**
 * Verifies files of the cache. Sets damaged and unreadable ones aside, so that they are fetched
 * again. Thread-safe.
 */
final class Verifier {
  private final CacheFiles files;
  private final CacheContents contents;

  Verifier(CacheFiles files, CacheContents contents) {
    this.files = files;
    this.contents = contents;
  }

  /**
   * Verifies a file.
   *
   * @param pace gets the number of bytes after each read, and may wait
   * @throws IOException if the file cannot be checked for lack of resources, or cannot be set aside
   */
  Recheck verify(CacheEntry entry, LongConsumer pace) throws IOException {
    String problem;
    try {
      long modified = files.modifiedNanos(entry.digest, entry.sizeBytes);
      if (modified != Long.MIN_VALUE && hasItsBytes(entry, pace)) {
        contents.markVerified(entry, modified);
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
    return contents.quarantine(entry, problem) ? Recheck.WRONG : Recheck.GONE;
  }

  private boolean hasItsBytes(CacheEntry entry, LongConsumer pace) throws IOException {
    try (FileChannel file = files.openToRead(entry.digest)) {
      return Hashing.sha256(file, pace).equals(new Hashing.Content(entry.sizeBytes, entry.digest));
    }
  }

  /** Returns whether the process or the host lacks resources, which says nothing about the file. */
  private static boolean lacksResources(IOException e) {
    String text = String.valueOf(e.getMessage()).toLowerCase(Locale.ROOT);
    return text.contains("too many open files") || text.contains("cannot allocate memory");
  }
}
