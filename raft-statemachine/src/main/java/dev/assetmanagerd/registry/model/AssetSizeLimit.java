package dev.assetmanagerd.registry.model;

import dev.assetmanagerd.log.v1.Outcome;
import dev.assetmanagerd.model.AssetLimits;
import org.jspecify.annotations.Nullable;

/**
 * The maximum size of an asset. Applying commands adds up sizes, and an overflow of 64 bits would
 * stop every node.
 */
public final class AssetSizeLimit {

  private AssetSizeLimit() {}

  /** The rejection of a size above the maximum; null if the size is allowed. */
  public static @Nullable Outcome refusal(String field, long bytes, int formatLevel) {
    return bytes <= AssetLimits.MAX_BYTES || !FormatFeature.SIZE_LIMITS.isIn(formatLevel)
        ? null
        : Rejections.invalid(field, bytes + " is more than " + AssetLimits.MAX_BYTES);
  }
}
