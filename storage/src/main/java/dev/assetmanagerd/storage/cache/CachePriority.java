package dev.assetmanagerd.storage.cache;

/** A blob's priority in the cache, from the first to be evicted to the last. */
public enum CachePriority {
  /** No known asset has this content. */
  UNUSED,
  /** Expanded from the packs of a VM that is not running on this host. */
  EXPANDED,
  /** Used only by saves of VMs that are not running on this host. */
  PAUSED,
  ORDINARY,
  /** An image for which every host should keep ready copies. */
  AHEAD,
  /** The current or upcoming target of a channel that hosts prefetch. */
  WARM,
  /** Leased by a VM on this host. */
  LEASED,
  /** Needed by a VM that is waiting right now. */
  AWAITED;

  /**
   * Whether a blob of this priority may evict a blob of priority {@code other}. Prefetched or
   * leased blobs of equal priority may not, or they would evict each other forever.
   */
  boolean displaces(CachePriority other) {
    return this == AWAITED || other.compareTo(ORDINARY) <= 0 || other.compareTo(this) < 0;
  }

  /** Whether such blobs are evicted before any image. */
  boolean isSpare() {
    return compareTo(ORDINARY) < 0;
  }
}
