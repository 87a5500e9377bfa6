package dev.assetmanagerd.registry.table.lease;

import com.google.errorprone.annotations.CheckReturnValue;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.log.v1.ImportedLease;
import dev.assetmanagerd.registry.model.FormatFeature;
import dev.assetmanagerd.registry.sql.Sql;
import dev.assetmanagerd.registry.table.RegistryCounters;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Writes leases. Callers must have validated the command.
 *
 * <p>{@code assets.lease_count} always equals the number of the asset's rows in {@code leases}.
 * Only this class and {@code DeletionHandler} change the two, and always together. Triggers
 * maintain the counts of sessions. An expired lease counts until a command ends it.
 */
public record LeaseWriter(
    Sql sql, int formatLevel, long clockMillis, long wallSeconds, RegistryCounters counters) {
  /** How long a released lease is remembered. */
  public static final long REMEMBERED_MILLIS = 3_600_000;

  private static final String GRANT =
      "UPDATE assets SET lease_count = lease_count + 1, last_accessed_at = ?"
          + " WHERE id = ? AND status = {AVAILABLE}";
  private static final String GRANT_ON_BOTH_CLOCKS =
      "UPDATE assets SET lease_count = lease_count + 1, last_accessed_at = ?, used_at = ?"
          + " WHERE id = ? AND status = {AVAILABLE}";
  private static final String INSERT =
      "INSERT INTO leases (id, asset_id, acquired_by, acquired_at, expires_at, ttl_millis,"
          + " session_id) VALUES (?, ?, ?, ?, ?, ?, ?) ON CONFLICT (id) DO NOTHING";
  private static final String DELETE = "DELETE FROM leases WHERE id = ?";
  private static final String COUNT =
      "UPDATE assets SET lease_count = lease_count + 1 WHERE id = ? AND status = {AVAILABLE}";
  private static final String UNCOUNT =
      "UPDATE assets SET lease_count = lease_count - 1 WHERE id = ?";
  private static final String UNCOUNT_AND_USE =
      "UPDATE assets SET lease_count = lease_count - 1,"
          + " last_accessed_at = max(last_accessed_at, ?), used_at = ? WHERE id = ?";
  private static final String REMEMBER =
      "INSERT INTO released_leases (lease_id, asset_id, released_at) VALUES (?, ?, ?)"
          + " ON CONFLICT (lease_id) DO UPDATE"
          + " SET asset_id = excluded.asset_id, released_at = excluded.released_at";
  private static final String REMEMBERED =
      "SELECT asset_id FROM released_leases WHERE lease_id = ? AND released_at > ?";
  private static final String REMEMBER_SESSION =
      "INSERT INTO released_leases (lease_id, asset_id, released_at)"
          + " SELECT id, asset_id, ? FROM leases WHERE session_id = ?"
          + " ON CONFLICT (lease_id) DO UPDATE"
          + " SET asset_id = excluded.asset_id, released_at = excluded.released_at";
  private static final String OF_SESSION =
      " FROM (SELECT asset_id, count(*) AS n FROM leases WHERE session_id = ?"
          + " GROUP BY asset_id) AS g WHERE assets.id = g.asset_id";
  private static final String UNCOUNT_SESSION =
      "UPDATE assets SET lease_count = lease_count - g.n" + OF_SESSION;
  private static final String UNCOUNT_SESSION_AND_USE =
      "UPDATE assets SET lease_count = lease_count - g.n,"
          + " last_accessed_at = max(last_accessed_at, ?), used_at = ?"
          + OF_SESSION;
  private static final String DELETE_LEASES_OF_SESSION = "DELETE FROM leases WHERE session_id = ?";
  private static final String DELETE_SESSION = "DELETE FROM sessions WHERE id = ?";

  /**
   * The lifetime of a lease.
   *
   * @param ttlMillis 0 if the lease has no TTL of its own
   * @param sessionId null if the lease has no session
   */
  public record Life(long ttlMillis, @Nullable String sessionId) {
    private @Nullable Long expiresAt(long clockMillis) {
      return ttlMillis == 0 ? null : clockMillis + ttlMillis;
    }
  }

  /**
   * Inserts a lease on an AVAILABLE asset. Updates the asset's lease count and, for a use, its
   * access time, both in the database and in {@code asset}.
   *
   * @return false if the id is taken, in which case nothing has changed
   */
  @CheckReturnValue
  public boolean grant(
      String leaseId, Asset.Builder asset, String acquiredBy, Life life, boolean isUse) {
    int inserted =
        sql.update(
            INSERT,
            leaseId,
            asset.getId(),
            acquiredBy,
            wallSeconds,
            life.expiresAt(clockMillis),
            life.ttlMillis(),
            life.sessionId());
    if (inserted == 0) {
      return false;
    }
    asset.setReferenceCount(Math.addExact(asset.getReferenceCount(), 1));
    if (isUse) {
      asset.setLastAccessedAt(Math.max(asset.getLastAccessedAt(), wallSeconds));
    }
    if (!isUse) {
      sql.updateOne(COUNT, asset.getId());
    } else if (!FormatFeature.ASSET_USE.isIn(formatLevel)) {
      sql.updateOne(GRANT, asset.getLastAccessedAt(), asset.getId());
    } else {
      sql.updateOne(GRANT_ON_BOTH_CLOCKS, asset.getLastAccessedAt(), clockMillis, asset.getId());
    }
    counters.leaseGranted();
    return true;
  }

  /** Inserts an imported lease. Its asset must be AVAILABLE. */
  public void restore(ImportedLease lease) {
    sql.updateOne(COUNT, lease.getAssetId());
    Life life = new Life(lease.getRemainingMillis(), null);
    sql.updateOne(
        INSERT,
        lease.getId(),
        lease.getAssetId(),
        lease.getAcquiredBy(),
        lease.getAcquiredAt(),
        life.expiresAt(clockMillis),
        lease.getTtlMillis(),
        null);
    counters.leaseRestored();
  }

  /** Ends an existing lease that has expired. */
  public void expire(String leaseId, String assetId) {
    end(leaseId, assetId, /* isUse= */ true);
    counters.leasesExpired(1);
  }

  /** Ends an existing lease that its holder releases. */
  public void release(String leaseId, String assetId, boolean isUse) {
    end(leaseId, assetId, isUse);
    counters.leasesReleased(1);
    sql.updateOne(REMEMBER, leaseId, assetId, clockMillis);
  }

  private void end(String leaseId, String assetId, boolean isUse) {
    sql.updateOne(DELETE, leaseId);
    if (!isUse || !FormatFeature.ASSET_USE.isIn(formatLevel)) {
      sql.updateOne(UNCOUNT, assetId);
    } else {
      sql.updateOne(UNCOUNT_AND_USE, wallSeconds, clockMillis, assetId);
    }
  }

  /** Returns the asset id of a lease that was released within the last hour of cluster time. */
  public static Optional<String> released(Sql sql, String leaseId, long clockMillis) {
    return sql.first(REMEMBERED, row -> row.text(1), leaseId, clockMillis - REMEMBERED_MILLIS);
  }

  /** Ends an existing session that has expired, with its leases. Returns the number of leases. */
  public int expireSession(String sessionId) {
    int ended = endSession(sessionId);
    counters.leasesExpired(ended);
    return ended;
  }

  /**
   * Ends an existing session that its host closes, with its leases. Returns the number of leases.
   */
  public int releaseSession(String sessionId) {
    sql.update(REMEMBER_SESSION, clockMillis, sessionId);
    int ended = endSession(sessionId);
    counters.leasesReleased(ended);
    return ended;
  }

  private int endSession(String sessionId) {
    if (!FormatFeature.ASSET_USE.isIn(formatLevel)) {
      sql.update(UNCOUNT_SESSION, sessionId);
    } else {
      sql.update(UNCOUNT_SESSION_AND_USE, wallSeconds, clockMillis, sessionId);
    }
    int ended = sql.update(DELETE_LEASES_OF_SESSION, sessionId);
    sql.updateOne(DELETE_SESSION, sessionId);
    return ended;
  }
}
