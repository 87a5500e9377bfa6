package dev.assetmanagerd.registry.table;

import com.google.common.collect.ImmutableList;
import com.google.common.primitives.Longs;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetOrBuilder;
import dev.assetmanagerd.api.v1.Standing;
import dev.assetmanagerd.channel.v1.Warming;
import dev.assetmanagerd.imagename.v1.ImageMove;
import dev.assetmanagerd.imagename.v1.ImageName;
import dev.assetmanagerd.imagename.v1.ImageNameOrBuilder;
import dev.assetmanagerd.log.v1.Build;
import dev.assetmanagerd.model.AssetCursor;
import dev.assetmanagerd.model.Standings;
import dev.assetmanagerd.registry.model.FormatFeature;
import dev.assetmanagerd.registry.sql.ProtobufColumns;
import dev.assetmanagerd.registry.sql.ReadContext;
import dev.assetmanagerd.registry.sql.Row;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * Reads and writes image names and their history. The {@linkplain StandingRows standings} of a
 * name's assets decide which one is current; the name's row records the result. Finds no name if
 * the format level predates them.
 */
public record ImageNameRows(ReadContext context) {
  /** How many moves of a name are remembered. */
  public static final int HISTORY_MAX = 100;

  /** How many names without assets are remembered. */
  public static final int UNUSED_MAX = 10_000;

  /** How long the result of a build is expected. */
  private static final long RESULT_SECONDS = 7L * 24 * 3600;

  private static final AssetCursor NO_FLOOR = new AssetCursor(Long.MIN_VALUE, "");

  /**
   * {@code waits} is set while a release waits for warm hosts, and {@code unused} numbers the names
   * without assets. For the floor, see {@link #floor}.
   */
  public static final ImmutableList<TableDefinition> TABLES =
      ImmutableList.of(
          TableDefinition.table(
              FormatFeature.IMAGE_NAMES,
              "image_names",
              "SELECT name, asset_id, warming, waits, floor_rank, floor_id, unused FROM image_names ORDER BY name",
              "TTBIiti",
              """
              CREATE TABLE image_names (
                name TEXT NOT NULL PRIMARY KEY,
                asset_id TEXT NOT NULL DEFAULT '',
                warming BLOB NOT NULL DEFAULT x'',
                waits INTEGER NOT NULL DEFAULT 0,
                floor_rank INTEGER,
                floor_id TEXT,
                unused INTEGER
              ) STRICT, WITHOUT ROWID
              """,
              """
              INSERT INTO image_names (name, asset_id)
              SELECT n.image, (SELECT asset_id FROM standings WHERE image = n.image AND image <> '' ORDER BY rank DESC, asset_id DESC LIMIT 1)
              FROM (SELECT DISTINCT image FROM standings WHERE image <> '') AS n
              """,
              "CREATE INDEX image_names_waiting ON image_names (name) WHERE waits = 1",
              "CREATE INDEX image_names_unused ON image_names (unused) WHERE unused IS NOT NULL"),
          TableDefinition.table(
              FormatFeature.IMAGE_NAMES,
              "image_moves",
              "SELECT name, revision, move FROM image_moves ORDER BY name, revision",
              "TIB",
              """
              CREATE TABLE image_moves (
                name TEXT NOT NULL REFERENCES image_names (name) ON DELETE CASCADE,
                revision INTEGER NOT NULL,
                move BLOB NOT NULL,
                PRIMARY KEY (name, revision)
              ) STRICT, WITHOUT ROWID
              """),
          TableDefinition.table(
              FormatFeature.IMAGE_NAMES,
              "image_builds",
              "SELECT name, asset_id, key, rank FROM image_builds ORDER BY name, asset_id",
              "TTTI",
              // No foreign key, because builderd may deliver after the build's record was replaced.
              "CREATE TABLE image_builds (name TEXT NOT NULL, asset_id TEXT NOT NULL, key TEXT NOT NULL, rank INTEGER NOT NULL, PRIMARY KEY (name, asset_id)) STRICT, WITHOUT ROWID",
              "CREATE INDEX image_builds_by_name ON image_builds (name, rank)",
              "CREATE INDEX image_builds_by_rank ON image_builds (rank, name, asset_id)"));

  private static final String FORGET_BUILD =
      "DELETE FROM image_builds WHERE name = ? AND asset_id = ?";

  private static final String SELECT = "SELECT name, asset_id, warming FROM image_names";

