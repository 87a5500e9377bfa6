package dev.assetmanagerd.registry.table.blob;

import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.api.v1.StorageBackend;
import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.log.v1.DeletedRecord;
import dev.assetmanagerd.log.v1.Outcome;
import dev.assetmanagerd.log.v1.RegisterAsset;
import dev.assetmanagerd.log.v1.Rejection;
import dev.assetmanagerd.log.v1.StoreState;
import dev.assetmanagerd.registry.model.FormatFeature;
import dev.assetmanagerd.registry.model.Rejections;
import dev.assetmanagerd.registry.sql.ProtobufColumns;
import dev.assetmanagerd.registry.sql.Sql;
import dev.assetmanagerd.registry.table.TableDefinition;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Records which store the cluster uses, and which blobs a move to another one has copied. */
public final class StoreRows {
  public static final List<TableDefinition> TABLES =
      List.of(
          TableDefinition.table(
              FormatFeature.STORE_MOVES,
              "store",
              "SELECT id, state FROM store ORDER BY id",
              "IB",
              "CREATE TABLE store (id INTEGER PRIMARY KEY CHECK (id = 1), state BLOB NOT NULL) STRICT"),
          TableDefinition.table(
              FormatFeature.STORE_MOVES,
              "store_copies",
              "SELECT location, checksum, damaged FROM store_copies ORDER BY location, checksum",
              "TTI",
              "CREATE TABLE store_copies (location TEXT NOT NULL, checksum TEXT NOT NULL,"
                  + " damaged INTEGER NOT NULL, PRIMARY KEY (location, checksum)) STRICT, WITHOUT ROWID"),
          TableDefinition.table(
              FormatFeature.STORE_MOVES,
              "former_uploads",
              "SELECT id FROM former_uploads ORDER BY id",
              "T",
              "CREATE TABLE former_uploads (id TEXT NOT NULL PRIMARY KEY) STRICT, WITHOUT ROWID"));

  /** An SQL condition that excludes assets at HTTP addresses. */
  public static final String STORED = "backend <> " + StorageBackend.STORAGE_BACKEND_HTTP_VALUE;

  /** An SQL query for all blobs that a move to another store must preserve. */
  public static final String NEEDED = needed("1");

  private static final String LEFT =
      needed(
          "location > ?1 AND NOT EXISTS (SELECT 1 FROM store_copies AS c"
              + " WHERE c.location = n.location AND c.checksum = n.checksum)");
  private static final String OPEN =
      "SELECT count(*) FROM uploads WHERE asset_id = '' AND expires_at > ? AND ";

  /**
   * A blob to copy.
   *
   * @param checksum empty if the registry does not know it
   */
  public record Blob(String location, String checksum) {}

  public record Counts(long copied, long left, long bytesLeft) {}

  private final Sql sql;
  private final boolean exist;
  private final long clockMillis;

  public StoreRows(Sql sql, int formatLevel, long clockMillis) {
    this.sql = sql;
    this.exist = FormatFeature.STORE_MOVES.isIn(formatLevel);
    this.clockMillis = clockMillis;
  }

  private static String needed(String condition) {
    return Stream.of(
            "(SELECT * FROM assets WHERE status IN ({AVAILABLE}, {ERROR}))",
            "deleted_assets",
            "(SELECT *, '' AS checksum, 0 AS size_bytes FROM kept_blobs)")
        .map(rows ->
            "SELECT location, checksum, size_bytes FROM %s AS n WHERE %s AND %s"
                .formatted(rows, STORED, condition))
        .collect(Collectors.joining(" UNION "));
  }

  public StoreState state() {
    return !exist
        ? StoreState.getDefaultInstance()
        : sql.first(
                "SELECT state FROM store WHERE id = 1",
                row -> ProtobufColumns.decoded(StoreState.parser(), row.bytes(1)))
            .orElse(StoreState.getDefaultInstance());
  }

  /** Blobs that the move has yet to copy, sorted by location. */
  public List<Blob> left(String afterLocation, int limit) {
    return sql.list(
        LEFT + " ORDER BY 1 LIMIT ?2",
        row -> new Blob(row.text(1), row.text(2)),
        afterLocation,
        limit);
  }

  /** The progress of the store move. Scans all assets. */
  public Counts counts() {
    long copied = sql.integer("SELECT count(*) FROM store_copies WHERE NOT damaged");
    return sql.first(
            "SELECT count(*), total(size_bytes) FROM (" + LEFT + ")",
            row -> new Counts(copied, row.integer(1), row.integer(2)),
            "")
        .orElseThrow();
  }

