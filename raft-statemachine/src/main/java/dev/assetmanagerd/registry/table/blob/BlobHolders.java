package dev.assetmanagerd.registry.table.blob;

import dev.assetmanagerd.api.v1.AssetOrBuilder;
import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.log.v1.DeletedRecord;
import dev.assetmanagerd.log.v1.RegisterAsset;
import dev.assetmanagerd.log.v1.SaveRecord;
import dev.assetmanagerd.registry.model.BlobName;
import dev.assetmanagerd.registry.model.FormatFeature;
import dev.assetmanagerd.registry.sql.Sql;
import dev.assetmanagerd.registry.table.SetRows;
import dev.assetmanagerd.registry.table.TableDefinition;
import dev.assetmanagerd.registry.table.vm.RecoveryRecordRows;
import dev.assetmanagerd.registry.table.vm.SaveRows;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;

/**
 * Says what keeps a blob in the store. A blob is condemned only if nothing does.
 *
 * <p>A registry that turns out to be outdated may lack an upload or a fork that needs any of its
 * blobs. It then begins a <i>hold</i>, which lasts until a requested sweep. Each further sign of
 * lost data gives the hold a new number. It covers all blobs except those that a VM or another
 * upload has first written under the present number, because nothing that was lost can know those.
 */
public record BlobHolders(Sql sql, int formatLevel, long clockMillis) {
  public static final TableDefinition HOLD =
      TableDefinition.table(
          FormatFeature.BLOB_WRITERS,
          "blob_hold",
          "SELECT id, number FROM blob_hold",
          "II",
          "CREATE TABLE blob_hold (id INTEGER PRIMARY KEY CHECK (id = 1), number INTEGER NOT NULL) STRICT");

  /** The blobs that uploads have first written during a hold, with its number at that time. */
  public static final TableDefinition AFTER_HOLD =
      TableDefinition.table(
          FormatFeature.BLOBS_AFTER_HOLD,
          "blobs_after_hold",
          "SELECT location, hold FROM blobs_after_hold ORDER BY location",
          "TI",
          "CREATE TABLE blobs_after_hold (location TEXT NOT NULL PRIMARY KEY, hold INTEGER NOT NULL) STRICT, WITHOUT ROWID");

  /** The present number. Recovered blobs have 0. */
  static final String HOLD_NUMBER = "coalesce((SELECT number FROM blob_hold WHERE id = 1), 1)";

  /** A reason to keep a blob. */
  public enum Holder {
    /** An asset that is not being deleted. */
    ASSET,
    /** An asset that can be undeleted. */
    DELETED_ASSET,
    UPLOAD,
    BACKUP,
    /** Only from format level 11. A requested sweep overrides it. */
    HOLD
  }

  /**
   * An asset that needs a blob: a set, or a file that is in none.
   *
   * @param save empty unless it is a save
   */
  public record Keeper(String id, SaveRecord save) {}

  public Set<Holder> of(int backend, String location) {
    BlobRows blobs = new BlobRows(sql, formatLevel, clockMillis);
    Set<Holder> holders = EnumSet.noneOf(Holder.class);
    for (Holder holder : Holder.values()) {
      boolean holds =
          switch (holder) {
            case ASSET -> blobs.used(backend, location);
            case DELETED_ASSET -> deleted().holds(backend, location);
            case UPLOAD -> blobs.reserved(backend, location);
            case BACKUP ->
                new BlobsKeptForBackups(sql, formatLevel, clockMillis)
                    .isKeptForBackup(backend, location);
            case HOLD -> isOnHold(location);
          };
      if (holds) {
        holders.add(holder);
      }
    }
    return holders;
  }

  public static boolean includeAnAsset(Set<Holder> holders) {
    return holders.contains(Holder.ASSET) || holders.contains(Holder.DELETED_ASSET);
  }

  /** Whether a sweep may condemn a blob. */
  public boolean isOrphan(int backend, String location) {
    BlobRows blobs = new BlobRows(sql, formatLevel, clockMillis);
    return !blobs.claimed(backend, location)
        && !blobs.condemned(backend, location)
        && EnumSet.of(Holder.HOLD).containsAll(of(backend, location));
  }

