package dev.assetmanagerd.registry.command;

import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetStatus;
import dev.assetmanagerd.log.v1.Outcome;
import dev.assetmanagerd.registry.model.AssetSizeLimit;
import dev.assetmanagerd.registry.model.Rejections;
import dev.assetmanagerd.registry.transaction.Transaction;
import org.jspecify.annotations.Nullable;

/** Checks, compares and completes the fields of an asset that is being registered. */
final class AssetFields {
  private AssetFields() {}

  /** The reason to reject an invalid asset; null if it is valid. */
  static @Nullable Outcome malformed(Asset asset, int formatLevel) {
    if (asset.getId().isEmpty()) {
      return Rejections.invalid("asset.id", "the asset has no id");
    }
    if (asset.getTypeValue() <= 0) {
      return Rejections.invalid("asset.type", "the asset has no type");
    }
    if (asset.getBackendValue() <= 0) {
      return Rejections.invalid("asset.backend", "the asset has no storage backend");
    }
    if (asset.getLocation().isEmpty()) {
      return Rejections.invalid("asset.location", "the asset has no location");
    }
    if (asset.getSizeBytes() < 0) {
      return Rejections.invalid("asset.size_bytes", asset.getSizeBytes() + " is negative");
    }
    if (asset.getCreatedAt() < 0) {
      return Rejections.invalid("asset.created_at", asset.getCreatedAt() + " is negative");
    }
    if (asset.getLastAccessedAt() < 0) {
      return Rejections.invalid(
          "asset.last_accessed_at", asset.getLastAccessedAt() + " is negative");
    }
    if (asset.containsLabels("")) {
      return Rejections.invalid("asset.labels", "a label has an empty key");
    }
    return AssetSizeLimit.refusal("asset.size_bytes", asset.getSizeBytes(), formatLevel);
  }

  /**
   * Whether two assets refer to the same blob. Uploads are compared by checksum, because the
   * registry chose their location.
   */
  static boolean sameBlob(Asset one, Asset other, boolean uploaded) {
    return one.getBackendValue() == other.getBackendValue()
        && (uploaded
            ? one.getChecksum().equals(other.getChecksum())
            : one.getLocation().equals(other.getLocation()));
  }

  /**
   * The part of an asset that must be equal in repeated registrations. It leaves out the creator,
   * the times, the status, the leases, and the location that the registry chose for an upload.
   */
  static Asset content(Asset asset, boolean uploaded) {
    return asset.toBuilder()
        .setLocation(uploaded ? "" : asset.getLocation())
        .clearStatus()
        .clearCreatedBy()
        .clearCreatedAt()
        .clearLastAccessedAt()
        .clearReferenceCount()
        .build();
  }

  /** The asset with its initial status and times. */
  static Asset stamped(Asset wanted, Transaction tx) {
    Asset.Builder asset = wanted.toBuilder();
    asset.setStatus(AssetStatus.ASSET_STATUS_AVAILABLE).setReferenceCount(0);
    if (asset.getCreatedAt() == 0) {
      asset.setCreatedAt(tx.wallSeconds());
    }
    if (asset.getLastAccessedAt() == 0) {
      asset.setLastAccessedAt(tx.wallSeconds());
    }
    return asset.build();
  }
}
