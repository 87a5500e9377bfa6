package dev.assetmanagerd.storage.cache;

import java.nio.file.Path;
import java.time.Duration;

/**
 * Limits of a cache.
 *
 * @param directory used by nobody else; created if missing
 * @param maxBytes total size of its files, including those that are being fetched
 * @param concurrency number of blobs fetched at a time
 * @param maxWaiting number of further fetches that may be queued; more are refused
 * @param fetchTimeout time limit of one fetch
 * @param stallTimeout a source that sends nothing for this long is given up
 * @param rangeBytes a blob is fetched in ranges of this size
 * @param rangesAtATime number of ranges of one blob that are fetched at a time
 */
public record BlobCacheOptions(
    Path directory,
    long maxBytes,
    int concurrency,
    int maxWaiting,
    Duration fetchTimeout,
    Duration stallTimeout,
    int rangeBytes,
    int rangesAtATime) {
  private static final int MAX_WAITING = 4096;
  private static final Duration STALL_TIMEOUT = Duration.ofSeconds(30);
  private static final int RANGE_BYTES = 16 << 20;
  private static final int RANGES_AT_A_TIME = 4;

  public BlobCacheOptions {
    if (maxBytes < 0 || concurrency < 1 || maxWaiting < 1 || rangeBytes < 1 || rangesAtATime < 1) {
      throw new IllegalArgumentException("the limits of a cache must be positive");
    }
  }

  /** Uses the default sizes of ranges and queues. */
  public static BlobCacheOptions of(
      Path directory, long maxBytes, int concurrency, Duration fetchTimeout) {
    return new BlobCacheOptions(
        directory,
        maxBytes,
        concurrency,
        MAX_WAITING,
        fetchTimeout,
        STALL_TIMEOUT,
        RANGE_BYTES,
        RANGES_AT_A_TIME);
  }
}
