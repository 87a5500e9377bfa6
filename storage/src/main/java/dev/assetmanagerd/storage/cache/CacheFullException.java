package dev.assetmanagerd.storage.cache;

import dev.assetmanagerd.storage.blob.Sha256;
import java.io.IOException;
import java.util.Collection;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/** There is no space for a blob, and nothing can be evicted for it. */
public final class CacheFullException extends IOException {
  private static final long serialVersionUID = 1L;

  /** Why there is no space. */
  public enum Reason {
    /** The blob is larger than the cache's limit. */
    LARGER_THAN_CACHE,
    /** Everything in the cache is in use, leased or being fetched. */
    ALL_IN_USE,
    /** The disk is full, although the cache is within its limit. */
    DISK_FULL
  }

  private final Reason reason;
  private long missingBytes = Long.MAX_VALUE;
  private transient Map<Sha256, Long> held = Map.of();

  /**
   * @param message names the limits
   * @param cause failure of the disk, if there was one
   */
  public CacheFullException(Reason reason, String message, @Nullable Throwable cause) {
    super(message, cause);
    this.reason = reason;
  }

  public Reason reason() {
    return reason;
  }

  /**
   * Creates the exception for a cache whose files are all needed.
   *
   * @param held the sizes of the files that could be evicted if no caller were using them
   */
  static CacheFullException inUse(String message, long missingBytes, Map<Sha256, Long> held) {
    CacheFullException full = new CacheFullException(Reason.ALL_IN_USE, message, null);
    full.missingBytes = missingBytes;
    full.held = held;
    return full;
  }

  CacheFullException copy() {
    CacheFullException copy = new CacheFullException(reason, String.valueOf(getMessage()), this);
    copy.missingBytes = missingBytes;
    copy.held = held;
    return copy;
  }

  /**
   * Whether the blob will fit once other callers have released the files that they are using.
   *
   * @param own checksums of the blobs that this caller also needs, which therefore cannot be
   *     evicted
   */
  public boolean isTemporary(Collection<String> own) {
    return held.entrySet().stream()
            .filter(file -> !own.contains(file.getKey().hex()))
            .mapToLong(Map.Entry::getValue)
            .sum()
        >= missingBytes;
  }
}
