package dev.assetmanagerd.registry.retention;

import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetOrBuilder;
import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.log.v1.RetentionCheck;
import dev.assetmanagerd.model.AssetCursor;
import dev.assetmanagerd.model.Standings;
import dev.assetmanagerd.registry.model.FormatFeature;
import dev.assetmanagerd.registry.model.IdleThreshold;
import dev.assetmanagerd.registry.table.AssetLastUse;
import dev.assetmanagerd.registry.table.ChannelRows;
import dev.assetmanagerd.registry.table.DirectoryRows;
import dev.assetmanagerd.registry.table.ProtectedKernels;
import dev.assetmanagerd.registry.transaction.Tables;
import dev.assetmanagerd.retention.v1.RetentionRule;
import java.util.Arrays;
import java.util.List;
import java.util.function.Supplier;
import java.util.stream.Stream;

/**
 * Decides what keeps an asset. An asset is garbage if nothing does. Collections, their dry runs,
 * explanations and deletions all ask here, and the command that deletes asks again.
 *
 * <p>The streams are lazy, so a caller that wants one reason does not pay for all. An instance is
 * valid only as long as its tables.
 */
public final class AssetKeepers {
  /** The most sets, and the most hosts, that are named for an asset. */
  private static final int NAMED_MAX = 10;

  private static final String EXPIRED_LEASES =
      "SELECT count(*) FROM leases AS l LEFT JOIN sessions AS s ON s.id = l.session_id"
          + " WHERE l.asset_id = ? AND coalesce(l.expires_at, s.expires_at) <= ?";

  /** Part of the built-in rule. An imported default kernel has another id, but this label. */
  private static final RetentionRule DEFAULT_KERNELS =
      RetentionPolicy.KERNELS.toBuilder().putLabels("default", "true").setKeep(1).build();

  private final Tables tables;
  private final RetentionPolicy policy;
  private final Ranking ranking;

  /** For reads. */
  public AssetKeepers(Tables tables, RetentionPolicy policy) {
    this(tables, policy, new Ranking(tables, null));
  }

  /** For a command, which checks again what a read has found. */
  public AssetKeepers(Tables tables, RetentionCheck check) {
    this(
        tables,
        RetentionPolicy.of(tables, check.getDefaultAgeSeconds()),
        new Ranking(tables, check.getNewerAssetIdsList()));
  }

  private AssetKeepers(Tables tables, RetentionPolicy policy, Ranking ranking) {
    this.tables = tables;
    this.policy = policy;
    this.ranking = ranking;
  }

  public RetentionPolicy policy() {
    return policy;
  }

  /**
   * Everything that keeps an asset from garbage collection.
   *
   * @param wallSeconds now, in Unix seconds
   */
  public Stream<Keeper> of(Asset asset, long wallSeconds) {
    RetentionPolicy.Age age = policy.ageOf(asset);
    return lazily(
        () ->
            isRecent(tables, asset, IdleThreshold.at(wallSeconds, age.seconds()))
                ? Stream.of(new Keeper.RecentUse(age))
                : Stream.empty(),
        () -> atAnyAge(asset));
  }

  /** What keeps an asset however long it has been unused. */
  public Stream<Keeper> atAnyAge(Asset asset) {
    return lazily(
        () -> references(tables, asset),
        () -> {
          boolean rolledBack = tables.imageNames().wasRolledBackTo(asset);
          return rolledBack || tables.imageNames().waitsFor(asset)
              ? Stream.of(new Keeper.ForImageName(Standings.imageName(asset), rolledBack))
              : Stream.empty();
        },
        () ->
            new DirectoryRows(tables)
                .hosts(asset.getId(), NAMED_MAX).stream().map(Keeper.InDirectory::new),
        () ->
            asset.getType() == AssetType.ASSET_TYPE_KERNEL
                    && asset.getId().equals(ProtectedKernels.DEFAULT_ID)
                ? Stream.of(new Keeper.DefaultKernel())
                : rulesOf(asset)
                    .filter(rule -> ranking.keeps(rule, asset))
                    .map(rule ->
                        rule.equals(DEFAULT_KERNELS)
                            ? new Keeper.DefaultKernel()
                            : new Keeper.AmongNewest(rule)));
  }

  /** The channels, sets, VM and leases that refer to an asset, in this order. */
  public static Stream<Keeper> references(Tables tables, AssetOrBuilder asset) {
    String id = asset.getId();
    return lazily(
        () -> tables.channels().holders(id).stream().map(Keeper.InChannel::new),
        () -> tables.sets().holders(id, NAMED_MAX).stream().map(Keeper.InSet::new),
        () -> tables.saves().keeper(id).stream().map(Keeper.ForVm::new),
        () ->
            Stream.of(liveLeases(tables, asset))
                .filter(count -> count > 0)
                .map(Keeper.Leased::new));
  }

  /**
   * Whether a keeper refuses even a deletion that does not ask for a check. Earlier targets and
   * older saves do not, so that a program can delete a broken one.
   */
  public static boolean refusesAnyDeletion(Tables tables, String assetId, Keeper keeper) {
    return switch (keeper) {
      case Keeper.InChannel(var holder) -> holder.role() != ChannelRows.Role.EARLIER;
      case Keeper.ForVm _ -> tables.saves().isHead(assetId);
      case Keeper.InSet _, Keeper.Leased _ -> true;
      default -> false;
    };
  }

  public static int liveLeases(Tables tables, AssetOrBuilder asset) {
    if (asset.getReferenceCount() == 0) {
      return 0;
    }
    long expired = tables.sql.integer(EXPIRED_LEASES, asset.getId(), tables.clockMillis());
    return Math.toIntExact(asset.getReferenceCount() - expired);
  }

  /** Whether an asset was used within a time. */
  public static boolean isRecent(Tables tables, AssetOrBuilder asset, IdleThreshold idle) {
    if (idle.seconds() == 0) {
      return false;
    }
    if (!tables.has(FormatFeature.ASSET_USE)) {
      return asset.getLastAccessedAt() >= idle.lastAccessedBefore();
    }
    // A lease that has expired counts as use until a command ends it.
    return (asset.getReferenceCount() > 0 && liveLeases(tables, asset) == 0)
        || !AssetLastUse.isIdle(tables.sql, asset.getId(), idle, tables.clockMillis());
  }

  /** What a command needs to check these assets again. */
  public RetentionCheck checkFor(List<Asset> assets) {
    return RetentionCheck.newBuilder()
        .setDefaultAgeSeconds(policy.defaultSeconds())
        .addAllNewerAssetIds(
            assets.stream().flatMap(asset -> newerIds(asset).stream()).distinct().toList())
        .build();
  }

  /** The ids that a {@link RetentionCheck} needs to let an asset go. */
  public List<String> newerIds(Asset asset) {
    return rulesOf(asset)
        .flatMap(rule -> ranking.newest(rule, asset).stream())
        .map(AssetCursor::id)
        .distinct()
        .toList();
  }

  private Stream<RetentionRule> rulesOf(Asset asset) {
    return tables.saves().isOfVm(asset)
        ? Stream.empty()
        : Stream.concat(Stream.of(DEFAULT_KERNELS), policy.rules().stream())
            .filter(rule -> RetentionPolicy.selects(rule, asset));
  }

  @SafeVarargs
  @SuppressWarnings("varargs") // the array is only read
  private static Stream<Keeper> lazily(Supplier<Stream<? extends Keeper>>... parts) {
    return Arrays.stream(parts).flatMap(Supplier::get);
  }
}
