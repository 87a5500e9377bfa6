package dev.assetmanagerd.registry;

import java.util.List;

/**
 * The migration from format level 3 to 4.
 *
 * <pre>
 *   channels ──&lt; channel_moves          the history
 *      └───────&lt; channel_assets         the assets that a channel keeps; see {@link ChannelRows.Role}
 *   assets ──── label_revisions         no row means revision 0
 *      └───────&lt; asset_signatures
 *   deleted_assets ──&lt; deleted_labels   assets that can be undeleted; the labels are for quotas
 * </pre>
 *
 * <p>The BLOB columns channel, move and record hold Protobuf messages. expires_at is on the cluster
 * clock.
 */
final class LevelFourSchema {
  static final int LEVEL = 4;

  static final List<List<String>> STEPS =
      List.of(
          List.of(
              """
          CREATE TABLE channels (
            name TEXT NOT NULL PRIMARY KEY,
            type INTEGER NOT NULL,
            channel BLOB NOT NULL
          ) STRICT
          """,
              """
          CREATE TABLE channel_moves (
            name TEXT NOT NULL REFERENCES channels (name) ON DELETE CASCADE,
            revision INTEGER NOT NULL,
            move BLOB NOT NULL,
            PRIMARY KEY (name, revision)
          ) STRICT, WITHOUT ROWID
          """,
              // No reference to assets: an earlier target may be deleted, and undeleted.
              """
          CREATE TABLE channel_assets (
            name TEXT NOT NULL REFERENCES channels (name) ON DELETE CASCADE,
            role INTEGER NOT NULL CHECK (role BETWEEN 1 AND 3),
            asset_id TEXT NOT NULL,
            PRIMARY KEY (name, role, asset_id)
          ) STRICT, WITHOUT ROWID
          """,
              "CREATE INDEX channel_assets_by_asset ON channel_assets (asset_id, role, name)",
              "CREATE INDEX channels_warming ON channel_assets (name) WHERE role = 2",
              """
          CREATE TABLE label_revisions (
            asset_id TEXT NOT NULL PRIMARY KEY REFERENCES assets (id) ON DELETE CASCADE,
            revision INTEGER NOT NULL CHECK (revision > 0)
          ) STRICT, WITHOUT ROWID
          """,
              """
          CREATE TABLE asset_signatures (
            asset_id TEXT NOT NULL REFERENCES assets (id) ON DELETE CASCADE,
            number INTEGER NOT NULL,
            signature BLOB NOT NULL,
            PRIMARY KEY (asset_id, number)
          ) STRICT
          """,
              """
          CREATE TABLE deleted_assets (
            number INTEGER PRIMARY KEY,
            id TEXT NOT NULL,
            backend INTEGER NOT NULL,
            location TEXT NOT NULL,
            checksum TEXT NOT NULL,
            size_bytes INTEGER NOT NULL,
            owner TEXT NOT NULL,
            expires_at INTEGER NOT NULL,
            record BLOB NOT NULL
          ) STRICT
          """,
              "CREATE INDEX deleted_assets_by_id ON deleted_assets (id, number)",
              "CREATE INDEX deleted_assets_by_location ON deleted_assets (location, backend, checksum)",
              "CREATE INDEX deleted_assets_by_owner ON deleted_assets (owner, size_bytes)",
              "CREATE INDEX deleted_assets_by_expiry ON deleted_assets (expires_at, number, size_bytes)",
              """
          CREATE TABLE deleted_labels (
            number INTEGER NOT NULL REFERENCES deleted_assets (number) ON DELETE CASCADE,
            key TEXT NOT NULL,
            value TEXT NOT NULL,
            PRIMARY KEY (number, key)
          ) STRICT, WITHOUT ROWID
          """,
              "CREATE INDEX deleted_labels_by_label ON deleted_labels (key, value, number)"));

  private LevelFourSchema() {}
}
