package dev.assetmanagerd.registry.table.blob;

import dev.assetmanagerd.log.v1.UploadPart;
import dev.assetmanagerd.log.v1.UploadState;
import dev.assetmanagerd.registry.sql.ReadContext;
import dev.assetmanagerd.registry.sql.Sql;
import java.util.Collection;
import java.util.List;
import java.util.Optional;

/** Reads resumable uploads. */
public final class UploadQueries {

  private final Sql sql;
  private final long clockMillis;

  public UploadQueries(ReadContext context) {
    this.sql = context.sql();
    this.clockMillis = context.clockMillis();
  }

  /** An upload that is open, or was completed lately. */
  public Optional<UploadState> find(String id) {
    return new UploadRows(sql).find(id, clockMillis).map(UploadRows.Found::state);
  }

  /** The parts of an open upload, in order and without gaps. */
  public List<UploadPart> parts(String uploadId) {
    return new UploadRows(sql).parts(uploadId);
  }

  /** The sorted ids of the open uploads with this checksum, or of all if it is empty. */
  public List<String> openIds(String checksum) {
    return new UploadRows(sql).openIds(checksum, clockMillis);
  }

  /** Returns those ids that do not name an open upload, keeping their order. */
  public List<String> notOpen(Collection<String> ids) {
    return new UploadRows(sql).notOpen(ids, clockMillis);
  }
}
