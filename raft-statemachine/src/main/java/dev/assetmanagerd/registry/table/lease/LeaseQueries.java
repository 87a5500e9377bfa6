package dev.assetmanagerd.registry.table.lease;

import dev.assetmanagerd.lease.v1.Lease;
import dev.assetmanagerd.lease.v1.Session;
import dev.assetmanagerd.registry.model.LeaseQuery;
import dev.assetmanagerd.registry.sql.ReadContext;
import dev.assetmanagerd.registry.sql.Sql;
import dev.assetmanagerd.registry.sql.Visibility;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/** Reads leases and sessions. */
public final class LeaseQueries {
  private static final String LEASED_CHECKSUM =
      "SELECT 1 FROM assets WHERE checksum = ? AND lease_count > 0 LIMIT 1";
  private static final String EXPIRED_LEASES =
      "SELECT (SELECT count(*) FROM leases WHERE expires_at <= ?1)"
          + " + (SELECT coalesce(sum(lease_count), 0) FROM sessions WHERE expires_at <= ?1)";
  private static final String EXPIRY_DUE =
      "SELECT 1 WHERE EXISTS (SELECT 1 FROM leases WHERE expires_at <= ?1)"
          + " OR EXISTS (SELECT 1 FROM sessions WHERE expires_at <= ?1)";

  private final Sql sql;
  private final long clockMillis;
  private final Visibility visibility;

  public LeaseQueries(ReadContext context, Visibility visibility) {
    this.visibility = visibility;
    this.sql = context.sql;
    this.clockMillis = context.clockMillis();
  }

  /** A lease that has neither ended nor expired. */
  public Optional<Lease> find(String id) {
    return LeaseRow.findLive(sql, id, clockMillis).map(lease -> lease.toMessage(clockMillis));
  }

  /** Leases that have not expired, sorted by id. */
  public List<Lease> list(LeaseQuery query) {
    return LeaseRow.list(sql, query, visibility, clockMillis);
  }

  /** A session that has neither ended nor expired. */
  public Optional<Session> session(String id) {
    return SessionRow.findLive(sql, id, clockMillis).map(session -> session.toMessage(clockMillis));
  }

  /**
   * Sessions that have not expired, sorted by id.
   *
   * @param afterId the last id of the page before; null for the first page
   * @param limit maximum number of sessions
   */
  public List<Session> sessions(@Nullable String afterId, int limit) {
    String after = afterId == null ? "" : afterId;
    return SessionRow.list(sql, after, limit, clockMillis);
  }

  /**
   * Whether there is an expired lease or session that has not been removed yet. A session can
   * expire without leases.
   */
  public boolean expiryDue() {
    return sql.exists(EXPIRY_DUE, clockMillis);
  }

  /** Counts the expired leases that await removal, including those of expired sessions. */
  public int countExpired() {
    return Math.toIntExact(sql.integer(EXPIRED_LEASES, clockMillis));
  }

  /**
   * Returns those checksums that belong to a leased asset. Expired leases count until they are
   * removed.
   */
  public List<String> leasedChecksums(Collection<String> checksums) {
    return checksums.stream().filter(checksum -> sql.exists(LEASED_CHECKSUM, checksum)).toList();
  }
}
