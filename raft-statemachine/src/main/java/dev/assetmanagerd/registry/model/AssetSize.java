package dev.assetmanagerd.registry.model;

import dev.assetmanagerd.log.v1.Outcome;
import org.jspecify.annotations.Nullable;

/**
 * The maximum size of an asset. Applying commands adds up sizes, and an overflow of 64 bits would
 * stop every node.
 */
public final class AssetSize {
  /** 16 TiB. Half a million such assets fit into 64 bits. */
  public static final long MAX_BYTES = 1L << 44;

  private AssetSize() {}

  /** The rejection of a size above the maximum; null if the size is allowed. */
  public static @Nullable Outcome refusal(String field, long bytes, int formatLevel) {
    return bytes <= MAX_BYTES || !Feature.SIZE_LIMITS.isIn(formatLevel)
        ? null
        : Outcomes.invalid(field, bytes + " is more than " + MAX_BYTES);
  }
}
