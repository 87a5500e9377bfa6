package dev.assetmanagerd.registry.table;

import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetOrBuilder;
import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.registry.model.Feature;
import dev.assetmanagerd.registry.sql.Sql;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * The members of sets. A set loses them when it is marked for deletion. Below their format level,
 * there are none.
 */
public record SetRows(Sql sql, int formatLevel) {
  public static final Table TABLE =
      Table.table(
          Feature.SETS,
          "set_members",
          "SELECT set_id, asset_id FROM set_members ORDER BY set_id, asset_id",
          "TT",
          "CREATE TABLE set_members (set_id TEXT NOT NULL, asset_id TEXT NOT NULL, PRIMARY KEY (set_id, asset_id)) STRICT, WITHOUT ROWID",
          "CREATE INDEX set_members_by_asset ON set_members (asset_id, set_id)");

  /** The opposite of {@link #isFile}, for a column of types. */
  static final String NO_FILE = " NOT IN (6, 7)";

  /** Whether an asset was uploaded for a set. */
  public static boolean isFile(AssetOrBuilder asset) {
    return isFile(asset.getType());
  }

  public static boolean isFile(AssetType type) {
    return type == AssetType.ASSET_TYPE_SET_FILE || type == AssetType.ASSET_TYPE_SNAPSHOT_FILE;
  }

  /** Sorted by id; empty if the asset is no set. */
  public List<Asset> members(AssetOrBuilder set) {
    return set.getType() != AssetType.ASSET_TYPE_SET
        ? List.of()
        : ids("SELECT asset_id FROM set_members WHERE set_id = ? ORDER BY asset_id", set.getId())
            .stream()
            .flatMap(id -> AssetRows.find(sql, id).stream())
            .map(Asset.Builder::build)
            .toList();
  }

  /** The members that were uploaded for a set, and go with their last one. */
  public List<Asset> files(AssetOrBuilder set) {
    return members(set).stream().filter(SetRows::isFile).toList();
  }

  /** The ids of the first sets that have an asset. */
  public List<String> holders(String assetId, int limit) {
    return ids(
        "SELECT set_id FROM set_members WHERE asset_id = ? ORDER BY set_id LIMIT ?",
        assetId,
        limit);
  }

  /** Whether a set counts as unavailable, because one of its members is. */
  public boolean lacksMember(String setId) {
    return Feature.SET_STATUS.isIn(formatLevel)
        && !ids(
                "SELECT id FROM set_members CROSS JOIN assets ON id = asset_id WHERE set_id = ? AND status = 4 LIMIT 1",
                setId)
            .isEmpty();
  }

  /**
   * The bytes that count for a set. A blob counts for its first asset, and a file for its first
   * set. Expired saves are about to go, so they are passed over.
   */
  public long storedBytes(Asset set, long clockMillis) {
    return Stream.concat(
            Stream.of(set),
            files(set).stream()
                .filter(
                    file ->
                        firstKeeper(file.getId(), clockMillis)
                            .or(() -> holders(file.getId(), 1).stream().findAny())
                            .equals(Optional.of(set.getId()))))
        .filter(part -> !countsForEarlierAsset(part, clockMillis))
        .mapToLong(Asset::getSizeBytes)
        .sum();
  }

  private Optional<String> firstKeeper(String fileId, long clockMillis) {
    return ids(
            "SELECT set_id FROM set_members WHERE asset_id = ?2 AND "
                + isKept("set_id")
                + " ORDER BY set_id LIMIT 1",
            clockMillis,
            fileId)
        .stream()
        .findAny();
  }

  private boolean countsForEarlierAsset(Asset part, long clockMillis) {
    String query =
        """
        SELECT a.id FROM assets AS a INDEXED BY assets_by_location
          WHERE location = ?2 AND status <> 3 AND a.id < ?3 AND %s
            AND (type %s OR EXISTS (SELECT 1 FROM set_members WHERE asset_id = a.id AND %s))
          LIMIT 1
        """
            .formatted(isKept("a.id"), NO_FILE, isKept("set_id"));
    return !ids(query, clockMillis, part.getLocation(), part.getId()).isEmpty();
  }

  /** The condition that an id is not that of a save which has expired at the time {@code ?1}. */
  private String isKept(String column) {
    return Feature.SNAPSHOTS.isIn(formatLevel)
        ? "NOT EXISTS (SELECT 1 FROM snapshots AS s WHERE s.id = "
            + column
            + " AND s.expires_at <= ?1)"
        : "TRUE";
  }

  /**
   * Whether a leased set has these bytes. The files of snapshots do not count: paused VMs are
   * leased, too.
   */
  public boolean isLeased(String checksum) {
    return !ids(
            "SELECT s.id FROM assets AS a CROSS JOIN set_members ON asset_id = a.id CROSS JOIN assets AS s ON s.id = set_id WHERE a.checksum = ? AND a.type <> 7 AND s.lease_count > 0 LIMIT 1",
            checksum)
        .isEmpty();
  }

  private List<String> ids(String query, Object... arguments) {
    return Feature.SETS.isIn(formatLevel)
        ? sql.list(query, row -> row.text(1), arguments)
        : List.of();
  }

  public void add(String setId, String assetId) {
    sql.update("INSERT OR IGNORE INTO set_members VALUES (?, ?)", setId, assetId);
  }

  public void remove(String setId, String assetId) {
    sql.updateOne("DELETE FROM set_members WHERE set_id = ? AND asset_id = ?", setId, assetId);
  }
}
