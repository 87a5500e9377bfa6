package dev.assetmanagerd.registry.table;

import com.google.common.collect.Maps;
import com.google.errorprone.annotations.CanIgnoreReturnValue;
import dev.assetmanagerd.registry.model.FormatFeature;
import dev.assetmanagerd.registry.sql.ReadContext;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;

/**
 * Which hosts have directories that were prepared from an asset. There is one row for a host's list
 * and an asset, however many VMs use it. Rows expire on the cluster clock, which stops in an
 * outage.
 */
public record DirectoryRows(ReadContext context) {
  public static final TableDefinition TABLE =
      TableDefinition.table(
          FormatFeature.RETENTION,
          "prepared_assets",
          "SELECT asset_id, host, expires_at FROM prepared_assets ORDER BY asset_id, host",
          "TTI",
          """
          CREATE TABLE prepared_assets (
            asset_id TEXT NOT NULL REFERENCES assets (id) ON DELETE CASCADE,
            host TEXT NOT NULL,
            expires_at INTEGER NOT NULL,
            PRIMARY KEY (asset_id, host)
          ) STRICT, WITHOUT ROWID
          """,
          "CREATE INDEX prepared_assets_by_host ON prepared_assets (host, expires_at)",
          "CREATE INDEX prepared_assets_by_expiry ON prepared_assets (expires_at)");

  /**
   * A host that has prepared an asset.
   *
   * @param id of the agent or node
   * @param leftMillis until the row expires
   */
  public record Host(String id, long leftMillis) {}

  /**
   * The key of a host's list. It includes the caller, so that no agent can end the rows of another.
   * It differs from all keys of 0.5.0, so a node that is downgraded ends none of these rows.
   */
  public static String key(String caller, String hostId, String listId) {
    return caller + " " + hostId + "/" + listId;
  }

  /** The keys that 0.5.0 has written, each with the present key of that list. */
  public Map<String, String> formerKeys() {
    return Maps.toMap(keys(key -> key.indexOf('/', key.lastIndexOf(' ')) < 0), key -> key + "/");
  }

  private static String hostIdOf(String key) {
    return key.substring(key.lastIndexOf(' ') + 1).replaceFirst("/.*", "");
  }

  /** The keys of all lists that hosts with this id have reported. */
  public List<String> keysOf(String hostId) {
    return keys(key -> hostIdOf(key).equals(hostId));
  }

  private List<String> keys(Predicate<String> wanted) {
    List<String> keys = new ArrayList<>();
    for (List<String> next = keyAfter(""); !next.isEmpty(); next = keyAfter(next.getFirst())) {
      if (wanted.test(next.getFirst())) {
        keys.addAll(next);
      }
    }
    return keys;
  }

  private List<String> keyAfter(String key) {
    return context.has(FormatFeature.RETENTION)
        ? context.sql.list(
            "SELECT host FROM prepared_assets WHERE host > ? ORDER BY host LIMIT 1",
            row -> row.text(1),
            key)
        : List.of();
  }

  public List<Host> hosts(String assetId, int limit) {
    return context.has(FormatFeature.RETENTION)
        ? context.sql.list(
            "SELECT host, expires_at - ?2 FROM prepared_assets WHERE asset_id = ?1 AND +expires_at > ?2 ORDER BY host LIMIT ?3",
            row -> new Host(hostIdOf(row.text(1)), row.integer(2)),
            assetId,
            context.clockMillis(),
            limit)
        : List.of();
  }

  /** The milliseconds until each row of a host expires, by the id of its asset. */
  public Map<String, Long> ofHost(String host) {
    Map<String, Long> left = new HashMap<>();
    if (context.has(FormatFeature.RETENTION)) {
      context.sql.each(
          "SELECT asset_id, expires_at FROM prepared_assets WHERE host = ?",
          row -> left.put(row.text(1), row.integer(2) - context.clockMillis()),
          host);
    }
    return left;
  }

  /** Returns false if there is no such asset. */
  public boolean put(String host, String assetId, long expiresAt) {
    return context.sql.update(
            """
            INSERT INTO prepared_assets SELECT id, ?, ? FROM assets WHERE id = ? AND status <> {DELETING}
            ON CONFLICT (asset_id, host) DO UPDATE SET expires_at = excluded.expires_at
            """,
            host,
            expiresAt,
            assetId)
        == 1;
  }

  /** Returns whether there was such a row. */
  @CanIgnoreReturnValue
  public boolean remove(String host, String assetId) {
    return context.sql.update(
            "DELETE FROM prepared_assets WHERE asset_id = ? AND host = ?", assetId, host)
        == 1;
  }

  /** Deletes rows of lost hosts, which a kernel would otherwise gather for years. */
  public void pruneExpired(int limit) {
    context
        .sql
        .list(
            "SELECT host, asset_id FROM prepared_assets INDEXED BY prepared_assets_by_expiry WHERE expires_at <= ? ORDER BY expires_at, asset_id, host LIMIT ?",
            row -> Map.entry(row.text(1), row.text(2)),
            context.clockMillis(),
            limit)
        .forEach(row -> remove(row.getKey(), row.getValue()));
  }
}
