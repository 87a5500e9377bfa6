package dev.assetmanagerd.registry.table.blob;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetOrBuilder;
import dev.assetmanagerd.api.v1.StorageBackend;
import dev.assetmanagerd.log.v1.StoreOwner;
import dev.assetmanagerd.registry.model.BlobName;
import dev.assetmanagerd.registry.model.EntryContext;
import dev.assetmanagerd.registry.model.FormatFeature;
import dev.assetmanagerd.registry.sql.Sql;
import dev.assetmanagerd.registry.table.TableDefinition;
import dev.assetmanagerd.registry.table.vm.VmRows;
import java.util.List;
import java.util.Optional;

/**
 * Records blobs that are kept only for backups.
 *
 * <p>If a backup may refer to a blob whose last asset is deleted, the blob is recorded here instead
 * of being marked for deletion. The record stays even if a new asset uses the blob.
 */
public final class BlobsKeptForBackups {

  /**
   * The blobs of saves made since the last backup. No backup needs them, so none delays their
   * deletion.
   */
  public static final TableDefinition UNLISTED =
      TableDefinition.table(
          FormatFeature.SNAPSHOTS,
          "unlisted_blobs",
          "SELECT location FROM unlisted_blobs ORDER BY location",
          "T",
          "CREATE TABLE unlisted_blobs (location TEXT NOT NULL PRIMARY KEY) STRICT, WITHOUT ROWID");

  /**
   * Blobs from before an unswept recovery whose names do not show that, because the restore has set
   * the cluster clock back. A later asset can share such a blob, and outlive the recovered one.
   */
  public static final TableDefinition UNSWEPT =
      TableDefinition.table(
          FormatFeature.SPARED_BLOBS,
          "unswept_blobs",
          "SELECT location FROM unswept_blobs ORDER BY location",
          "T",
          "CREATE TABLE unswept_blobs (location TEXT NOT NULL PRIMARY KEY) STRICT, WITHOUT ROWID");

  /** Makes {@link #release} leave all blobs in the store, including those of saves. */
  public static final long SPARE_ALL = Long.MAX_VALUE;

  /** Selects the number of the latest backup, including one that is still in progress. */
  private static final String LAST_BACKUP =
      "SELECT number FROM backups WHERE state IN (1, 2) ORDER BY number DESC LIMIT 1";

  private static final String FIRST_BACKUP =
      "SELECT number FROM backups WHERE state IN (1, 2) ORDER BY number LIMIT 1";
  private static final String KEEP =
      """
      INSERT INTO kept_blobs (location, backend, last_backup) VALUES (?, ?, ?)
        ON CONFLICT (location, backend) DO UPDATE SET last_backup = excluded.last_backup
      """;
  private static final String KEPT =
      "SELECT 1 FROM kept_blobs WHERE location = ? AND backend IN (?, ?) LIMIT 1";
  private static final String UNNEEDED =
      "SELECT location, backend, last_backup FROM kept_blobs WHERE last_backup < ?"
          + " ORDER BY last_backup, location, backend LIMIT ?";
  private static final String RELEASE = "DELETE FROM kept_blobs WHERE location = ? AND backend = ?";

  private final Sql sql;
  private final BlobRows blobs;

  public BlobsKeptForBackups(Sql sql) {
    this.sql = sql;
    this.blobs = new BlobRows(sql);
  }

  /**
   * The result of releasing kept blobs.
   *
   * @param released how many blobs are no longer kept
   * @param condemned how many of these are to be deleted
   * @param more whether more blobs can be released
   */
  public record Released(int released, int condemned, boolean more) {}

  private record Kept(String location, int backend, long lastBackup) {}

  /**
   * Keeps a blob whose last asset was deleted, if a backup may refer to it. Returns whether it is
   * kept.
   */
  @CanIgnoreReturnValue
  public boolean keepForBackups(int backend, String location, int formatLevel) {
    if (!FormatFeature.BACKUPS.isIn(formatLevel)) {
      return false;
    }
    if (FormatFeature.SNAPSHOTS.isIn(formatLevel)
        && sql.update("DELETE FROM unlisted_blobs WHERE location = ?", location) > 0) {
      return false;
    }
    long last = sql.first(LAST_BACKUP, row -> row.integer(1)).orElse(0L);
    if (last > 0) {
      sql.updateOne(KEEP, location, backend, last);
    }
    return last > 0;
  }

  /**
   * Whether the blob is kept for a backup or a deleted asset. Also checks the same location in the
   * {@linkplain BlobRows#sibling sibling} backend.
   */
  public boolean isKept(int backend, String location, int formatLevel) {
    return FormatFeature.BACKUPS.isIn(formatLevel)
        && (sql.first(KEPT, row -> true, location, backend, BlobRows.sibling(backend)).isPresent()
            || new DeletedAssetRows(sql, formatLevel, 0).holds(backend, location));
  }

  /**
   * Marks a deleted asset's blob for deletion unless something still needs it, and returns whether
   * it did. Files on web servers are never deleted.
   */
  @CanIgnoreReturnValue
  public boolean condemnUnlessNeeded(AssetOrBuilder asset, EntryContext time) {
    int backend = asset.getBackendValue();
    String location = asset.getLocation();
    if (awaitsSweep(asset, time) && !awaitsSweep(location, time)) {
      sql.updateOne("INSERT INTO unswept_blobs VALUES (?)", location);
    }
    if (isOfOthers(backend, location) || new DeletedAssetRows(sql, time).holds(backend, location)) {
      return false;
    }
    // Record the blob for backups even if it is reserved, because that upload may fail.
    boolean needed =
        keepForBackups(backend, location, time.formatLevel())
            || blobs.reserved(backend, location, time.clockMillis())
            || awaitsSweep(asset, time);
    if (!needed) {
      blobs.condemn(backend, location);
    }
    return !needed;
  }

