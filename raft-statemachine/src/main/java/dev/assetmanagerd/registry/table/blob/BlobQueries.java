package dev.assetmanagerd.registry.table.blob;

import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.StorageBackend;
import dev.assetmanagerd.log.v1.SaveRecord;
import dev.assetmanagerd.registry.model.BlobRef;
import dev.assetmanagerd.registry.model.FormatFeature;
import dev.assetmanagerd.registry.sql.ReadContext;
import dev.assetmanagerd.registry.sql.Row;
import dev.assetmanagerd.registry.sql.Sql;
import dev.assetmanagerd.registry.table.AssetRows;
import dev.assetmanagerd.registry.table.SetRows;
import dev.assetmanagerd.registry.table.vm.SaveRows;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.function.Predicate;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Reads which blobs are stored, reserved by uploads, kept for backups or deleted assets, and
 * condemned (marked for deletion).
 */
public final class BlobQueries {
  static final String CONDEMNED =
      "SELECT backend, location FROM blob_tombstones WHERE state = {CONDEMNED}"
          + " ORDER BY backend, location LIMIT ?";
  static final String STORED =
      "SELECT "
          + AssetRows.COLUMNS
          + " FROM assets AS a WHERE a.id > ? AND a.backend = ? AND a.status IN ({AVAILABLE}, {ERROR})"
          + " ORDER BY a.id LIMIT ?";
  private static final String STORED_LOCATIONS =
      "SELECT location FROM assets INDEXED BY assets_by_location"
          + " WHERE location > ? AND backend = ? AND status IN ({AVAILABLE}, {ERROR})"
          + " GROUP BY location ORDER BY location LIMIT ?";
  private static final String STORED_AT =
      "SELECT "
          + AssetRows.COLUMNS
          + " FROM assets AS a INDEXED BY assets_by_location"
          + " WHERE a.location = ? AND a.backend = ? AND a.status IN ({AVAILABLE}, {ERROR}) LIMIT ?";
  private static final String ALL_STORED =
      "SELECT DISTINCT backend, location, checksum, size_bytes FROM assets"
          + " WHERE status IN ({AVAILABLE}, {ERROR}) ORDER BY location, backend, checksum, size_bytes";
  private static final String RESERVED =
      "SELECT 1 FROM blob_reservations WHERE expires_at > ? LIMIT 1";
  private static final String UNFINISHED =
      "SELECT 1 FROM builds INDEXED BY builds_unfinished WHERE state < {BUILD_COMPLETED} LIMIT 1";
  private static final String KEPT_FAILURE =
      "SELECT 1 FROM builds WHERE state = {BUILD_FAILED} AND not_before_millis > ? LIMIT 1";

  private static final String DELETING =
      "SELECT "
          + AssetRows.COLUMNS
          + " FROM assets AS a WHERE a.status = {DELETING} ORDER BY a.id LIMIT ?";
  private static final String SPENT =
      "EXISTS (SELECT 1 FROM snapshots AS s CROSS JOIN assets AS a ON a.id = s.id WHERE s.id = %s AND s.expires_at <= ?2"
          + " AND a.lease_count = 0 AND NOT EXISTS (SELECT 1 FROM channel_assets WHERE asset_id = s.id))";
  private static final String LIVE_REFERENCES =
      "SELECT count(*) FROM assets WHERE location = ? AND backend IN (?, ?) AND status <> {DELETING}";

  /**
   * A blob with the checksum and size that its assets record.
   *
   * @param checksum lower-case hexadecimal SHA-256
   */
  public record StoredBlob(BlobRef blob, String checksum, long sizeBytes) {}

  private final Sql sql;
  private final long clockMillis;
  private final int formatLevel;
  private final BlobRows blobs;
  private final BlobsKeptForBackups kept;

  public BlobQueries(ReadContext context) {
    this.sql = context.sql;
    this.clockMillis = context.clockMillis();
    this.formatLevel = context.formatLevel();
    this.blobs = new BlobRows(sql, formatLevel, clockMillis);
    this.kept = new BlobsKeptForBackups(sql, formatLevel, clockMillis);
  }

  /** Condemned blobs, which must be deleted from their stores, sorted by backend and location. */
  public List<BlobRef> condemned(int limit) {
    return sql.list(CONDEMNED, row -> new BlobRef(backend(row), row.text(2)), limit);
  }

