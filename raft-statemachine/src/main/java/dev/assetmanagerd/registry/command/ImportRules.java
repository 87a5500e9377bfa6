package dev.assetmanagerd.registry.command;

import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetStatus;
import dev.assetmanagerd.importer.v1.ImportResult;
import dev.assetmanagerd.importer.v1.ImportResult.Reason;
import dev.assetmanagerd.importer.v1.ImportResult.Verdict;
import dev.assetmanagerd.log.v1.ImportAssets;
import dev.assetmanagerd.log.v1.ImportedLease;
import dev.assetmanagerd.log.v1.Outcome;
import dev.assetmanagerd.registry.model.FormatFeature;
import dev.assetmanagerd.registry.table.AssetRows;
import dev.assetmanagerd.registry.table.ImportRows;
import dev.assetmanagerd.registry.table.LabelRows;
import dev.assetmanagerd.registry.table.lease.LeaseRow;
import dev.assetmanagerd.registry.table.lease.LeaseWriter;
import dev.assetmanagerd.registry.transaction.Tables;
import java.util.Optional;
import java.util.function.Predicate;

/**
 * Decides whether to import each asset and lease of a single-node daemon. It writes nothing, so dry
 * runs use the same rules.
 */
record ImportRules(Tables tables) {

  private static final ImportResult IMPORTED =
      ImportResult.newBuilder().setVerdict(Verdict.VERDICT_IMPORTED).build();
  private static final ImportResult UNCHANGED =
      ImportResult.newBuilder().setVerdict(Verdict.VERDICT_UNCHANGED).build();

  ImportResult ofAsset(ImportAssets.Item item) {
    Asset asset = item.getAsset();
    Outcome malformed = AssetFields.malformed(asset, FormatFeature.IMPORTS.level());
    if (malformed != null) {
      return skipped(Reason.REASON_INVALID, malformed.getRejection().getMessage());
    }
    Optional<Asset> holder = tables.asset(asset.getId());
    if (holder.isPresent()) {
      return idTaken(holder.get(), LabelRows.comparable(tables, asset, holder.get()));
    }
    if (tables.imports().remembered(ImportRows.ASSET, asset.getId())) {
      return leftOut("the asset was imported before, and deleted in the cluster since");
    }
    if (item.getUnverified()) {
      return skipped(
          Reason.REASON_BEING_DELETED,
          "the cluster has deleted the asset of this id during the import");
    }
    // Newer format levels accept the location of a deleted blob, because the file may have been
    // copied into the store again. The node checks the file once more after the import, in case it
    // was deleted in between.
    if (tables.has(FormatFeature.REPEATED_IMPORTS)
        ? tables.blobs().condemned(asset.getBackendValue(), asset.getLocation())
        : tables.blobs().tombstone(asset.getBackendValue(), asset.getLocation())) {
      return skipped(
          Reason.REASON_BEING_DELETED,
          "the cluster is deleting, or has deleted within 30 days, what was at \""
              + asset.getLocation()
              + "\"");
    }
    return IMPORTED;
  }

  private static ImportResult idTaken(Asset holder, Asset wanted) {
    if (holder.getStatus() == AssetStatus.ASSET_STATUS_DELETING) {
      return skipped(Reason.REASON_BEING_DELETED, "the cluster is deleting the asset of this id");
    }
    return content(holder, wanted).equals(content(wanted, wanted))
        ? UNCHANGED
        : skipped(Reason.REASON_CONFLICT, "the id is taken by an asset with other content");
  }

  /**
   * The fields that decide whether two assets are the same. Omits the location, which a repair may
   * have changed, and content fields that {@code wanted} leaves unset.
   */
  private static Asset content(Asset asset, Asset wanted) {
    Asset.Builder content = AssetFields.content(asset, true).toBuilder().clearBackend();
    if (wanted.getSizeBytes() == 0) {
      content.clearSizeBytes();
    }
    if (wanted.getChecksum().isEmpty()) {
      content.clearChecksum();
    }
    return content.build();
  }

  /**
   * @param planned ids of assets that a dry run treats as AVAILABLE
   */
  ImportResult ofLease(ImportedLease lease, Predicate<String> planned) {
    String malformed = malformed(lease, tables.clockMillis());
    if (!malformed.isEmpty()) {
      return skipped(Reason.REASON_INVALID, malformed);
    }
    Optional<LeaseRow> holder = LeaseRow.find(tables.sql, lease.getId());
    if (holder.isPresent()) {
      return isSame(holder.get(), lease)
          ? UNCHANGED
          : skipped(
              Reason.REASON_CONFLICT, "the id is taken by a lease of another asset or holder");
    }
    if (tables.imports().remembered(ImportRows.LEASE, lease.getId())
        || LeaseWriter.released(tables.sql, lease.getId(), tables.clockMillis()).isPresent()) {
      return leftOut("the lease was in the cluster before, and has ended there since");
    }
    Optional<Asset.Builder> asset = AssetRows.find(tables.sql, lease.getAssetId());
    if (asset.isEmpty()) {
      return planned.test(lease.getAssetId())
          ? IMPORTED
          : skipped(
              Reason.REASON_ASSET_NOT_FOUND,
              "its asset \"" + lease.getAssetId() + "\" is not in the cluster");
    }
    AssetStatus status = asset.get().getStatus();
    return status == AssetStatus.ASSET_STATUS_AVAILABLE
        ? IMPORTED
        : skipped(
            Reason.REASON_ASSET_NOT_AVAILABLE,
            "its asset \"" + lease.getAssetId() + "\" is " + status + ", not AVAILABLE");
  }

  /**
   * Whether an existing lease is the one being imported. Ignores the expiry time, because the
   * cluster may have renewed the lease or moved it into a session.
   */
  private static boolean isSame(LeaseRow held, ImportedLease lease) {
    return held.assetId().equals(lease.getAssetId())
        && held.acquiredBy().equals(lease.getAcquiredBy())
        && held.acquiredAt() == lease.getAcquiredAt();
  }

  private static String malformed(ImportedLease lease, long clockMillis) {
    if (lease.getId().isEmpty()) {
      return "id: the lease has no id";
    }
    if (lease.getAcquiredAt() < 0) {
      return "acquired_at: " + lease.getAcquiredAt() + " is negative";
    }
    boolean endless = lease.getTtlMillis() == 0 && lease.getRemainingMillis() == 0;
    if (!endless && (lease.getTtlMillis() <= 0 || lease.getRemainingMillis() <= 0)) {
      return "ttl_millis: %d with %d left is no lifetime"
          .formatted(lease.getTtlMillis(), lease.getRemainingMillis());
    }
    if (lease.getRemainingMillis() > Long.MAX_VALUE - clockMillis) {
      return "remaining_millis: "
          + lease.getRemainingMillis()
          + " is more than the clock can count";
    }
    return "";
  }

  private static ImportResult skipped(Reason reason, String message) {
    return result(Verdict.VERDICT_SKIPPED, reason, message);
  }

  private static ImportResult leftOut(String message) {
    return result(Verdict.VERDICT_LEFT_OUT, Reason.REASON_ENDED_SINCE, message);
  }

  /**
   * Builds an item's result. Replicas store its message if the command has an idempotency key (see
   * {@code IdempotentOutcomes}), so the messages here and in {@link AssetFields#malformed} may
   * change only with a new format level.
   */
  private static ImportResult result(Verdict verdict, Reason reason, String message) {
    return ImportResult.newBuilder()
        .setVerdict(verdict)
        .setReason(reason)
        .setMessage(message)
        .build();
  }
}
