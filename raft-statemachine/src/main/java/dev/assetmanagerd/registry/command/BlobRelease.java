package dev.assetmanagerd.registry.command;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import dev.assetmanagerd.api.v1.AssetOrBuilder;
import dev.assetmanagerd.api.v1.StorageBackend;
import dev.assetmanagerd.registry.legacy.LegacyBlobRelease;
import dev.assetmanagerd.registry.model.FormatFeature;
import dev.assetmanagerd.registry.table.blob.BlobHolders;
import dev.assetmanagerd.registry.transaction.Transaction;
import java.util.Set;

/** Decides what becomes of a blob that has lost an asset. */
record BlobRelease(Transaction tx) {
  /**
   * Marks a deleted asset's blob for deletion unless it has a holder, and returns whether it did.
   * Files on web servers are never deleted.
   */
  @CanIgnoreReturnValue
  boolean condemnUnlessNeeded(AssetOrBuilder asset) {
    if (!tx.has(FormatFeature.BLOB_WRITERS)) {
      return new LegacyBlobRelease(tx).condemnUnlessNeeded(asset);
    }
    int backend = asset.getBackendValue();
    String location = asset.getLocation();
    Set<BlobHolders.Holder> holders = tx.holders().of(backend, location);
    if (asset.getBackend() == StorageBackend.STORAGE_BACKEND_HTTP
        || BlobHolders.includeAnAsset(holders)) {
      return false;
    }
    // Backups take over from the last asset even if there are other holders, which may end sooner.
    if (tx.keptBlobs().keepForBackups(backend, location) || !holders.isEmpty()) {
      return false;
    }
    tx.blobs().condemn(backend, location);
    return true;
  }

  /** Whether purging the deleted assets that use a blob would also delete the blob. */
  boolean goesWithDeleted(AssetOrBuilder asset) {
    if (!tx.has(FormatFeature.BLOB_WRITERS)) {
      return new LegacyBlobRelease(tx).goesWithDeleted(asset);
    }
    return asset.getBackend() != StorageBackend.STORAGE_BACKEND_HTTP
        && !tx.keptBlobs().anyBackup()
        && Set.of(BlobHolders.Holder.DELETED_ASSET)
            .containsAll(tx.holders().of(asset.getBackendValue(), asset.getLocation()));
  }

  /** Whether a location has the blob of a save. */
  boolean isOfSave(String location) {
    return tx.has(FormatFeature.BLOB_WRITERS)
        ? tx.writers().of(location).isPresent()
        : LegacyBlobRelease.isOfSave(location);
  }
}
