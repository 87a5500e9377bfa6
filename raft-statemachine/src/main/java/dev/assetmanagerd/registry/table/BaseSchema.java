package dev.assetmanagerd.registry.table;

import static dev.assetmanagerd.registry.table.TableDefinition.table;

import dev.assetmanagerd.registry.model.FormatFeature;
import java.util.List;

/**
 * The tables of format level 2, with which every registry begins. Nothing here may change.
 *
 * <pre>
 *   assets ──&lt; asset_labels    labels, with a copy of the asset's sort key and type
 *      └─────&lt; leases
 *   label_counts, type_counts  number of assets by label and by type; maintained by triggers
 *   sessions ──&lt; leases        a lease may belong to the session of its host
 *   released_leases, replies   remembered for an hour, so that requests can be repeated
 *   progress                   one row: applied position, cluster clock
 *   blobs and builds           see {@link BlobSchema}; uploads: see {@link UploadSchema}
 * </pre>
 *
 * <p>Enumerations are stored as the numbers of the protocol: status 2 is AVAILABLE, 3 is DELETING.
 * created_at, last_accessed_at and acquired_at are Unix seconds, for display. expires_at,
 * released_at and recorded_at are milliseconds of the cluster clock. expires_at is null if a lease
 * has no end of its own.
 */
public final class BaseSchema {
  private static final List<String> FIRST =
      List.of(
          """
          CREATE TABLE progress (
            id INTEGER PRIMARY KEY CHECK (id = 1),
            applied_term INTEGER NOT NULL,
            applied_index INTEGER NOT NULL,
            cluster_time_millis INTEGER NOT NULL CHECK (cluster_time_millis >= 0)
          ) STRICT
          """,
          "INSERT INTO progress VALUES (1, 0, -1, 0)",
          // Keeps its rowid, because WITHOUT ROWID is inefficient for long rows.
          """
          CREATE TABLE assets (
            id TEXT NOT NULL PRIMARY KEY,
            name TEXT NOT NULL,
            type INTEGER NOT NULL,
            status INTEGER NOT NULL,
            backend INTEGER NOT NULL,
            location TEXT NOT NULL,
            size_bytes INTEGER NOT NULL CHECK (size_bytes >= 0),
            checksum TEXT NOT NULL,
            created_by TEXT NOT NULL,
            created_at INTEGER NOT NULL,
            last_accessed_at INTEGER NOT NULL,
            lease_count INTEGER NOT NULL CHECK (lease_count >= 0),
            build_id TEXT NOT NULL,
            source_image TEXT NOT NULL,
            CHECK (status <> 3 OR lease_count = 0)
          ) STRICT
          """,
          "CREATE INDEX assets_listing ON assets (created_at, id) WHERE status <> 3",
          "CREATE INDEX assets_listing_by_type ON assets (type, created_at, id) WHERE status <> 3",
          // Small, because few assets are in a status other than AVAILABLE.
          "CREATE INDEX assets_by_rare_status ON assets (status, created_at, id) WHERE status <> 2",
          "CREATE INDEX assets_deleting ON assets (id) WHERE status = 3",
          "CREATE INDEX assets_by_location ON assets (location, backend, status)",
          """
          CREATE TABLE asset_labels (
            asset_id TEXT NOT NULL REFERENCES assets (id) ON DELETE CASCADE,
            key TEXT NOT NULL,
            value TEXT NOT NULL,
            created_at INTEGER NOT NULL,
            type INTEGER NOT NULL,
            PRIMARY KEY (asset_id, key)
          ) STRICT, WITHOUT ROWID
          """,
          """
          CREATE INDEX asset_labels_listing ON asset_labels (key, value, created_at, asset_id, type)
          """,
          """
          CREATE TABLE label_counts (
            key TEXT NOT NULL,
            value TEXT NOT NULL,
            assets INTEGER NOT NULL CHECK (assets >= 0),
            PRIMARY KEY (key, value)
          ) STRICT, WITHOUT ROWID
          """,
          """
          CREATE TRIGGER asset_labels_counted AFTER INSERT ON asset_labels
          BEGIN
            INSERT INTO label_counts (key, value, assets) VALUES (NEW.key, NEW.value, 1)
              ON CONFLICT (key, value) DO UPDATE SET assets = assets + 1;
          END
          """,
          """
          CREATE TRIGGER asset_labels_discounted AFTER DELETE ON asset_labels
          BEGIN
            UPDATE label_counts SET assets = assets - 1 WHERE key = OLD.key AND value = OLD.value;
            DELETE FROM label_counts WHERE key = OLD.key AND value = OLD.value AND assets = 0;
          END
          """,
          """
          CREATE TABLE type_counts (
            type INTEGER PRIMARY KEY,
            assets INTEGER NOT NULL CHECK (assets >= 0)
          ) STRICT
          """,
          """
          CREATE TRIGGER assets_counted AFTER INSERT ON assets
          BEGIN
            INSERT INTO type_counts (type, assets) VALUES (NEW.type, 1)
              ON CONFLICT (type) DO UPDATE SET assets = assets + 1;
          END
          """,
          """
          CREATE TRIGGER assets_discounted AFTER DELETE ON assets
          BEGIN
            UPDATE type_counts SET assets = assets - 1 WHERE type = OLD.type;
          END
          """,
          """
          CREATE TABLE leases (
            id TEXT NOT NULL PRIMARY KEY,
            asset_id TEXT NOT NULL REFERENCES assets (id) ON DELETE RESTRICT,
            acquired_by TEXT NOT NULL,
            acquired_at INTEGER NOT NULL,
            expires_at INTEGER
          ) STRICT, WITHOUT ROWID
          """,
          "CREATE INDEX leases_by_asset ON leases (asset_id, expires_at)",
          "CREATE INDEX leases_by_expiry ON leases (expires_at, id) WHERE expires_at IS NOT NULL",
          """
          CREATE TRIGGER leases_hold_available_assets_only BEFORE INSERT ON leases
          WHEN (SELECT status FROM assets WHERE id = NEW.asset_id) IS NOT 2
          BEGIN
            SELECT RAISE(ABORT, 'a lease on an asset that is not AVAILABLE');
          END
          """);

