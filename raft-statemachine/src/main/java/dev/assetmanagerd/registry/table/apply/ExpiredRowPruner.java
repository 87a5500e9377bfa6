package dev.assetmanagerd.registry.table.apply;

import dev.assetmanagerd.registry.model.FormatFeature;
import dev.assetmanagerd.registry.sql.Sql;
import dev.assetmanagerd.registry.table.lease.LeaseWriter;

/**
 * Deletes expired rows, one batch for each log entry that advances the cluster clock.
 *
 * <p>All replicas must delete the same rows at the same entry, so pruning less often would need a
 * new format level. Most entries find nothing to delete, so one query checks that first, which
 * costs much less than four DELETE statements.
 */
public final class ExpiredRowPruner {
  /**
   * Rows deleted per table and entry. Must exceed what an entry usually adds, or the tables grow.
   */
  private static final int ROWS_MAX = 1024;

  private static final int ROWS_BELOW_LEVEL_3_MAX = 256;

  /** Uploads deleted per log entry. Low, because each upload may have thousands of parts. */
  private static final int UPLOADS_MAX = 2;

  private static final String OLD_REPLIES = " FROM replies WHERE recorded_at <= ?";
  private static final String OLD_RELEASES = " FROM released_leases WHERE released_at <= ?";
  private static final String OLD_UPLOADS = " FROM uploads WHERE expires_at <= ?";
  private static final String OLD_RESERVATIONS = " FROM quota_reservations WHERE expires_at <= ?";

  /** Checks which tables have expired rows. Parameter 3 is the current cluster time. */
  private static final String DUE_WITHOUT_QUOTAS =
      "SELECT EXISTS (SELECT 1%s), EXISTS (SELECT 1%s), EXISTS (SELECT 1%s)"
          .formatted(OLD_REPLIES, OLD_RELEASES, OLD_UPLOADS + "3");

  private static final String DUE =
      DUE_WITHOUT_QUOTAS + ", EXISTS (SELECT 1" + OLD_RESERVATIONS + "3)";

  private static final String REPLIES =
      "DELETE FROM replies WHERE rowid IN (SELECT rowid"
          + OLD_REPLIES
          + " ORDER BY recorded_at, key LIMIT ?)";
  private static final String RELEASES =
      "DELETE FROM released_leases WHERE lease_id IN (SELECT lease_id"
          + OLD_RELEASES
          + " ORDER BY released_at, lease_id LIMIT ?)";
  private static final String UPLOADS =
      "DELETE FROM uploads WHERE id IN (SELECT id"
          + OLD_UPLOADS
          + " ORDER BY expires_at, id LIMIT ?)";

  /** Without the extra SELECT, SQLite 3.55 scans the whole table for the chosen keys. */
  private static final String RESERVATIONS =
      "DELETE FROM quota_reservations WHERE (kind, name, value, id) IN (SELECT * FROM (SELECT kind, name, value, id"
          + OLD_RESERVATIONS
          + " ORDER BY expires_at, id LIMIT ?))";

  private record Due(boolean replies, boolean releases, boolean uploads, boolean reservations) {}

  private ExpiredRowPruner() {}

  public static void prune(Sql sql, long clockMillis, int formatLevel) {
    long repliedBy = clockMillis - IdempotentOutcomes.KEPT_MILLIS;
    long releasedBy = clockMillis - LeaseWriter.REMEMBERED_MILLIS;
    boolean quotas = FormatFeature.QUOTAS.isIn(formatLevel);
    Due due =
        sql.first(
                quotas ? DUE : DUE_WITHOUT_QUOTAS,
                row ->
                    new Due(
                        row.integer(1) != 0,
                        row.integer(2) != 0,
                        row.integer(3) != 0,
                        quotas && row.integer(4) != 0),
                repliedBy,
                releasedBy,
                clockMillis)
            .orElseThrow();
    int most =
        !FormatFeature.LARGER_PRUNING_BATCHES.isIn(formatLevel) ? ROWS_BELOW_LEVEL_3_MAX : ROWS_MAX;
    if (due.replies()) {
      sql.update(REPLIES, repliedBy, most);
    }
    if (due.releases()) {
      sql.update(RELEASES, releasedBy, most);
    }
    if (due.uploads()) {
      sql.update(UPLOADS, clockMillis, UPLOADS_MAX);
    }
    if (due.reservations()) {
      sql.update(RESERVATIONS, clockMillis, most);
    }
  }
}
