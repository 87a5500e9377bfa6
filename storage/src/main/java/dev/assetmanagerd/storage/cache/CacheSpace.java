package dev.assetmanagerd.storage.cache;

import dev.assetmanagerd.storage.blob.Sha256;
import dev.assetmanagerd.storage.cache.CacheFullException.Reason;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.function.BooleanSupplier;

/**
 * Makes space in a cache. Deletes quarantined and {@linkplain SpareFiles spare} files first, then
 * the least recently used files that are neither held nor pinned. Thread-safe.
 */
final class CacheSpace {
  /** How long to wait for a failed fetch to delete its file. */
  private static final Duration ENDING = Duration.ofSeconds(5);

  private final CacheContents contents;
  private final Quarantine quarantine;
  private final PinnedBlobs pinned;
  private volatile SpareFiles spares = SpareFiles.NONE;

  CacheSpace(CacheContents contents, Quarantine quarantine, PinnedBlobs pinned) {
    this.contents = contents;
    this.quarantine = quarantine;
    this.pinned = pinned;
  }

  /**
   * Reserves space for a blob, and evicts others for it if necessary. Waits a little if fetches
   * that are ending will release theirs.
   *
   * @param ending whether this space will certainly be released in a moment; takes no locks
   * @throws CacheFullException if there is no space
   */
  Reservation await(long bytes, BooleanSupplier ending)
      throws CacheFullException, InterruptedException {
    long deadline = System.nanoTime() + ENDING.toNanos();
    while (true) {
      long seen = contents.givenBack();
      try {
        return reserve(bytes, ending);
      } catch (CacheFullException e) {
        boolean again = e.reason() == Reason.ALL_IN_USE && contents.awaitGivenBack(seen, deadline);
        if (!again) {
          throw e;
        }
      }
    }
  }

  /** Reserves space without waiting. */
  Reservation reserve(long bytes, BooleanSupplier ending) throws CacheFullException {
    if (bytes > contents.maxBytes()) {
      throw new CacheFullException(
          Reason.LARGER_THAN_CACHE,
          "a blob of %s bytes is larger than the cache, which has %s"
              .formatted(bytes, contents.maxBytes()),
          null);
    }
    Reservation reservation = new Reservation(bytes, ending);
    Set<Sha256> spared = new HashSet<>();
    while (!contents.tryReserve(reservation)) {
      boolean none = !quarantine.clear() && evict(contents.missing(bytes), spared) == 0;
      if (none && contents.isInUse(bytes, spared)) {
        throw contents.allInUse(bytes);
      }
    }
    return reservation;
  }

  void useSpares(SpareFiles spares) {
    this.spares = spares;
  }

  /** Deletes all files that nobody needs, because the disk is full. Returns false if none exist. */
  boolean deleteSpares(Path directory) {
    boolean quarantined = quarantine.clear();
    boolean unused = evictUnused(Long.MAX_VALUE, new HashSet<>()) > 0;
    return spares.deleteOnDiskOf(directory) || quarantined || unused;
  }

  private long evictUnused(long wantedBytes, Set<Sha256> spared) {
    long freed = 0;
    for (Sha256 digest : spares.unused(contents.digests())) {
      if (freed < wantedBytes && !spared.contains(digest)) {
        freed += contents.peek(digest).map(entry -> contents.evict(entry, spared)).orElse(0L);
      }
    }
    return freed;
  }

  /** Evicts files because the disk is full. Returns false if there was nothing to evict. */
  boolean giveWay(long bytes) {
    return evict(bytes, new HashSet<>()) > 0;
  }

  /** Evicts files if the cache exceeds its limit, because the limit was lowered. */
  void trim() {
    var unused = quarantine.recount();
    if (contents.missing(0) > 0 && !quarantine.clear()) {
      evict(contents.missing(0), new HashSet<>());
    }
  }

  /**
   * Evicts files that are neither held nor pinned, the least recently used first.
   *
   * @param spared files that cannot be evicted; more are added
   * @return number of bytes freed; 0 if nothing can be evicted
   */
  private long evict(long wantedBytes, Set<Sha256> spared) {
    long unused = evictUnused(wantedBytes, spared);
    if (unused > 0) {
      return unused;
    }
    while (true) {
      List<CacheEntry> candidates = contents.candidates(wantedBytes, spared);
      if (candidates.isEmpty()) {
        return 0;
      }
      Set<Sha256> leased = pinned.among(candidates.stream().map(entry -> entry.digest).toList());
      spared.addAll(leased);
      long freed = 0;
      for (CacheEntry entry : candidates) {
        if (freed < wantedBytes && !leased.contains(entry.digest)) {
          freed += contents.evict(entry, spared);
        }
      }
      if (freed > 0) {
        return freed;
      }
    }
  }
}
