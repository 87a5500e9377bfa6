package dev.assetmanagerd.registry.table.vm;

import dev.assetmanagerd.registry.sql.ReadContext;
import dev.assetmanagerd.registry.sql.Visibility;
import java.util.ArrayList;
import java.util.List;
import java.util.function.BiFunction;
import java.util.function.Function;

/**
 * Decides which VM data a caller may access under {@code CONFINE_VMS}: that of the VMs assigned to
 * its host, and templates. A template is a save that a channel points to.
 *
 * @param host empty for a caller that has no VMs
 */
public record HostVmPermissions(ReadContext context, String host) implements Visibility {
  /**
   * The channel {@code c} points to the asset or moves to it. It also keeps its earlier targets.
   */
  private static final String POINTS = "+c.role IN (1, 2)";

  public boolean has(String vm) {
    return !host.isEmpty()
        && context.sql.exists(
            "SELECT 1 FROM vms WHERE name = ? AND host = ? AND ends_at > ?",
            vm,
            host,
            context.clockMillis());
  }

  /** Whether the id names a save, or a file of a save, that the caller may not access. */
  @Override
  public boolean hides(String id) {
    return !holds(id, this::shows);
  }

  /** Whether the id names a save or a file of one. */
  public boolean isOfSave(String id) {
    return holds(id, (column, bind) -> ofSave(column));
  }

  /** Whether an asset at the location is neither a save nor a file of one. */
  public boolean hasImageAt(String location) {
    return context.sql.exists(
        "SELECT 1 FROM assets AS a INDEXED BY assets_by_location WHERE a.location = ? AND NOT "
            + ofSave("a.id")
            + " LIMIT 1",
        location);
  }

  private boolean holds(String id, BiFunction<String, Function<Object, String>, String> condition) {
    List<Object> arguments = new ArrayList<>(List.of(id));
    String query =
        "SELECT 1 FROM (SELECT ? AS id) AS asked WHERE "
            + condition.apply("asked.id", Visibility.appendingTo(arguments));
    return context.sql.exists(query, arguments.toArray());
  }

  @Override
  public String shows(String id, Function<Object, String> bind) {
    String isNoSave = "NOT " + ofSave(id);
    return "(%s OR %s OR %s)".formatted(isNoSave, mayHave(id, bind), mayHaveSetWith(id, bind));
  }

  /**
   * Starts from the sets that have the file, unless they are many, as for a template. Then it
   * starts from the host's VMs and from the channels.
   */
  private String mayHaveSetWith(String file, Function<Object, String> bind) {
    String fromFile =
        "EXISTS (SELECT 1 FROM set_members AS held WHERE held.asset_id = %s AND (%s))"
            .formatted(file, mayHave("held.set_id", bind));
    return """
    CASE WHEN (SELECT 1 FROM set_members AS held WHERE held.asset_id = %1$s LIMIT 1 OFFSET 8) IS NULL THEN %2$s
    ELSE EXISTS (
      SELECT 1 FROM vms INDEXED BY vms_by_host CROSS JOIN snapshots AS own ON own.vm = vms.name
      CROSS JOIN set_members AS held ON held.set_id = own.id AND held.asset_id = %1$s
      WHERE %3$s AND +own.expires_at > %4$s)
    OR EXISTS (
      SELECT 1 FROM channel_assets AS c
      CROSS JOIN set_members AS held ON held.set_id = c.asset_id AND held.asset_id = %1$s
      WHERE %5$s) END
    """
        .formatted(file, fromFile, showsVm(bind), bind.apply(context.clockMillis()), POINTS);
  }

  @Override
  public String showsVm(Function<Object, String> bind) {
    return "(host = %s AND host <> '' AND ends_at > %s AND ended = 0)"
        .formatted(bind.apply(host), bind.apply(context.clockMillis()));
  }

  private String mayHave(String set, Function<Object, String> bind) {
    return ("EXISTS (SELECT 1 FROM channel_assets AS c WHERE c.asset_id = %1$s AND %4$s)"
            + " OR EXISTS (SELECT 1 FROM snapshots AS own CROSS JOIN vms ON vms.name = own.vm WHERE own.id = %1$s AND %2$s AND own.expires_at > %3$s)")
        .formatted(set, showsVm(bind), bind.apply(context.clockMillis()), POINTS);
  }

  static String ofSave(String id) {
    return ("(EXISTS (SELECT 1 FROM snapshots AS saved WHERE saved.id = %1$s) OR "
            + "EXISTS (SELECT 1 FROM assets AS part WHERE part.id = %1$s AND part.type = {SNAPSHOT_FILE})"
            + " OR EXISTS (SELECT 1 FROM set_members AS m CROSS JOIN assets AS part ON part.id = m.asset_id WHERE m.set_id = %1$s AND part.type = {SNAPSHOT_FILE}))")
        .formatted(id);
  }

  /** Whether the caller may access any asset with this checksum. */
  public boolean hasBytes(String checksum) {
    return context.sql.any(
        "SELECT id FROM assets INDEXED BY assets_by_checksum WHERE checksum = ? AND status <> {DELETING}",
        row -> !hides(row.text(1)),
        checksum);
  }
}