  private static final String OF_NAME =
      " FROM standings AS s INDEXED BY standings_by_image CROSS JOIN assets AS a ON a.id = s.asset_id WHERE s.image = ? AND s.image <> ''";

  private static final String NEWEST_FIRST = " ORDER BY s.rank DESC, s.asset_id DESC LIMIT ?";

  private boolean exist() {
    return context.has(FormatFeature.IMAGE_NAMES);
  }

  public Optional<ImageName> find(String name) {
    return exist() && !name.isEmpty()
        ? context.sql.first(SELECT + " WHERE name = ?", this::imageName, name)
        : Optional.empty();
  }

  /** Lists the names that any asset has, from after a name on. */
  public List<ImageName> page(String after, int limit) {
    return context.sql.page(
        SELECT + " WHERE name > ? AND unused IS NULL ORDER BY name LIMIT ?",
        this::imageName,
        after,
        limit);
  }

  /** Lists the names whose release waits for warm hosts. */
  public List<ImageName> warming() {
    return exist()
        ? context.sql.list(
            SELECT + " INDEXED BY image_names_waiting WHERE waits = 1 ORDER BY name",
            this::imageName)
        : List.of();
  }

  public static boolean isWarming(ImageNameOrBuilder name) {
    return name.hasWarming() && name.getWarming().getError().isEmpty();
  }

  /** Whether an asset is the current one of its name, and a rollback has chosen it. */
  public boolean wasRolledBackTo(AssetOrBuilder asset) {
    return new StandingRows(context).of(asset).getRestored()
        && find(Standings.imageName(asset))
            .filter(name -> name.getAssetId().equals(asset.getId()))
            .isPresent();
  }

  /** Says why only an operator may have an image replaced by a build; empty if any query may. */
  public Optional<String> whyProtected(AssetOrBuilder asset) {
    if (wasRolledBackTo(asset)) {
      return Optional.of("the image was rolled back");
    }
    if (!Standings.isBuilt(asset)) {
      return Optional.of("the image was uploaded, not built");
    }
    return find(Standings.imageName(asset))
        .map(ImageName::getLastMove)
        .filter(move -> move.getAssetId().equals(asset.getId()))
        .filter(move -> move.getCause() == ImageMove.Cause.CAUSE_RELEASE)
        .map(_ -> "the image was chosen with \"image release\"");
  }

  /**
   * A request for a build, whose result ranks as if it had been uploaded at that moment.
   *
   * @param key of the build, which may have been replaced or forgotten since
   */
  public record Requested(String key, long rank) {}

  /** Returns a rank above all assets, and above the floor and the requested builds of a name. */
  public long topRank(String name, long wallSeconds) {
    return Longs.max(
        new StandingRows(context).highest(wallSeconds),
        floor(name).createdAt() + 1,
        context.sql.integer(
            "SELECT coalesce(max(rank), 0) + 1 FROM image_builds WHERE name = ?", name));
  }

  /** Reserves the rank of a build's result. */
  public void beginBuild(Build build, long wallSeconds) {
    if (exist() && !BuildRows.isPull(build)) {
      context.sql.update(
          "INSERT OR REPLACE INTO image_builds VALUES (?, ?, ?, ?)",
          build.getImage(),
          build.getSuggestedAssetId(),
          build.getKey(),
          topRank(build.getImage(), wallSeconds));
      context
          .sql
          .list(
              "SELECT name, asset_id FROM image_builds INDEXED BY image_builds_by_rank WHERE rank < ? ORDER BY rank, name, asset_id LIMIT 2",
              row -> Map.entry(row.text(1), row.text(2)),
              Standings.rankAt(wallSeconds - RESULT_SECONDS))
          .forEach(old -> context.sql.update(FORGET_BUILD, old.getKey(), old.getValue()));
    }
  }

  /** Finds the request that expects an asset, and forgets it. */
  public Optional<Requested> endBuild(String name, String assetId) {
    Optional<Requested> request =
        context.sql.first(
            "SELECT key, rank FROM image_builds WHERE name = ? AND asset_id = ?",
            row -> new Requested(row.text(1), row.integer(2)),
            name,
            assetId);
    context.sql.update(FORGET_BUILD, name, assetId);
    return request;
  }

  /** Whether an asset's name waits for warm hosts to release it. */
  public boolean waitsFor(AssetOrBuilder asset) {
    return find(Standings.imageName(asset))
        .filter(ImageNameRows::isWarming)
        .filter(name -> name.getWarming().getAssetId().equals(asset.getId()))
        .isPresent();
  }

