package dev.assetmanagerd.registry.table;

import dev.assetmanagerd.registry.model.EntryTime;
import dev.assetmanagerd.registry.model.Feature;
import dev.assetmanagerd.registry.sql.Sql;

/**
 * The tables that make an {@link AssetSearch} quick: the text of each asset, SQLite's index of its
 * trigrams, and an index for each order.
 */
public final class SearchIndex {
  /** Values are cut, so that long labels do not slow down apply. */
  static final int VALUE_CHARS = 256;

  /**
   * The text of {@code assets AS a}. It has no generated id, because short words would match its
   * random characters.
   */
  static final String TEXT =
      """
      lower(concat_ws(char(10), a.name, a.source_image,
        iif(length(a.id) = 26 AND a.id NOT GLOB '*[^0-9A-Z]*', NULL, a.id),
        (SELECT group_concat(key || '=' || substr(value, 1, %d), char(10) ORDER BY key)
          FROM asset_labels WHERE asset_id = a.id)))
      """
          .formatted(VALUE_CHARS);

  private static final String FILL =
      "INSERT INTO asset_texts (id, name, type, size_bytes, created_at, text)"
          + " SELECT a.id, a.name, a.type, a.size_bytes, a.created_at, "
          + TEXT
          + " FROM assets AS a";
  private static final String ADD = FILL + " WHERE a.id = ?";
  private static final String REMOVE = "DELETE FROM asset_texts WHERE id = ?";

  public static final Table TABLE =
      Table.table(
          Feature.SEARCH,
          "asset_texts",
          "SELECT id, name, type, size_bytes, created_at, text FROM asset_texts ORDER BY id",
          "TTIIIT",
          // It has numbers of its own, because VACUUM may change the rowids of assets. It copies
          // columns that never change, so that matches are counted and sorted without their assets.
          """
          CREATE TABLE asset_texts (
            number INTEGER PRIMARY KEY,
            id TEXT NOT NULL UNIQUE REFERENCES assets (id) ON DELETE CASCADE,
            name TEXT NOT NULL,
            type INTEGER NOT NULL,
            size_bytes INTEGER NOT NULL,
            created_at INTEGER NOT NULL,
            text TEXT NOT NULL
          ) STRICT
          """,
          """
          CREATE VIRTUAL TABLE asset_trigrams USING fts5 (text, content = asset_texts,
            content_rowid = number, tokenize = 'trigram case_sensitive 1', detail = none, columnsize = 0)
          """,
          FILL,
          "INSERT INTO asset_trigrams (asset_trigrams) VALUES ('rebuild')",
          """
          CREATE TRIGGER asset_texts_added AFTER INSERT ON asset_texts
          BEGIN
            INSERT INTO asset_trigrams (rowid, text) VALUES (NEW.number, NEW.text);
          END
          """,
          """
          CREATE TRIGGER asset_texts_removed AFTER DELETE ON asset_texts
          BEGIN
            INSERT INTO asset_trigrams (asset_trigrams, rowid, text) VALUES ('delete', OLD.number, OLD.text);
          END
          """,
          "CREATE INDEX assets_by_size ON assets (size_bytes, created_at, id) WHERE status <> 3",
          "CREATE INDEX assets_by_name ON assets (name COLLATE NOCASE, created_at, id) WHERE status <> 3",
          "CREATE INDEX assets_by_use ON assets (last_accessed_at, created_at, id) WHERE status <> 3");

  private SearchIndex() {}

  /** Call this when an asset is new, or has other labels. */
  public static void update(Sql sql, String assetId, EntryTime time) {
    if (time.has(Feature.SEARCH)) {
      sql.update(REMOVE, assetId);
      sql.update(ADD, assetId);
    }
  }
}
