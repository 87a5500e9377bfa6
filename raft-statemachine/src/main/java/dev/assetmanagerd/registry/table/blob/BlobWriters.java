package dev.assetmanagerd.registry.table.blob;

import dev.assetmanagerd.log.v1.BlobWriterId;
import dev.assetmanagerd.log.v1.ReserveBlob;
import dev.assetmanagerd.registry.model.BlobName;
import dev.assetmanagerd.registry.model.FormatFeature;
import dev.assetmanagerd.registry.sql.Sql;
import dev.assetmanagerd.registry.table.TableDefinition;
import java.util.List;
import java.util.Optional;

/**
 * Records which VM's upload has stored a blob. Only that VM's uploads get the location again, so
 * others have the blob only through its saves. Empty if the format level predates writers.
 */
public record BlobWriters(Sql sql, int formatLevel, long clockMillis) {
  /**
   * {@code hold} is the number of the {@linkplain BlobHolders hold} when the location was chosen,
   * and 0 in a recovered row. {@code reserved_at} is the cluster time of the last reservation.
   */
  public static final TableDefinition TABLE =
      TableDefinition.table(
          FormatFeature.BLOB_WRITERS,
          "blob_writers",
          "SELECT location, vm, uid, hold, reserved_at FROM blob_writers ORDER BY location",
          "TTTII",
          "CREATE TABLE blob_writers (location TEXT NOT NULL PRIMARY KEY, vm TEXT NOT NULL, uid TEXT NOT NULL, hold INTEGER NOT NULL, reserved_at INTEGER NOT NULL) STRICT, WITHOUT ROWID",
          "CREATE INDEX blob_writers_by_vm ON blob_writers (vm, uid, location)",
          "CREATE INDEX assets_lost ON assets (location) WHERE status = 4");

  private static final String OWN =
      """
      SELECT location FROM blob_writers AS w
      WHERE vm = ?1 AND uid IN (?2, '') AND location >= ?3 AND location < ?3 || '/'
        AND (EXISTS (SELECT 1 FROM assets INDEXED BY assets_by_location
            WHERE location = w.location AND backend = ?4 AND status <> {DELETING} AND size_bytes = ?5)
          OR EXISTS (SELECT 1 FROM blob_reservations
            WHERE location = w.location AND backend = ?4 AND expires_at > ?6 AND size_bytes = ?5))
      ORDER BY uid DESC, location LIMIT 1
      """;

  private boolean exist() {
    return FormatFeature.BLOB_WRITERS.isIn(formatLevel);
  }

  public Optional<BlobWriterId> of(String location) {
    return !exist()
        ? Optional.empty()
        : sql.first(
            "SELECT vm, uid FROM blob_writers WHERE location = ?",
            row -> BlobWriterId.newBuilder().setVm(row.text(1)).setUid(row.text(2)).build(),
            location);
  }

  public boolean wrote(String uid, String location) {
    return of(location).filter(writer -> writer.getUid().equals(uid)).isPresent();
  }

  /** The blobs that a VM has written, and that the store may still have. */
  public List<String> writtenBy(String vm, String uid) {
    return sql.texts(
        "SELECT location FROM blob_writers WHERE vm = ? AND uid = ? ORDER BY location", vm, uid);
  }

  /** Finds a location at which a VM has these bytes, or is uploading them. */
  public Optional<String> ownLocation(String vm, String uid, ReserveBlob blob) {
    return sql.first(
        OWN,
        row -> row.text(1),
        vm,
        uid,
        new BlobName(blob.getChecksum(), 1).location(),
        blob.getBackendValue(),
        blob.getSizeBytes(),
        clockMillis);
  }

  /**
   * Records a new location.
   *
   * @param uid empty if the upload is going to create the VM
   */
  public void add(String location, String vm, String uid) {
    sql.updateOne(
        "INSERT INTO blob_writers VALUES (?, ?, ?, " + BlobHolders.HOLD_NUMBER + ", ?)",
        location,
        vm,
        uid,
        clockMillis);
  }

  public void reservedAgain(String location) {
    sql.update("UPDATE blob_writers SET reserved_at = ? WHERE location = ?", clockMillis, location);
  }

  public boolean wasReservedWithin(long millis, String location) {
    return sql.exists(
        "SELECT 1 FROM blob_writers WHERE location = ? AND reserved_at >= ?",
        location,
        clockMillis - millis);
  }

  /** Gives a blob to the VM that its upload has created. */
  public void created(String location, String vm, String uid) {
    sql.update(
        "UPDATE blob_writers SET uid = ? WHERE location = ? AND vm = ? AND uid = ''",
        uid,
        location,
        vm);
  }

  /** Adds what a recovery record says. */
  public void recover(String location, String vm, String uid) {
    if (exist()) {
      sql.update("INSERT OR IGNORE INTO blob_writers VALUES (?, ?, ?, 0, 0)", location, vm, uid);
      created(location, vm, uid);
    }
  }

  void remove(String location) {
    if (exist()) {
      sql.update("DELETE FROM blob_writers WHERE location = ?", location);
    }
  }
}
