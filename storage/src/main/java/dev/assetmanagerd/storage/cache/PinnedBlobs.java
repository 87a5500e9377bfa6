package dev.assetmanagerd.storage.cache;

import dev.assetmanagerd.storage.blob.Sha256;
import java.util.Collection;
import java.util.Set;

/**
 * Knows which blobs must stay in the cache even if no caller is using their files, such as leased
 * ones. Thread-safe.
 */
@FunctionalInterface
public interface PinnedBlobs {
  PinnedBlobs NONE = digests -> Set.of();

  /**
   * Returns which of these blobs must not be evicted. Throws if that is not known; then nothing is
   * evicted.
   *
   * @param digests at most a few hundred
   */
  Set<Sha256> among(Collection<Sha256> digests);
}
