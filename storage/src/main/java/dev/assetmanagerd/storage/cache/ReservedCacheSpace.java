package dev.assetmanagerd.storage.cache;

import dev.assetmanagerd.storage.blob.Sha256;
import org.jspecify.annotations.Nullable;

/** Cache space that a thread has reserved for a blob that it is writing. */
final class ReservedCacheSpace {
  /** The digest of the blob; null if it is not known yet, as for an upload or a save. */
  final @Nullable Sha256 digest;

  final long bytes;
  final Thread owner = Thread.currentThread();

  /** Whether the owner was interrupted, because a VM needs the space. */
  volatile boolean revoked;

  /** Whether a VM is waiting for this space, which gives it the highest priority. */
  final boolean urgent;

  ReservedCacheSpace(@Nullable Sha256 digest, long bytes) {
    this(digest, bytes, false);
  }

  ReservedCacheSpace(@Nullable Sha256 digest, long bytes, boolean urgent) {
    this.urgent = urgent;
    this.digest = digest;
    this.bytes = bytes;
  }
}
