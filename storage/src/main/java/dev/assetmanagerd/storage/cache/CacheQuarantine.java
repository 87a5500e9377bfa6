package dev.assetmanagerd.storage.cache;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.assetmanagerd.storage.blob.Sha256;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Keeps some damaged files for inspection, until their space is needed. Operators may change the
 * directory at any time. Files that cannot be deleted still count as used space.
 *
 * <p>Thread-safe. Files are deleted without holding a lock.
 */
final class CacheQuarantine {
  private static final Logger log = LoggerFactory.getLogger(CacheQuarantine.class);
  private static final int MAX_FILES = 8;

  private final CacheFiles files;

  @GuardedBy("this")
  private long bytes;

  /** Files that could not be deleted, so that each is logged only once. */
  @GuardedBy("this")
  private final Set<Path> stuck = new HashSet<>();

  CacheQuarantine(CacheFiles files) {
    this.files = files;
    recount();
  }

  synchronized long bytes() {
    return bytes;
  }

  /** Moves a file of the cache to the quarantine. */
  synchronized void take(Sha256 digest, long nowMillis) throws IOException {
    files.quarantine(digest, nowMillis);
    recount();
  }

  /** Deletes the oldest files if there are too many. */
  void shrink() {
    var unused = shrinkTo(MAX_FILES);
  }

  /**
   * Deletes all files that can be deleted.
   *
   * @return whether that freed space
   */
  boolean clear() {
    return shrinkTo(0);
  }

  private boolean shrinkTo(int keep) {
    long before = bytes();
    boolean fewer = false;
    try {
      List<Path> aside = files.quarantined();
      for (Path file : aside.subList(0, Math.max(0, aside.size() - keep))) {
        fewer |= delete(file);
      }
    } catch (IOException e) {
      log.warn("Cannot clear the quarantine of the cache: {}", e.toString());
    }
    return recount() < before || fewer;
  }

  private boolean delete(Path file) {
    try {
      return Files.deleteIfExists(file);
    } catch (IOException e) {
      synchronized (this) {
        if (stuck.add(file)) {
          log.warn("Cannot delete {}, which still uses space of the cache: {}", file, e.toString());
        }
      }
      return false;
    }
  }

  /** Measures and returns the disk space that quarantined files use. */
  synchronized long recount() {
    try {
      List<Path> aside = files.quarantined();
      long sum = 0;
      for (Path file : aside) {
        sum += CacheFiles.usedBytes(file);
      }
      bytes = sum;
      stuck.retainAll(aside);
    } catch (IOException e) {
      log.warn("Cannot read the quarantine of the cache: {}", e.toString());
    }
    return bytes;
  }
}