  /** Whether purging the deleted assets that use a blob would also delete the blob. */
  public boolean goesWithDeleted(AssetOrBuilder asset, EntryContext time) {
    int backend = asset.getBackendValue();
    String location = asset.getLocation();
    return !isOfOthers(backend, location)
        && !anyBackup(time.formatLevel())
        && !blobs.reserved(backend, location, time.clockMillis())
        && !awaitsSweep(asset, time);
  }

  /**
   * After a recovery, an image or a fork that the registry lacks may have any blob from before it.
   * So only a sweep, which lists such blobs first, or an erasure deletes them. Later saves get
   * unique locations, whose blobs are deleted as usual.
   */
  private boolean awaitsSweep(AssetOrBuilder asset, EntryContext time) {
    return awaitsSweep(asset.getLocation(), time)
        || (BlobName.parse(asset.getLocation()).isPresent()
            && unswept(time)
                .filter(owner -> asset.getCreatedAt() <= owner.getRecoveredAt())
                .isPresent());
  }

  private boolean awaitsSweep(String location, EntryContext time) {
    Optional<StoreOwner> owner = unswept(time);
    return owner.isPresent()
        && BlobName.parse(location)
            .filter(
                name ->
                    !name.isUnique()
                        || name.clockMillis() <= owner.get().getRecoveredClockMillis()
                        || sql.first(
                                "SELECT 1 FROM unswept_blobs WHERE location = ?",
                                row -> true,
                                location)
                            .isPresent())
            .isPresent();
  }

  private Optional<StoreOwner> unswept(EntryContext time) {
    return new VmRows(sql, time).recoveryRecords().unswept();
  }

  /** Whether a completed or running backup exists. */
  boolean anyBackup(int formatLevel) {
    return FormatFeature.BACKUPS.isIn(formatLevel)
        && sql.first(LAST_BACKUP, row -> true).isPresent();
  }

  private boolean isOfOthers(int backend, String location) {
    return backend == StorageBackend.STORAGE_BACKEND_HTTP_VALUE || blobs.used(backend, location);
  }

  /**
   * Releases blobs that no backup can need any more. Marks them for deletion unless an asset or an
   * upload uses them.
   *
   * @param spareThrough images that were kept for backups up to this number stay in the store
   */
  public Released release(int limit, long spareThrough, EntryContext time) {
    long first = sql.first(FIRST_BACKUP, row -> row.integer(1)).orElse(Long.MAX_VALUE);
    List<Kept> unneeded =
        sql.list(
            UNNEEDED, row -> new Kept(row.text(1), row.small(2), row.integer(3)), first, limit + 1);
    boolean more = unneeded.size() > limit;
    List<Kept> some = more ? unneeded.subList(0, limit) : unneeded;
    int condemned = 0;
    for (Kept blob : some) {
      sql.updateOne(RELEASE, blob.location(), blob.backend());
      // The blobs of saves have unique locations. Recovery records protect them, unless those are
      // still being replicated after a recovery.
      boolean ofSave = BlobName.parse(blob.location()).filter(BlobName::isUnique).isPresent();
      boolean spared = ofSave ? spareThrough == SPARE_ALL : blob.lastBackup() <= spareThrough;
      if (!spared && isFree(blob, time)) {
        blobs.condemn(blob.backend(), blob.location());
        condemned++;
      }
    }
    return new Released(some.size(), condemned, more);
  }

  private boolean isFree(Kept blob, EntryContext time) {
    return !blobs.needed(blob.backend(), blob.location(), time.clockMillis())
        && !blobs.condemned(blob.backend(), blob.location())
        && !isKept(blob.backend(), blob.location(), time.formatLevel());
  }

  /**
   * Whether backups exist but none can refer to this new asset's blob. False while a backup is
   * running.
   */
  public boolean isNewToBackups(Asset asset, EntryContext time) {
    return anyBackup(time.formatLevel())
        && !isBackupRunning(time)
        && !isOfOthers(asset.getBackendValue(), asset.getLocation())
        && !isKept(asset.getBackendValue(), asset.getLocation(), time.formatLevel());
  }

  /**
   * Whether a backup of this lineage is in progress. A restored registry shows its own source
   * backup as pending, but that one belongs to the earlier lineage and is ignored.
   */
  private boolean isBackupRunning(EntryContext time) {
    List<String> lineages =
        sql.list("SELECT lineage FROM backups WHERE state = ?", row -> row.text(1), 1);
    if (lineages.isEmpty() || !time.has(FormatFeature.RECONCILIATION)) {
      return !lineages.isEmpty();
    }
    return new VmRows(sql, time)
        .recoveryRecords()
        .owner()
        .map(owner -> lineages.contains(owner.getLineage()))
        .orElse(true);
  }

  public void recordUnlisted(Asset asset) {
    sql.update("INSERT OR IGNORE INTO unlisted_blobs VALUES (?)", asset.getLocation());
  }

  /** Treats all existing blobs as needed by backups. Call this when a backup begins. */
  public void listAll(EntryContext time) {
    if (time.has(FormatFeature.SNAPSHOTS)) {
      sql.update("DELETE FROM unlisted_blobs");
    }
  }
}
