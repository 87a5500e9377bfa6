package dev.assetmanagerd.storage.scrub;

import dev.assetmanagerd.base.JobSchedule;
import dev.assetmanagerd.storage.blob.Sha256;
import dev.assetmanagerd.storage.cache.BlobCache;
import dev.assetmanagerd.storage.cache.BlobCache.Recheck;
import java.io.IOException;
import java.time.Duration;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.Collections;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.LongConsumer;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Verifies all files of a cache. A damaged file is deleted. If something needs it, it is fetched
 * again at once, otherwise with the next request. Not thread-safe.
 *
 * @param interval from the start of a round to the next
 */
public record CacheScrub(
    BlobCache cache,
    Refetch refetch,
    ScrubRateLimiter rate,
    ScrubCounters counters,
    InstantSource clock,
    Duration interval) {
  private static final Logger log = LoggerFactory.getLogger(CacheScrub.class);
  private static final Duration LONGEST_FIRST_DELAY = Duration.ofMinutes(10);

  public interface Refetch {
    /** Fetches a blob into the cache again. Returns false if nothing needs it. */
    boolean fetch(Sha256 digest) throws IOException;
  }

  /**
   * Verifies each cached file once. Throws a {@link java.util.concurrent.CancellationException} if
   * scrubbing is stopped.
   */
  public void run() {
    List<Sha256> digests = inOrder();
    Set<Sha256> chosen = new HashSet<>(digests);
    for (Sha256 digest : digests) {
      if (cache.has(digest)) {
        check(digest);
      } else if (Sha256.isMadeUp(digest.hex())) {
        chooseSubstitute(chosen).ifPresent(this::check);
      }
    }
    counters.rounds.increment();
  }

  /**
   * Each save or return replaces a VM's expanded files with reflinks, which inherit their damage.
   * Without substitutes, a slow scrub would never read the files of a busy VM.
   */
  private Optional<Sha256> chooseSubstitute(Set<Sha256> chosen) {
    Optional<Sha256> newer =
        cache.digests().stream()
            .filter(digest -> Sha256.isMadeUp(digest.hex()) && !chosen.contains(digest))
            .min(Comparator.comparing(Sha256::hex));
    newer.ifPresent(chosen::add);
    return newer;
  }

  private List<Sha256> inOrder() {
    List<Sha256> digests = new ArrayList<>(cache.digests());
    digests.sort(Comparator.comparing(Sha256::hex));
    String start = ScrubStartPosition.at(clock.millis(), interval);
    long before = digests.stream().filter(digest -> digest.hex().compareTo(start) < 0).count();
    Collections.rotate(digests, -Math.toIntExact(before));
    return digests;
  }

  private void check(Sha256 digest) {
    LongConsumer count = counters.bytes::add;
    Recheck found;
    try {
      found = cache.recheck(digest, /* suspected= */ false, count.andThen(rate));
    } catch (IOException e) {
      log.warn("Cannot read {} in the cache: {}", digest, e.toString());
      return;
    }
    if (found != Recheck.GONE) {
      counters.blobs.increment();
    }
    if (found == Recheck.WRONG) {
      counters.corrupt.increment();
      fetchAgain(digest);
    }
  }

  private void fetchAgain(Sha256 digest) {
    try {
      if (refetch.fetch(digest)) {
        counters.repaired.increment();
        log.info("Fetched {} into the cache again", digest);
      }
    } catch (IOException | RuntimeException e) {
      log.warn("Cannot fetch {} again; the next request for it will: {}", digest, e.toString());
    }
  }

  /** Rounds begin an interval apart, and the first at a random time, so that hosts differ. */
  public static JobSchedule rounds(Duration interval) {
    Duration latest = Collections.min(List.of(interval.dividedBy(10), LONGEST_FIRST_DELAY));
    return JobSchedule.every(interval).fromStartToStart().firstBetween(Duration.ZERO, latest);
  }
}
