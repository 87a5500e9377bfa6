package dev.assetmanagerd.storage.cache;

import dev.assetmanagerd.storage.blob.Sha256;
import java.nio.file.Path;
import java.util.List;

/**
 * Decides which files are deleted first when the cache needs space. Thread-safe; called without a
 * lock.
 */
public interface EvictionAdvisor {
  /** Gives all files the same priority. */
  EvictionAdvisor NONE =
      new EvictionAdvisor() {
        @Override
        public List<Sha256> unused(List<Sha256> digests) {
          return List.of();
        }

        @Override
        public boolean deleteOnDiskOf(Path directory) {
          return false;
        }
      };

  /** Returns those blobs that no VM can request any more, keeping their order. */
  List<Sha256> unused(List<Sha256> digests);

  /**
   * Deletes expendable files outside the cache, such as ready copies, from the full disk that holds
   * {@code directory}. Returns whether that freed space.
   */
  boolean deleteOnDiskOf(Path directory);

  /** Returns the eviction priority of a blob that {@link #unused} does not list. Must be fast. */
  default CachePriority priorityOf(Sha256 digest) {
    return CachePriority.ORDINARY;
  }
}
