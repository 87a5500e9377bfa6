package dev.assetmanagerd.model;

/** The limits that the registry applies to every asset. */
public final class AssetLimits {
  /** 16 TiB. Half a million such assets fit into 64 bits. */
  public static final long MAX_BYTES = 1L << 44;

  /** How many signatures an asset may have. */
  public static final int MAX_SIGNATURES = 16;

  private AssetLimits() {}
}
