package dev.assetmanagerd.registry;

import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetStatus;
import dev.assetmanagerd.importer.v1.ImportResult;
import dev.assetmanagerd.importer.v1.ImportResult.Verdict;
import dev.assetmanagerd.log.v1.ImportAssets;
import dev.assetmanagerd.log.v1.ImportLeases;
import dev.assetmanagerd.log.v1.Imported;
import dev.assetmanagerd.log.v1.ImportedLease;
import dev.assetmanagerd.log.v1.Outcome;

/**
 * Imports the assets and leases of a single-node daemon. {@link ImportRules} decide on each item,
 * after the items before it were imported. Items that are in the registry afterwards are remembered
 * as imported.
 */
final class ImportCommands {
  private final ImportRules rules;
  private final ImportRows imports;
  private final AssetCommands assets;
  private final LeaseBook leases;

  ImportCommands(Sql sql, AssetCommands assets, LeaseBook leases) {
    this.rules = new ImportRules(sql);
    this.imports = new ImportRows(sql);
    this.assets = assets;
    this.leases = leases;
  }

  Outcome importAssets(ImportAssets command, EntryTime time) {
    Imported.Builder imported = Imported.newBuilder();
    for (ImportAssets.Item item : command.getItemsList()) {
      if (!item.hasAsset()) {
        imported.addResults(item.getRefused());
        continue;
      }
      Asset asset = item.getAsset();
      ImportResult result = rules.ofAsset(item, time.clockMillis(), time.formatLevel());
      if (result.getVerdict() == Verdict.VERDICT_IMPORTED) {
        assets.add(stamped(asset, item.getInUse(), time), time);
      }
      remember(ImportRows.ASSET, asset.getId(), result);
      imported.addResults(result);
    }
    return Outcome.newBuilder().setAssetsImported(imported).build();
  }

  /** The asset with missing times filled in, and a status that the cluster supports. */
  private static Asset stamped(Asset asset, boolean inUse, EntryTime time) {
    Asset.Builder stamped = asset.toBuilder().setReferenceCount(0);
    if (asset.getStatus() != AssetStatus.ASSET_STATUS_ERROR) {
      stamped.setStatus(AssetStatus.ASSET_STATUS_AVAILABLE);
    }
    if (asset.getCreatedAt() == 0) {
      stamped.setCreatedAt(time.wallSeconds());
    }
    if (inUse || asset.getLastAccessedAt() == 0) {
      stamped.setLastAccessedAt(Math.max(asset.getLastAccessedAt(), time.wallSeconds()));
    }
    return stamped.build();
  }

  /** Importing a lease does not count as use, because the lease is old. */
  Outcome importLeases(ImportLeases command, EntryTime time) {
    Imported.Builder imported = Imported.newBuilder();
    for (ImportLeases.Item item : command.getItemsList()) {
      if (!item.hasLease()) {
        imported.addResults(item.getRefused());
        continue;
      }
      ImportedLease lease = item.getLease();
      ImportResult result = rules.ofLease(lease, time.clockMillis(), id -> false);
      if (result.getVerdict() == Verdict.VERDICT_IMPORTED) {
        leases.restore(lease, time);
      }
      remember(ImportRows.LEASE, lease.getId(), result);
      imported.addResults(result);
    }
    return Outcome.newBuilder().setLeasesImported(imported).build();
  }

  private void remember(int kind, String id, ImportResult result) {
    if (result.getVerdict() == Verdict.VERDICT_IMPORTED
        || result.getVerdict() == Verdict.VERDICT_UNCHANGED) {
      imports.remember(kind, id);
    }
  }
}