  public long countCondemned() {
    return sql.integer(
        "SELECT count(*) FROM blob_tombstones INDEXED BY blobs_condemned WHERE state = {CONDEMNED}");
  }

  /** The locations of all reservations, including expired ones that have not been dropped yet. */
  public List<String> reservedLocations() {
    return sql.texts("SELECT DISTINCT location FROM blob_reservations");
  }

  /** The number of the latest backup that a blob is kept for; 0 if none is kept. */
  public long lastKeepingBackup() {
    return sql.integer("SELECT coalesce(max(last_backup), 0) FROM kept_blobs");
  }

  /** A reservation that has not expired. */
  public Optional<BlobRows.Reservation> reservation(String id) {
    return blobs.reservation(id).filter(found -> found.live(clockMillis));
  }

  /** Whether a blob is marked for deletion, so that no new asset can refer to it. */
  public boolean isCondemned(StorageBackend backend, String location) {
    return blobs.condemned(backend.getNumber(), location);
  }

  /**
   * Returns the orphans among the given locations, keeping their order. An orphan has no asset or
   * unexpired reservation, is not marked for deletion, and is not kept for a backup or a deleted
   * asset. Includes locations of deleted blobs, in case a file appears there again.
   *
   * @param locations a page of a store's listing; each is looked up
   */
  public List<String> unreferenced(StorageBackend backend, Collection<String> locations) {
    return locations.stream()
        .filter(location -> holders().isOrphan(backend.getNumber(), location))
        .toList();
  }

  /** Whether an unfinished upload has reserved this location. */
  public boolean isReserved(StorageBackend backend, String location) {
    return blobs.reserved(backend.getNumber(), location);
  }

  public BlobHolders holders() {
    return new BlobHolders(sql, formatLevel, clockMillis);
  }

  public BlobWriters writers() {
    return new BlobWriters(sql, formatLevel, clockMillis);
  }

  /**
   * Whether a blob has a user that is neither {@linkplain #isSpent spent} nor such a save of a VM.
   * The users of a file are its sets.
   */
  public boolean isNeeded(String location, Predicate<SaveRecord> dispensable) {
    SaveRows saves = new SaveRows(sql, formatLevel, clockMillis);
    return sql.any(
        FormatFeature.SETS.isIn(formatLevel)
            ? "SELECT coalesce(set_id, id) FROM assets INDEXED BY assets_by_location LEFT JOIN set_members ON asset_id = iif(type"
                + SetRows.NO_FILE
                + ", NULL, id) WHERE location = ? AND status <> {DELETING}"
            : "SELECT id FROM assets INDEXED BY assets_by_location WHERE location = ? AND status <> {DELETING}",
        row -> {
          String user = row.text(1);
          return !isSpent(AssetRows.find(sql, user).orElseThrow().build())
              && saves
                  .find(user)
                  .filter(save -> !save.getVm().isEmpty())
                  .filter(dispensable)
                  .isEmpty();
        },
        location);
  }

  /**
   * Whether an asset only waits to be collected: it is an expired save without a lease or a
   * channel, or a file of only such saves. A restored registry has many whose blobs are long gone.
   */
  public boolean isSpent(Asset asset) {
    if (!FormatFeature.SNAPSHOTS.isIn(formatLevel)) {
      return false;
    }
    String query =
        SetRows.isFile(asset)
            ? "SELECT EXISTS (SELECT 1 FROM set_members WHERE asset_id = ?1) AND NOT EXISTS (SELECT 1 FROM set_members AS m WHERE asset_id = ?1 AND NOT "
                + SPENT.formatted("m.set_id")
                + ")"
            : "SELECT " + SPENT.formatted("?1");
    return asset.getReferenceCount() == 0 && sql.integer(query, asset.getId(), clockMillis) == 1;
  }

  /**
   * AVAILABLE and ERROR assets in a backend, sorted by id. Reads all assets in this order, so a
   * call is slow if few assets are in the backend.
   *
   * @param afterId the last id of the page before; null for the first page
   * @param limit maximum number of assets
   */
  public List<Asset> stored(StorageBackend backend, @Nullable String afterId, int limit) {
    String after = afterId == null ? "" : afterId;
    return sql.list(STORED, AssetRows::withoutLabels, after, backend.getNumber(), limit);
  }

