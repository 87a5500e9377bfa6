package dev.assetmanagerd.registry.model;

import dev.assetmanagerd.api.v1.AssetStatus;

/** Explains the status of an asset, in the same words for commands and reads. */
public final class AssetStatusMessages {
  private AssetStatusMessages() {}

  public static String notAvailable(String id, AssetStatus status) {
    return "the asset \""
        + id
        + "\" is "
        + status
        + ", not AVAILABLE"
        + (status == AssetStatus.ASSET_STATUS_ERROR
            ? "; its bytes are missing or damaged: upload them again, or put them back into the store and run `store repair`"
            : "");
  }
}