  /** The locations of the newest available assets in the store. */
  public List<String> newestLocations(int limit) {
    return sql.texts(
        "SELECT location FROM assets WHERE status <> {DELETING} AND +status = {AVAILABLE} AND "
            + STORED
            + " ORDER BY created_at DESC, id DESC LIMIT ?",
        limit);
  }

  /**
   * Returns up to {@code limit} locations of blobs that an asset, a deleted asset or a backup
   * needs.
   */
  public List<String> neededLocations(int limit) {
    return sql.texts(NEEDED + " LIMIT ?", limit);
  }

  /** A page of those locations, sorted. One with several checksums is repeated. */
  public List<String> neededLocationsAfter(String location, int limit) {
    return sql.texts(needed("location > ?1") + " ORDER BY 1 LIMIT ?2", location, limit);
  }

  /** The location and size of the largest blob that a move must copy. Reads all assets. */
  public Optional<Map.Entry<String, Long>> largest() {
    return !exist
        ? Optional.empty()
        : sql.first(
            NEEDED + " ORDER BY 3 DESC, 1 LIMIT 1", row -> Map.entry(row.text(1), row.integer(3)));
  }

  /** Says who needs a blob, for messages: the first of its assets, or a backup. */
  public String neededBy(String location) {
    return sql.first(
            "SELECT 'asset ' || id FROM assets WHERE location = ?1 AND status IN ({AVAILABLE}, {ERROR}) UNION ALL"
                + " SELECT 'deleted asset ' || id FROM deleted_assets WHERE location = ?1 ORDER BY 1 LIMIT 1",
            row -> row.text(1),
            location)
        .orElse("a backup");
  }

  /** Locations of needed blobs that are intact in neither the old nor the new store. */
  public List<String> damaged(int limit) {
    return sql.texts(
        needed(
                "(location, checksum) IN (SELECT location, checksum FROM store_copies WHERE damaged)")
            + " ORDER BY 1 LIMIT ?",
        limit);
  }

  /** Counts the open direct uploads, which clients may still be writing to the old store. */
  public long directUploads() {
    return sql.integer(OPEN + "direct", clockMillis);
  }

  /** Counts the open uploads that began before the last store move finished. */
  public long formerUploads() {
    return exist ? sql.integer(OPEN + "id IN former_uploads", clockMillis) : 0;
  }

  public boolean canFinish() {
    return directUploads() == 0
        && left("", 1).isEmpty()
        && (state().getRunning().getSkipDamaged() || damaged(1).isEmpty());
  }

  /**
   * Whether a blob may contain guest memory. This is assumed if only backups need it, because its
   * type is then unknown.
   */
  public boolean mayBeSecret(String location) {
    Set<Integer> types =
        new HashSet<>(
            sql.list(
                "SELECT DISTINCT type FROM assets WHERE location = ?",
                row -> row.small(1),
                location));
    sql.each(
        "SELECT record FROM deleted_assets WHERE location = ?",
        row ->
            types.add(
                ProtobufColumns.decoded(DeletedRecord.parser(), row.bytes(1))
                    .getAsset()
                    .getTypeValue()),
        location);
    return types.isEmpty() || types.contains(AssetType.ASSET_TYPE_SNAPSHOT_FILE_VALUE);
  }

  /** The ids of the stores that held the blobs of a command's new assets when it was proposed. */
  public static List<String> storeIds(Command command) {
    return switch (command.getKindCase()) {
      case REGISTER_ASSET -> List.of(command.getRegisterAsset().getStoreId());
      case IMPORT_ASSETS -> List.of(command.getImportAssets().getStoreId());
      case REGISTER_SET ->
          Stream.concat(
                  Stream.of(command.getRegisterSet().getSet()),
                  command.getRegisterSet().getFilesList().stream())
              .map(RegisterAsset::getStoreId)
              .toList();
      default -> List.of();
    };
  }

  /**
   * Rejects commands that were prepared against a former store, and direct uploads during a store
   * move.
   */
  public Optional<Outcome> refusal(Command command) {
    if (command.getOpenUpload().getDirect() && state().hasRunning()) {
      return Optional.of(
          Rejections.rejected(
              Rejection.Rule.RULE_STORE_MOVE,
              "direct",
              "the store is being moved; upload through a node until that has finished"));
    }
    boolean left =
        command.hasCondemnBlobs() && isFormer(command.getCondemnBlobs().getBackendValue());
    for (String id : storeIds(command)) {
      left |= !id.equals(state().getStoreId());
    }
    return left
        ? Optional.of(
            Rejections.rejected(
                Rejection.Rule.RULE_STORE_LEFT,
                "",
                "the cluster has moved to another store meanwhile; try again"))
        : Optional.empty();
  }

  private boolean isFormer(int backend) {
    int now = state().getFinished().getTargetValue();
    return now != 0 && now != backend && now != BlobRows.sibling(backend);
  }
}