  private static final List<String> LEASES_AND_REPLIES =
      List.of(
          "ALTER TABLE progress ADD COLUMN clock_term INTEGER NOT NULL DEFAULT 0",
          "ALTER TABLE progress ADD COLUMN clock_reading INTEGER NOT NULL DEFAULT 0",
          """
          CREATE TABLE sessions (
            id TEXT NOT NULL PRIMARY KEY,
            host TEXT NOT NULL,
            opened_at INTEGER NOT NULL,
            ttl_millis INTEGER NOT NULL CHECK (ttl_millis > 0),
            grace_millis INTEGER NOT NULL CHECK (grace_millis >= 0),
            expires_at INTEGER NOT NULL,
            lease_count INTEGER NOT NULL DEFAULT 0 CHECK (lease_count >= 0)
          ) STRICT, WITHOUT ROWID
          """,
          "CREATE INDEX sessions_by_expiry ON sessions (expires_at, id)",
          "ALTER TABLE leases ADD COLUMN ttl_millis INTEGER NOT NULL DEFAULT 0",
          // The original lifetime of older leases is unknown, so they get the remaining time.
          """
          UPDATE leases SET ttl_millis =
            max(1000, expires_at - (SELECT cluster_time_millis FROM progress))
            WHERE expires_at IS NOT NULL
          """,
          """
          ALTER TABLE leases ADD COLUMN session_id TEXT REFERENCES sessions (id) ON DELETE RESTRICT
            CHECK (session_id IS NULL OR expires_at IS NULL)
          """,
          "CREATE INDEX leases_by_holder ON leases (acquired_by, id)",
          "CREATE INDEX leases_by_session ON leases (session_id, id) WHERE session_id IS NOT NULL",
          """
          CREATE TRIGGER leases_counted AFTER INSERT ON leases WHEN NEW.session_id IS NOT NULL
          BEGIN
            UPDATE sessions SET lease_count = lease_count + 1 WHERE id = NEW.session_id;
          END
          """,
          """
          CREATE TRIGGER leases_discounted AFTER DELETE ON leases WHEN OLD.session_id IS NOT NULL
          BEGIN
            UPDATE sessions SET lease_count = lease_count - 1 WHERE id = OLD.session_id;
          END
          """,
          """
          CREATE TRIGGER leases_moved AFTER UPDATE OF session_id ON leases
          BEGIN
            UPDATE sessions SET lease_count = lease_count - 1 WHERE id = OLD.session_id;
            UPDATE sessions SET lease_count = lease_count + 1 WHERE id = NEW.session_id;
          END
          """,
          """
          CREATE TABLE released_leases (
            lease_id TEXT NOT NULL PRIMARY KEY,
            asset_id TEXT NOT NULL,
            released_at INTEGER NOT NULL
          ) STRICT, WITHOUT ROWID
          """,
          "CREATE INDEX released_leases_by_age ON released_leases (released_at, lease_id)",
          // Keeps its rowid, because WITHOUT ROWID is inefficient for long outcomes.
          """
          CREATE TABLE replies (
            key TEXT NOT NULL PRIMARY KEY,
            fingerprint BLOB NOT NULL,
            outcome BLOB NOT NULL,
            recorded_at INTEGER NOT NULL
          ) STRICT
          """,
          "CREATE INDEX replies_by_age ON replies (recorded_at, key)");

