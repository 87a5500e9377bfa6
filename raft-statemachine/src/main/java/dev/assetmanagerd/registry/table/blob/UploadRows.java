package dev.assetmanagerd.registry.table.blob;

import com.google.protobuf.ByteString;
import dev.assetmanagerd.log.v1.UploadPart;
import dev.assetmanagerd.log.v1.UploadState;
import dev.assetmanagerd.registry.sql.Row;
import dev.assetmanagerd.registry.sql.Sql;
import java.util.Collection;
import java.util.List;
import java.util.Optional;

/** Reads uploads that have not expired. */
public record UploadRows(Sql sql, long clockMillis) {
  private static final String FIND =
      "SELECT id, metadata, checksum, direct, max_bytes, ttl_millis, offset_bytes, digest_state,"
          + " expires_at, asset_id, parts FROM uploads WHERE id = ? AND expires_at > ?";
  private static final String PARTS =
      "SELECT offset_bytes, size_bytes, part_id FROM upload_parts WHERE upload_id = ?"
          + " ORDER BY offset_bytes";
  private static final String OPEN =
      "SELECT 1 FROM uploads WHERE id = ? AND expires_at > ? AND asset_id = ''";
  private static final String OPEN_IDS =
      "SELECT id FROM uploads INDEXED BY uploads_open WHERE asset_id = '' AND expires_at > ?1"
          + " AND (?2 = '' OR checksum = ?2)";
  private static final String ANY = "SELECT 1 FROM uploads WHERE expires_at > 0 LIMIT 1";

  /** An upload, and the number of parts stored for it. */
  public record Found(UploadState state, int parts) {
    public boolean isOpen() {
      return state.getAssetId().isEmpty();
    }
  }

  /** An upload that is open, or was completed. */
  public Optional<UploadState> find(String id) {
    return withPartCount(id).map(Found::state);
  }

  /** Like {@link #find}, with the number of stored parts. */
  public Optional<Found> withPartCount(String id) {
    return sql.first(FIND, UploadRows::fromRow, id, clockMillis);
  }

  /** The parts in order, without gaps. Their number is limited. */
  public List<UploadPart> parts(String uploadId) {
    return sql.list(
        PARTS,
        row ->
            UploadPart.newBuilder()
                .setOffset(row.integer(1))
                .setSizeBytes(row.integer(2))
                .setPartId(row.text(3))
                .build(),
        uploadId);
  }

  /** Returns those ids that do not name an open upload, keeping their order. */
  public List<String> notOpen(Collection<String> ids) {
    return ids.stream().filter(id -> !sql.exists(OPEN, id, clockMillis)).toList();
  }

  /** The sorted ids of the open uploads with this checksum, or of all if it is empty. */
  public List<String> openIds(String checksum) {
    return sql.texts(OPEN_IDS, clockMillis, checksum).stream().sorted().toList();
  }

  /** Whether any upload is recorded, including expired ones that have not been removed yet. */
  public boolean any() {
    return sql.exists(ANY);
  }

  private static Found fromRow(Row row) {
    return new Found(
        UploadState.newBuilder()
            .setId(row.text(1))
            .setMetadata(ByteString.copyFrom(row.bytes(2)))
            .setChecksum(row.text(3))
            .setDirect(row.small(4) == 1)
            .setMaxBytes(row.integer(5))
            .setTtlMillis(row.integer(6))
            .setOffset(row.integer(7))
            .setDigestState(ByteString.copyFrom(row.bytes(8)))
            .setExpiresAtMillis(row.integer(9))
            .setAssetId(row.text(10))
            .build(),
        row.small(11));
  }
}