  /** Lists the moves of a name, the latest first. */
  public List<ImageMove> history(String name, int limit) {
    return context.sql.list(
        "SELECT move FROM image_moves WHERE name = ? ORDER BY revision DESC LIMIT ?",
        row -> ProtobufColumns.decoded(ImageMove.parser(), row.bytes(1)),
        name,
        limit);
  }

  /** Finds the rollback from some bytes, unless they have been the current ones since. */
  public Optional<ImageMove> rollbackFrom(String name, String checksum) {
    return history(name, HISTORY_MAX).stream()
        .filter(move ->
            move.getChecksum().equals(checksum)
                || move.getRejectedChecksumsList().contains(checksum))
        .findFirst()
        .filter(move -> !move.getChecksum().equals(checksum));
  }

  /** Lists the assets of a name without their labels, the newest first. */
  public List<Asset> assets(String name, int limit) {
    return context.sql.list(
        "SELECT " + AssetRows.COLUMNS + OF_NAME + NEWEST_FIRST,
        AssetRows::withoutLabels,
        name,
        limit);
  }

  /** Like {@link #assets}, without those that are held. It includes those below the floor. */
  public List<Asset> released(String name, int limit) {
    return context.sql.list(
        "SELECT " + AssetRows.COLUMNS + OF_NAME + " AND s.hold = 0" + NEWEST_FIRST,
        AssetRows::withoutLabels,
        name,
        limit);
  }

  /**
   * Returns the place of the last current asset that was collected as garbage. The assets below it
   * are outdated, so they must not take its place.
   */
  public AssetCursor floor(String name) {
    return context
        .sql
        .first(
            "SELECT floor_rank, floor_id FROM image_names WHERE name = ? AND floor_id IS NOT NULL",
            row -> new AssetCursor(row.integer(1), row.text(2)),
            name)
        .orElse(NO_FLOOR);
  }

  /** Whether an asset is neither held, nor below the floor of a name. */
  public boolean offers(String name, AssetOrBuilder asset) {
    Standing standing = new StandingRows(context).of(asset);
    return !exist()
        || !(Standings.isHeld(standing) || isBelowFloor(name, Standings.place(asset, standing)));
  }

  boolean isBelowFloor(String name, AssetCursor place) {
    return AssetCursor.OLDEST_FIRST.compare(place, floor(name)) < 0;
  }

  public void setFloor(String name, long rank, String assetId) {
    context.sql.updateOne(
        "UPDATE image_names SET floor_rank = ?, floor_id = ? WHERE name = ?", rank, assetId, name);
  }

  /** Writes a name, and adds its last move to the history. */
  public void save(ImageName name) {
    String key = name.getName();
    context.sql.updateOne(
        "INSERT INTO image_names (name, asset_id, warming, waits) VALUES (?1, ?2, ?3, ?4) ON CONFLICT (name) DO UPDATE SET asset_id = ?2, warming = ?3, waits = ?4, unused = NULL",
        key,
        name.getAssetId(),
        ProtobufColumns.encoded(name.getWarming()),
        isWarming(name) ? 1 : 0);
    if (name.hasLastMove()) {
      long revision = name.getLastMove().getRevision();
      context.sql.update(
          "INSERT OR IGNORE INTO image_moves VALUES (?, ?, ?)",
          key,
          revision,
          ProtobufColumns.encoded(name.getLastMove()));
      context.sql.update(
          "DELETE FROM image_moves WHERE name = ? AND revision <= ?", key, revision - HISTORY_MAX);
    }
    if (assets(key, 1).isEmpty()) {
      long number =
          context.sql.integer(
              "SELECT coalesce(max(unused), 0) + 1 FROM image_names WHERE unused IS NOT NULL");
      context.sql.updateOne(
          "UPDATE image_names SET unused = ?, floor_rank = NULL, floor_id = NULL WHERE name = ?",
          number,
          key);
      context.sql.update("DELETE FROM image_names WHERE unused <= ?", number - UNUSED_MAX);
    }
  }

  private ImageName imageName(Row row) {
    ImageName.Builder name = ImageName.newBuilder().setName(row.text(1)).setAssetId(row.text(2));
    byte[] warming = row.bytes(3);
    if (warming.length > 0) {
      name.setWarming(ProtobufColumns.decoded(Warming.parser(), warming));
    }
    history(name.getName(), 1).forEach(name::setLastMove);
    return name.build();
  }
}
