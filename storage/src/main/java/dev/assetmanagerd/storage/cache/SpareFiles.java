package dev.assetmanagerd.storage.cache;

import dev.assetmanagerd.storage.blob.Sha256;
import java.nio.file.Path;
import java.util.List;

/** Knows the files that go first when a cache lacks space. Thread-safe; asked without a lock. */
public interface SpareFiles {
  /** Knows none. */
  SpareFiles NONE =
      new SpareFiles() {
        @Override
        public List<Sha256> unused(List<Sha256> digests) {
          return List.of();
        }

        @Override
        public boolean deleteOnDiskOf(Path directory) {
          return false;
        }
      };

  /** Returns those of the cache's blobs that no VM can ask for, in their order. */
  List<Sha256> unused(List<Sha256> digests);

  /** Deletes spare files outside the cache, because its disk is full. Returns whether it did. */
  boolean deleteOnDiskOf(Path directory);

  /** The worth of a blob that is not unused. Must be quick. */
  default Worth worthOf(Sha256 digest) {
    return Worth.ORDINARY;
  }
}
