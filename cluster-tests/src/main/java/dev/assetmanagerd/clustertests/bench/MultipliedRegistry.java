package dev.assetmanagerd.clustertests.bench;

import java.nio.file.Path;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.function.UnaryOperator;
import java.util.stream.Collectors;

/**
 * Multiplies the rows of one real VM in the registry of a stopped node. The copies have no blobs.
 */
final class MultipliedRegistry {
  private final Statement sql;

  private MultipliedRegistry(Statement sql) {
    this.sql = sql;
  }

  /**
   * @param vm was published once, and comes from the set "template"
   */
  static void write(Path database, String vm, int count) throws SQLException {
    try (Connection connection = DriverManager.getConnection("jdbc:sqlite:" + database);
        Statement sql = connection.createStatement()) {
      new MultipliedRegistry(sql).multiply(vm, count);
    }
  }

  private void multiply(String vm, int count) throws SQLException {
    sql.execute("PRAGMA synchronous = OFF");
    sql.execute("PRAGMA cache_size = -900000");
    sql.execute(
        "CREATE TEMP TABLE n AS WITH RECURSIVE c(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM c LIMIT "
            + count
            + ") SELECT printf('%06d', i) AS s FROM c");
    String set = "'" + column("SELECT id FROM snapshots WHERE vm = '" + vm + "'").get(0) + "'";
    List<String> ids =
        column(
            "SELECT quote(asset_id) FROM set_members WHERE set_id = "
                + set
                + " AND asset_id NOT IN (SELECT asset_id FROM set_members WHERE set_id = 'template')");
    String own = "(" + set + ", " + String.join(", ", ids) + ")";
    UnaryOperator<String> copied =
        name -> "iif(%1$s IN %2$s, '00' || s || substr(%1$s, 9), %1$s)".formatted(name, own);
    Map<String, String> named =
        Map.of(
            "id",
            copied.apply("id"),
            "name",
            copied.apply("name"),
            "asset_id",
            copied.apply("asset_id"),
            "set_id",
            copied.apply("set_id"));
    copy(
        "assets",
        "id IN " + own,
        named,
        Map.of(
            "location",
            "substr(location, 1, 61) || s || substr(location, 68)",
            "checksum",
            "iif(type = 5, checksum, substr(checksum, 1, 58) || s)"));
    copy("asset_owners", "asset_id IN " + own, named, Map.of());
    copy("asset_metadata", "asset_id IN " + own, named, Map.of());
    copy("asset_texts", "id IN " + own, named, Map.of("number", "NULL"));
    copy("set_members", "set_id = " + set, named, Map.of());
    copy("snapshots", "id = " + set, named, Map.of("vm", "'sandbox-' || s"));
    copy("snapshot_notes", "id = " + set, named, Map.of());
    copy(
        "vms",
        "name = '" + vm + "'",
        named,
        Map.of("name", "'sandbox-' || s", "noted", "sequence"));
  }

  private void copy(
      String table, String where, Map<String, String> named, Map<String, String> special)
      throws SQLException {
    String values =
        column("SELECT name FROM pragma_table_info('" + table + "')").stream()
            .map(name -> special.getOrDefault(name, named.getOrDefault(name, name)))
            .collect(Collectors.joining(", "));
    sql.execute("CREATE TEMP TABLE one AS SELECT * FROM " + table + " WHERE " + where);
    sql.execute("INSERT INTO " + table + " SELECT " + values + " FROM n CROSS JOIN one");
    sql.execute("DROP TABLE one");
  }

  private List<String> column(String query) throws SQLException {
    List<String> values = new ArrayList<>();
    try (ResultSet rows = sql.executeQuery(query)) {
      while (rows.next()) {
        values.add(rows.getString(1));
      }
    }
    return values;
  }
}