  private static final List<String> CHECKSUMS =
      List.of("CREATE INDEX assets_by_checksum ON assets (checksum)");

  /**
   * The schema migrations. Step n upgrades schema version n to n + 1, and the last step produces
   * the schema of format level 2.
   */
  public static final List<List<String>> STEPS =
      List.of(FIRST, LEASES_AND_REPLIES, BlobSchema.STEP, UploadSchema.STEP, CHECKSUMS);

  /** The base tables as the state hash reads them. {@link #STEPS} creates them. */
  public static final List<TableDefinition> HASHED =
      List.of(
          table(
              FormatFeature.BASE,
              "progress",
              "SELECT cluster_time_millis, clock_term, clock_reading FROM progress ORDER BY id",
              "III"),
          table(
              FormatFeature.BASE,
              "assets",
              "SELECT " + AssetRows.COLUMNS + " FROM assets AS a ORDER BY a.id",
              "TTIIITITTIIITT"),
          table(
              FormatFeature.BASE,
              "asset_labels",
              "SELECT asset_id, key, value FROM asset_labels ORDER BY asset_id, key",
              "TTT"),
          table(
              FormatFeature.BASE,
              "leases",
              "SELECT id, asset_id, acquired_by, acquired_at, expires_at, ttl_millis, session_id"
                  + " FROM leases ORDER BY id",
              "TTTIiIt"),
          table(
              FormatFeature.BASE,
              "sessions",
              "SELECT id, host, opened_at, ttl_millis, grace_millis, expires_at FROM sessions"
                  + " ORDER BY id",
              "TTIIII"),
          table(
              FormatFeature.BASE,
              "released_leases",
              "SELECT lease_id, asset_id, released_at FROM released_leases ORDER BY lease_id",
              "TTI"),
          table(
              FormatFeature.BASE,
              "replies",
              "SELECT key, fingerprint, outcome, recorded_at FROM replies ORDER BY key",
              "TBBI"),
          table(
              FormatFeature.BASE,
              "blob_reservations",
              "SELECT id, backend, location, checksum, size_bytes, expires_at FROM blob_reservations"
                  + " ORDER BY id",
              "TITTII"),
          table(
              FormatFeature.BASE,
              "blob_tombstones",
              "SELECT location, backend, state, content, number, forget_at FROM blob_tombstones"
                  + " ORDER BY location, backend",
              "TIITIi"),
          table(
              FormatFeature.BASE,
              "builds",
              "SELECT key, image, type, suggested_asset_id, state, attempt, build_id, asset_id, error,"
                  + " percent, current_step, requested_at, changed_at, deadline_millis,"
                  + " not_before_millis, since_millis, failures FROM builds ORDER BY key",
              "TTITIITTTITIIIIII"),
          table(
              FormatFeature.BASE,
              "build_labels",
              "SELECT build_key, role, key, value FROM build_labels ORDER BY build_key, role, key",
              "TITT"),
          table(
              FormatFeature.BASE,
              "uploads",
              "SELECT id, metadata, checksum, direct, max_bytes, ttl_millis, offset_bytes, parts,"
                  + " digest_state, expires_at, asset_id FROM uploads ORDER BY id",
              "TBTIIIIIBIT"),
          table(
              FormatFeature.BASE,
              "upload_parts",
              "SELECT upload_id, offset_bytes, size_bytes, part_id FROM upload_parts"
                  + " ORDER BY upload_id, offset_bytes",
              "TIIT"));

  private BaseSchema() {}
}