  /** A file that was registered by path is never on hold, because no sweep would find it. */
  private boolean isOnHold(String location) {
    return FormatFeature.BLOB_WRITERS.isIn(formatLevel)
        && records().unswept().isPresent()
        && BlobName.parse(location).isPresent()
        && !isAfterHold(location)
        && !sql.exists(
            "SELECT 1 FROM blob_writers WHERE location = ? AND hold = " + HOLD_NUMBER, location);
  }

  /**
   * Whether the hold keeps an asset from scheduled collections. A restored registry has lost the
   * later leases and uses of what it has, but knows those of an asset with a new blob.
   */
  public boolean isOnHold(AssetOrBuilder asset) {
    return records().unswept().isPresent() && !isAfterHold(asset.getLocation());
  }

  private boolean isAfterHold(String location) {
    return FormatFeature.BLOBS_AFTER_HOLD.isIn(formatLevel)
        && sql.exists(
            "SELECT 1 FROM blobs_after_hold WHERE location = ? AND hold = " + HOLD_NUMBER,
            location);
  }

  /** Whether uploads must report which of their blobs are new. */
  public boolean recordsNewBlobs() {
    return FormatFeature.BLOBS_AFTER_HOLD.isIn(formatLevel) && records().unswept().isPresent();
  }

  /**
   * Leaves the blob of a new asset out of the hold, if its upload has written it first. An upload
   * that repairs the blob of an older asset does not count. Call this before the asset is inserted.
   */
  public void recordIfNew(RegisterAsset command) {
    String location = command.getAsset().getLocation();
    if (command.getNewBlob()
        && recordsNewBlobs()
        && !includeAnAsset(of(command.getAsset().getBackendValue(), location))) {
      sql.update(
          "INSERT OR REPLACE INTO blobs_after_hold VALUES (?, " + HOLD_NUMBER + ")", location);
    }
  }

  /** Extends the hold to all blobs that exist now. */
  public void raiseHold() {
    sql.updateOne("INSERT OR REPLACE INTO blob_hold VALUES (1, " + HOLD_NUMBER + " + 1)");
  }

  /** Extends the hold to the condemned blobs. Safe only while none of them is being deleted. */
  public void holdCondemned() {
    sql.update("DELETE FROM blob_tombstones WHERE state = {CONDEMNED} AND content <> ''");
  }

  /** Whether sets have the blob as their manifest, which contains no data of a guest. */
  public boolean isManifest(String location) {
    return sql.first(
            "SELECT type FROM assets INDEXED BY assets_by_location WHERE location = ? LIMIT 1",
            row -> row.small(1),
            location)
        .or(() -> deleted().anyAt(location).map(set -> set.record().getAsset().getTypeValue()))
        .equals(Optional.of(AssetType.ASSET_TYPE_SET_VALUE));
  }

  /**
   * Names up to {@code limit} of the live and deleted assets that need a blob; none for a manifest.
   */
  public List<Keeper> keepers(String location, int limit) {
    List<Keeper> keepers = new ArrayList<>();
    SaveRows saves = new SaveRows(sql, formatLevel, clockMillis);
    List<String> files =
        isManifest(location)
            ? List.of()
            : sql.texts(
                "SELECT id FROM assets INDEXED BY assets_by_location WHERE location = ?1 AND status <> {DELETING} UNION ALL SELECT id FROM deleted_assets WHERE location = ?1 LIMIT ?2",
                location,
                limit);
    for (String file : files) {
      int before = keepers.size();
      if (before == limit) {
        break;
      }
      for (String set : new SetRows(sql, formatLevel).holders(file, limit - before)) {
        keepers.add(new Keeper(set, saves.find(set).orElse(SaveRecord.getDefaultInstance())));
      }
      for (DeletedRecord set : deleted().setsWith(file, limit - keepers.size())) {
        keepers.add(new Keeper(set.getAsset().getId(), set.getSnapshot()));
      }
      if (keepers.size() == before) {
        keepers.add(new Keeper(file, SaveRecord.getDefaultInstance()));
      }
    }
    return keepers;
  }

  private DeletedAssetRows deleted() {
    return new DeletedAssetRows(sql, formatLevel, clockMillis);
  }

  private RecoveryRecordRows records() {
    return new RecoveryRecordRows(sql, formatLevel, clockMillis);
  }
}
