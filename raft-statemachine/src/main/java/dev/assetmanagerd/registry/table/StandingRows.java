package dev.assetmanagerd.registry.table;

import com.google.common.primitives.Longs;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetOrBuilder;
import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.api.v1.Standing;
import dev.assetmanagerd.api.v1.StandingOrBuilder;
import dev.assetmanagerd.model.Standings;
import dev.assetmanagerd.registry.model.FormatFeature;
import dev.assetmanagerd.registry.sql.ReadContext;
import dev.assetmanagerd.registry.sql.Row;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * Reads and writes the {@link Standing} of each kernel and root file system. Finds none if the
 * format level predates them.
 */
public record StandingRows(ReadContext context) {
  /** The columns to select from {@code standings AS s} for {@link #fromRow}. */
  public static final String COLUMNS = "s.rank, s.hold, s.arch, s.restored";

  /** The column {@code image} has the {@linkplain Standings#imageName name} of the asset. */
  public static final TableDefinition TABLE =
      TableDefinition.table(
          FormatFeature.IMAGE_NAMES,
          "standings",
          "SELECT asset_id, type, image, rank, hold, arch, restored FROM standings ORDER BY asset_id",
          "TITIItI",
          """
          CREATE TABLE standings (
            asset_id TEXT NOT NULL PRIMARY KEY REFERENCES assets (id) ON DELETE CASCADE,
            type INTEGER NOT NULL,
            image TEXT NOT NULL,
            rank INTEGER NOT NULL,
            hold INTEGER NOT NULL,
            arch TEXT,
            restored INTEGER NOT NULL
          ) STRICT, WITHOUT ROWID
          """,
          """
          INSERT INTO standings
          SELECT a.id, a.type,
            coalesce((SELECT value FROM asset_labels WHERE asset_id = a.id AND key = 'docker_image' AND a.type = 2
              AND NOT EXISTS (SELECT 1 FROM asset_labels WHERE asset_id = a.id AND key = 'assetmanagerd.scope' AND value <> 'docker_image')), ''),
            min(a.created_at, %d) * %d + iif(a.type = 1 AND a.created_by = 'builderd', %d, 0), 0, NULL, 0
          FROM assets AS a WHERE a.type IN (1, 2) AND a.status <> 3
          """
              .formatted(
                  Standings.LAST_SECOND, Standings.RANKS_PER_SECOND, Standings.BUILDERD_OFFSET),
          "CREATE INDEX standings_by_type ON standings (type, rank, asset_id)",
          "CREATE INDEX standings_by_image ON standings (image, rank, asset_id) WHERE image <> ''",
          "CREATE INDEX standings_without_arch ON standings (asset_id) WHERE type = 1 AND arch IS NULL",
          // Finds the asset that an upload repeats.
          "CREATE INDEX assets_by_content ON assets (checksum, name, type, created_at, id) WHERE type < 5");

  private boolean exist() {
    return context.has(FormatFeature.IMAGE_NAMES);
  }

  /** Empty for an asset of another type, and for one that is being deleted. */
  public Optional<Standing> find(AssetOrBuilder asset) {
    return exist() && Standings.isRanked(asset.getType())
        ? context.sql.first(
            "SELECT " + COLUMNS + " FROM standings AS s WHERE s.asset_id = ?",
            row -> fromRow(row, 1),
            asset.getId())
        : Optional.empty();
  }

  /** Like {@link #find}, but an asset without a standing ranks by the time of its creation. */
  public Standing of(AssetOrBuilder asset) {
    return find(asset)
        .orElseGet(() ->
            Standing.newBuilder()
                .setRank(exist() ? Standings.rankAt(asset.getCreatedAt()) : asset.getCreatedAt())
                .build());
  }

  /**
   * Like {@link #find}, for those who cannot ask for the floor of the asset's name.
   *
   * @param asset with its labels
   */
  public Optional<Standing> described(AssetOrBuilder asset) {
    String name = Standings.imageName(asset);
    return find(asset)
        .map(standing ->
            standing.toBuilder()
                .setOutdated(
                    !name.isEmpty()
                        && new ImageNameRows(context)
                            .isBelowFloor(name, Standings.place(asset, standing)))
                .build());
  }

  /** Describes those assets that have a standing, by their ids. */
  public Map<String, Standing> ofAll(List<Asset> assets) {
    Map<String, Standing> all = new HashMap<>();
    assets.forEach(
        asset -> described(asset).ifPresent(standing -> all.put(asset.getId(), standing)));
    return all;
  }

  public static Standing fromRow(Row row, int first) {
    Standing.Builder standing =
        Standing.newBuilder()
            .setRank(row.integer(first))
            .setHoldValue(row.small(first + 1))
            .setRestored(row.small(first + 3) == 1);
    Optional.ofNullable(row.textOrNull(first + 2)).ifPresent(standing::setArch);
    return standing.build();
  }

  /**
   * Does nothing for other types of assets.
   *
   * @param asset with its labels
   */
  public void put(AssetOrBuilder asset, StandingOrBuilder standing) {
    if (exist() && Standings.isRanked(asset.getType())) {
      context.sql.update(
          "INSERT OR REPLACE INTO standings VALUES (?, ?, ?, ?, ?, ?, ?)",
          asset.getId(),
          asset.getTypeValue(),
          Standings.imageName(asset),
          standing.getRank(),
          standing.getHoldValue(),
          standing.hasArch() ? standing.getArch() : null,
          standing.getRestored() ? 1 : 0);
    }
  }

  public void remove(String assetId) {
    context.sql.update("DELETE FROM standings WHERE asset_id = ?", assetId);
  }

  /** Returns a rank above all others, even if the clock has gone back. */
  public long highest(long wallSeconds) {
    String max = "SELECT coalesce(max(rank), 0) + 1 FROM standings WHERE type = ?";
    return Longs.max(
        Standings.rankAt(wallSeconds),
        context.sql.integer(max, AssetType.ASSET_TYPE_KERNEL_VALUE),
        context.sql.integer(max, AssetType.ASSET_TYPE_ROOTFS_VALUE));
  }

  /** Returns a rank below that of every kernel, also of one that is undeleted or imported later. */
  public long lowestOfKernels() {
    return Math.min(
            Standings.BUILDERD_OFFSET,
            context.sql.integer(
                "SELECT coalesce(min(rank), 0) FROM standings WHERE type = ?",
                AssetType.ASSET_TYPE_KERNEL_VALUE))
        - 1;
  }

  /** Lists the ids of the kernels after an id whose bytes no node has read yet. */
  public List<String> kernelsWithoutArch(String afterId, int limit) {
    return exist()
        ? context.sql.texts(
            "SELECT asset_id FROM standings INDEXED BY standings_without_arch WHERE type = 1 AND arch IS NULL AND asset_id > ? ORDER BY asset_id LIMIT ?",
            afterId,
            limit)
        : List.of();
  }
}
