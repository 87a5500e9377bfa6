package dev.assetmanagerd.registry.table.search;

import dev.assetmanagerd.console.v1.GetUsageResponse;
import dev.assetmanagerd.console.v1.Usage;
import dev.assetmanagerd.registry.sql.Sql;
import dev.assetmanagerd.registry.sql.Visibility;
import java.util.ArrayList;
import java.util.List;

/**
 * Adds up the usage for the web console, which scans all assets. Valid only as long as its {@code
 * RegistryView}.
 */
public final class ConsoleQueries {
  private static final String LARGEST = " GROUP BY 1 ORDER BY 3 DESC, 2 DESC, 1 LIMIT 20";
  private static final String TYPES =
      "SELECT type, count(*), total(size_bytes) FROM assets NOT INDEXED WHERE status <> {DELETING}";
  private static final String LABELS =
      "SELECT key || '=' || value, count(*), total(size_bytes)"
          + " FROM asset_labels CROSS JOIN assets ON id = asset_id WHERE status <> {DELETING}";
  private static final String HOSTS = "SELECT host, sum(lease_count), 0 FROM sessions";

  private final Sql sql;
  private final Visibility visibility;

  public ConsoleQueries(Sql sql, Visibility visibility) {
    this.visibility = visibility;
    this.sql = sql;
  }

  /** The types and labels with the most bytes, and the hosts with the most leases. */
  public GetUsageResponse usage() {
    List<Object> arguments = new ArrayList<>();
    String visible = " AND " + visibility.shows("assets.id", Visibility.appendingTo(arguments));
    return GetUsageResponse.newBuilder()
        .addAllTypes(largest(TYPES + visible, arguments.toArray()))
        .addAllLabels(largest(LABELS + visible, arguments.toArray()))
        .addAllHosts(largest(HOSTS))
        .build();
  }

  private List<Usage> largest(String query, Object... arguments) {
    return sql.list(
        query + LARGEST,
        row ->
            Usage.newBuilder()
                .setName(row.text(1))
                .setCount(row.integer(2))
                .setBytes(row.integer(3))
                .build(),
        arguments);
  }
}
