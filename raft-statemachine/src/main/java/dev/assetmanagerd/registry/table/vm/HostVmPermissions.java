package dev.assetmanagerd.registry.table.vm;

import dev.assetmanagerd.registry.model.FormatFeature;
import dev.assetmanagerd.registry.sql.ReadContext;
import dev.assetmanagerd.registry.sql.Sql;

/**
 * Decides which VM data a caller may access under {@code CONFINE_VMS}: that of the VMs assigned to
 * its host, and templates. A template is a save that a channel points to.
 *
 * @param host empty for a caller that has no VMs
 */
public record HostVmPermissions(ReadContext context, String host) {
  private static final String IN_CHANNEL =
      "EXISTS (SELECT 1 FROM channel_assets AS c WHERE c.asset_id = %s)";

  private static final String IS_OWN =
      "EXISTS (SELECT 1 FROM snapshots AS s CROSS JOIN vms ON name = s.vm WHERE s.id = %s AND host = ?2 AND host <> '' AND ends_at > ?3 AND s.expires_at > ?3)";

  private static final String MAY_HAVE =
      "SELECT 1 WHERE "
          + IN_CHANNEL.formatted("?1")
          + " OR "
          + IS_OWN.formatted("?1")
          + " OR EXISTS (SELECT 1 FROM set_members AS m WHERE m.asset_id = ?1 AND ("
          + IS_OWN.formatted("m.set_id")
          + " OR "
          + IN_CHANNEL.formatted("m.set_id")
          + "))";

  private boolean hasVms() {
    return FormatFeature.VMS.isIn(context.formatLevel());
  }

  public boolean has(String vm) {
    return hasVms()
        && !host.isEmpty()
        && context
            .sql()
            .first(
                "SELECT 1 FROM vms WHERE name = ? AND host = ? AND ends_at > ?",
                row -> true,
                vm,
                host,
                context.clockMillis())
            .isPresent();
  }

  /** Whether the id names a save, or a file of a save, that the caller may not access. */
  public boolean hides(String id) {
    return isOfSnapshot(id)
        && !(hasVms()
            && context
                .sql()
                .first(MAY_HAVE, row -> true, id, host, context.clockMillis())
                .isPresent());
  }

  private boolean isOfSnapshot(String id) {
    Sql sql = context.sql();
    return FormatFeature.SETS.isIn(context.formatLevel())
        && (sql.first(
                    "SELECT 1 FROM assets WHERE id = ?1 AND (type = 7 OR EXISTS (SELECT 1 FROM set_members CROSS JOIN assets AS m ON m.id = asset_id WHERE set_id = ?1 AND m.type = 7))",
                    row -> true,
                    id)
                .isPresent()
            || new SaveRows(sql, context.formatLevel(), context.clockMillis())
                .find(id)
                .isPresent());
  }

  /** Whether the caller may access any asset with this checksum. */
  public boolean hasBytes(String checksum) {
    return context
        .sql()
        .list(
            "SELECT id FROM assets INDEXED BY assets_by_checksum WHERE checksum = ? AND status <> 3",
            row -> row.text(1),
            checksum)
        .stream()
        .anyMatch(id -> !hides(id));
  }
}