  /**
   * Locations of AVAILABLE and ERROR assets in a backend, sorted, without duplicates. For the
   * cluster's own blobs, this is the order of their checksums.
   *
   * @param after the last location of the page before; empty for the first page
   * @param limit maximum number of locations
   */
  public List<String> storedLocations(StorageBackend backend, String after, int limit) {
    return sql.texts(STORED_LOCATIONS, after, backend.getNumber(), limit);
  }

  /** AVAILABLE and ERROR assets at a location, in any order, without labels. */
  public List<Asset> storedAt(StorageBackend backend, String location, int limit) {
    return sql.list(STORED_AT, AssetRows::withoutLabels, location, backend.getNumber(), limit);
  }

  /** Assets of any status and backend at a location, in any order, without labels. */
  public List<Asset> usersOf(String location, int limit) {
    return sql.list(
        "SELECT "
            + AssetRows.COLUMNS
            + " FROM assets AS a INDEXED BY assets_by_location WHERE a.location = ? LIMIT ?",
        AssetRows::withoutLabels,
        location,
        limit);
  }

  /**
   * Passes the blobs of all AVAILABLE and ERROR assets to {@code consumer}, sorted by location. A
   * blob comes once, unless its assets differ in checksum or size.
   */
  public void eachStored(Consumer<StoredBlob> consumer) {
    sql.each(
        ALL_STORED,
        row ->
            consumer.accept(
                new StoredBlob(
                    new BlobRef(backend(row), row.text(2)), row.text(3), row.integer(4))));
  }

  /**
   * Whether any timeout on the cluster clock is running: for a reservation, an unfinished build, or
   * the retry of a failed build.
   */
  public boolean hasDeadlines() {
    return sql.exists(RESERVED, clockMillis)
        || sql.exists(UNFINISHED)
        || sql.exists(KEPT_FAILURE, clockMillis);
  }

  /** ERROR assets, sorted by id, without labels. */
  public List<Asset> lost(String afterId, int limit) {
    return sql.list(
        "SELECT "
            + AssetRows.COLUMNS
            + (FormatFeature.BOUNDED_WORK.isIn(formatLevel)
                ? " FROM assets AS a INDEXED BY assets_lost_by_id WHERE a.status = {ERROR}"
                : " FROM assets AS a WHERE +a.status = {ERROR}")
            + " AND a.id > ? ORDER BY a.id LIMIT ?",
        AssetRows::withoutLabels,
        afterId,
        limit);
  }

  /** DELETING assets, sorted by id, without labels. */
  public List<Asset> deleting(int limit) {
    return sql.list(DELETING, AssetRows::withoutLabels, limit);
  }

  /** Number of assets that refer to this blob, without DELETING ones. */
  public int liveReferences(StorageBackend backend, String location) {
    int number = backend.getNumber();
    return Math.toIntExact(
        sql.integer(LIVE_REFERENCES, location, number, BlobRows.sibling(number)));
  }

  public DeletedPathChecksums deletedPaths() {
    return new DeletedPathChecksums(sql, formatLevel);
  }

  /** The locations of assets with this content, and the paths that are kept for deleted ones. */
  public List<String> locationsOf(StorageBackend backend, String checksum) {
    int number = backend.getNumber();
    List<String> live =
        sql.texts(
            "SELECT DISTINCT location FROM assets WHERE checksum = ? AND +backend IN (?, ?) AND +status <> {DELETING}"
                + (FormatFeature.BLOB_WRITERS.isIn(formatLevel)
                    ? " AND (type <> {SET} OR location NOT IN (SELECT location FROM blob_writers))"
                    : ""),
            checksum,
            number,
            BlobRows.sibling(number));
    return Stream.concat(
            live.stream(), deletedPaths().withChecksum(checksum).stream().filter(this::isKept))
        .toList();
  }

  /** Whether any store keeps this location for a deleted asset or a backup. */
  public boolean isKept(String location) {
    return Stream.of(StorageBackend.STORAGE_BACKEND_LOCAL, StorageBackend.STORAGE_BACKEND_S3)
        .anyMatch(backend -> kept.isKept(backend.getNumber(), location));
  }

  /** Whether blobs stay for a backup when their last asset is deleted. */
  public boolean keepsBlobsForBackups() {
    return kept.anyBackup();
  }

  private static StorageBackend backend(Row row) {
    StorageBackend backend = StorageBackend.forNumber(row.small(1));
    return backend == null ? StorageBackend.UNRECOGNIZED : backend;
  }
}
