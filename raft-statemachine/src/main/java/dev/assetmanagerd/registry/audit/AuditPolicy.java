package dev.assetmanagerd.registry.audit;

import dev.assetmanagerd.registry.sql.Sql;

/**
 * Limits of the audit trail.
 *
 * @param retentionMillis minimum time to keep events, on the cluster clock; 0 to record none
 * @param maxEvents maximum number of events, at least 1; the oldest are deleted first
 */
public record AuditPolicy(long retentionMillis, long maxEvents) {
  /** Keeps all events. Applies until a leader has stored the configured policy. */
  public static final AuditPolicy EVERYTHING = new AuditPolicy(Long.MAX_VALUE, Long.MAX_VALUE);

  private static final String FIND = "SELECT retention_millis, max_events FROM audit_policy";

  /** Reads the stored policy. Requires format level 3 or above. */
  public static AuditPolicy read(Sql sql) {
    return sql.first(FIND, row -> new AuditPolicy(row.integer(1), row.integer(2)))
        .orElse(EVERYTHING);
  }

  boolean records() {
    return retentionMillis > 0;
  }
}
