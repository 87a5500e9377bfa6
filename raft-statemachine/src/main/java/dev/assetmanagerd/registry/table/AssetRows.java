package dev.assetmanagerd.registry.table;

import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetStatus;
import dev.assetmanagerd.registry.sql.PageBytes;
import dev.assetmanagerd.registry.sql.Row;
import dev.assetmanagerd.registry.sql.Sql;
import java.util.Collection;
import java.util.List;
import java.util.Optional;

/** Converts rows of {@code assets} and {@code asset_labels} to messages of the API. */
public final class AssetRows {
  /** The columns to select from {@code assets AS a}, in the order that {@link #fromRow} expects. */
  public static final String COLUMNS =
      "a.id, a.name, a.type, a.status, a.backend, a.location, a.size_bytes, a.checksum,"
          + " a.created_by, a.created_at, a.last_accessed_at, a.lease_count, a.build_id,"
          + " a.source_image";

  private static final String BY_ID = "SELECT " + COLUMNS + " FROM assets AS a WHERE a.id = ?";
  private static final String LABELS_BY_ID =
      "SELECT key, value FROM asset_labels WHERE asset_id = ? ORDER BY key";

  private AssetRows() {}

  /** An asset of any status, with its labels. */
  public static Optional<Asset.Builder> find(Sql sql, String id) {
    return sql.first(BY_ID, AssetRows::fromRow, id).map(asset -> withLabels(sql, asset));
  }

  /** An asset of any status. Its labels are left out, because they can be most of its size. */
  public static Optional<Asset> withoutLabels(Sql sql, String id) {
    return sql.first(BY_ID, AssetRows::withoutLabels, id);
  }

  public static Asset withoutLabels(Row row) {
    return fromRow(row).build();
  }

  /** Cheaper than {@link #find}, because the driver fetches the name of every column each time. */
  public static boolean exists(Sql sql, String id) {
    return sql.exists("SELECT 1 FROM assets WHERE id = ?", id);
  }

  /** Like {@link #find}, but fills in only the type, the status and the checksum. */
  public static Optional<Asset.Builder> outline(Sql sql, String id) {
    return sql.first(
        "SELECT type, status, checksum FROM assets WHERE id = ?",
        row ->
            Asset.newBuilder()
                .setTypeValue(row.small(1))
                .setStatusValue(row.small(2))
                .setChecksum(row.text(3)),
        id);
  }

  /** An asset that is not DELETING, with its labels. */
  public static Optional<Asset> findUnlessDeleting(Sql sql, String id) {
    return find(sql, id)
        .map(Asset.Builder::build)
        .filter(asset -> asset.getStatus() != AssetStatus.ASSET_STATUS_DELETING);
  }

  /** The assets of these ids that exist, in this order, as far as {@link PageBytes} reads. */
  public static List<Asset> page(Sql sql, Collection<String> ids) {
    return PageBytes.read(
        ids.stream().distinct().flatMap(id -> find(sql, id).stream()).map(Asset.Builder::build));
  }

  /** The assets of a query for {@link #COLUMNS}, as far as {@link PageBytes} reads. */
  public static List<Asset> page(Sql sql, String query, Object... arguments) {
    return sql.page(query, row -> withLabels(sql, fromRow(row)).build(), arguments);
  }

  public static Asset.Builder withLabels(Sql sql, Asset.Builder asset) {
    sql.each(LABELS_BY_ID, row -> asset.putLabels(row.text(1), row.text(2)), asset.getId());
    return asset;
  }

  /** An asset without its labels. */
  public static Asset.Builder fromRow(Row row) {
    return Asset.newBuilder()
        .setId(row.text(1))
        .setName(row.text(2))
        .setTypeValue(row.small(3))
        .setStatusValue(row.small(4))
        .setBackendValue(row.small(5))
        .setLocation(row.text(6))
        .setSizeBytes(row.integer(7))
        .setChecksum(row.text(8))
        .setCreatedBy(row.text(9))
        .setCreatedAt(row.integer(10))
        .setLastAccessedAt(row.integer(11))
        .setReferenceCount(row.small(12))
        .setBuildId(row.text(13))
        .setSourceImage(row.text(14));
  }
}
