package dev.assetmanagerd.registry.table.search;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetFilter;
import dev.assetmanagerd.api.v1.AssetStatus;
import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.api.v1.Standing;
import dev.assetmanagerd.model.AssetCursor;
import dev.assetmanagerd.model.AssetQuery;
import dev.assetmanagerd.model.ChannelRules;
import dev.assetmanagerd.model.Standings;
import dev.assetmanagerd.registry.model.AssetPage;
import dev.assetmanagerd.registry.model.FormatFeature;
import dev.assetmanagerd.registry.sql.PageBytes;
import dev.assetmanagerd.registry.sql.ReadContext;
import dev.assetmanagerd.registry.sql.Visibility;
import dev.assetmanagerd.registry.table.AssetRows;
import dev.assetmanagerd.registry.table.ChannelRows;
import dev.assetmanagerd.registry.table.ImageNameRows;
import dev.assetmanagerd.registry.table.SetRows;
import dev.assetmanagerd.registry.table.StandingRows;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.BiPredicate;
import java.util.function.Predicate;
import java.util.stream.Stream;

/**
 * Answers QueryAssets, whose caller boots the first result. Kernels and root file systems come in
 * the order of their {@linkplain StandingRows standings}, and all else as in an {@link
 * AssetListing}.
 */
public record QueryResults(ReadContext context, Visibility visibility) {
  /** Up to this many assets with a label are sorted. With more, an index soon fills a page. */
  private static final long SORTED_MAX = 5_000;

  private static final int STANDING_COLUMN = 15;

  private static final String RANK_OF_ANY =
      "coalesce(s.rank, min(a.created_at, %d) * %d)"
          .formatted(Standings.LAST_SECOND, Standings.RANKS_PER_SECOND);

  /**
   * Returns a page of the answer. Only the last one can be empty.
   *
   * @param arch of the caller's host; empty for any
   */
  public AssetPage page(AssetQuery query, String arch) {
    return chosen(query, arch)
        .map(first -> beginningWith(first, query, arch))
        .orElseGet(() -> inOrder(query, arch));
  }

  /** Finds the asset that an operator has chosen, unless it cannot be used or does not match. */
  public Optional<Asset> chosen(AssetQuery query, String arch) {
    return ChannelRules.choosingFor(query, arch).stream()
        .map(new ChannelRows(context.sql, context.formatLevel())::resolve)
        .flatMap(id -> AssetRows.findUnlessDeleting(context.sql, id).stream())
        .filter(asset -> asset.getStatus() == AssetStatus.ASSET_STATUS_AVAILABLE)
        .filter(query::matches)
        .filter(asset -> Standings.fits(asset, new StandingRows(context).of(asset), arch))
        .findFirst();
  }

  /** Lists the newest assets that are not held and pass a test, without their labels. */
  public List<Asset> newest(AssetQuery query, Predicate<Asset> test) {
    if (!hasStandings(query)) {
      return new AssetListing(context.sql).first(query, test);
    }
    List<Asset> found = new ArrayList<>();
    scan(
        query,
        false,
        (asset, _) -> test.test(asset) && found.add(asset) && found.size() == query.limit());
    return found;
  }

  private boolean hasStandings(AssetQuery query) {
    return context.has(FormatFeature.IMAGE_NAMES)
        && (Standings.isRanked(query.type()) || query.type() == AssetType.ASSET_TYPE_UNSPECIFIED)
        && (query.status() == AssetStatus.ASSET_STATUS_AVAILABLE
            || query.status() == AssetStatus.ASSET_STATUS_UNSPECIFIED);
  }

  /** A query for all types would have to sort the whole registry, unless it names an image. */
  private boolean isByRank(AssetQuery query) {
    return hasStandings(query)
        && (Standings.isRanked(query.type()) || query.labels().containsKey(Standings.IMAGE_LABEL));
  }

  private AssetPage inOrder(AssetQuery query, String arch) {
    if (!isByRank(query)) {
      StandingRows standings = new StandingRows(context);
      return new AssetListing(context.sql, visibility, AssetFilter.getDefaultInstance())
          .filtered(query, asset -> Standings.answers(query, arch, asset, standings.of(asset)));
    }
    List<Asset> assets = new ArrayList<>();
    PageBytes bytes = new PageBytes();
    boolean more =
        scan(
            query,
            Standings.isForNameAlone(query),
            (bare, standing) -> {
              Asset asset = AssetRows.withLabels(context.sql, bare.toBuilder()).build();
              if (!Standings.answers(query, arch, asset, standing)) {
                return false;
              }
              return assets.size() == query.limit() || !bytes.fits(asset) || !assets.add(asset);
            });
    return new AssetPage(assets, more ? cursor(query, assets.getLast()) : null);
  }

  /** Returns a page in which one asset has moved to the front. */
  private AssetPage beginningWith(Asset first, AssetQuery query, String arch) {
    AssetPage page = inOrder(query.limit(query.limit() + 1), arch);
    List<Asset> all =
        Stream.concat(
                query.after() == null ? Stream.of(first) : Stream.empty(),
                page.assets().stream().filter(asset -> !asset.getId().equals(first.getId())))
            .toList();
    List<Asset> assets = all.stream().limit(query.limit()).toList();
    if (assets.size() == all.size()) {
      return new AssetPage(assets, page.next());
    }
    Asset last = assets.getLast();
    return new AssetPage(
        assets,
        last.equals(first) ? new AssetCursor(Long.MAX_VALUE, last.getId()) : cursor(query, last));
  }

  private AssetCursor cursor(AssetQuery query, Asset last) {
    return new AssetCursor(
        isByRank(query) ? new StandingRows(context).of(last).getRank() : last.getCreatedAt(),
        last.getId());
  }

  /**
   * Offers the matching assets by rank, without their labels. Returns whether the consumer has
   * stopped it by returning true.
   *
   * @param ofName whether the query asks for an image name alone, to which its floor applies
   */
  @CanIgnoreReturnValue
  private boolean scan(AssetQuery query, boolean ofName, BiPredicate<Asset, Standing> stops) {
    List<AssetListing.CountedLabel> labels =
        new AssetListing(context.sql).rarestFirst(query.labels());
    String name = query.labels().getOrDefault(Standings.IMAGE_LABEL, "");
    boolean typed = Standings.isRanked(query.type());
    String rank = "s.rank";
    String id = "s.asset_id";
    AssetListing.Builder select = new AssetListing.Builder();
    select.add("SELECT " + AssetRows.COLUMNS + ", " + StandingRows.COLUMNS);
    if (ofName && !name.isEmpty() && query.type() == AssetType.ASSET_TYPE_ROOTFS) {
      select.add(
          " FROM standings AS s INDEXED BY standings_by_image CROSS JOIN assets AS a ON a.id = s.asset_id");
      select.add(" WHERE s.image = ? AND s.image <> ''", name);
      labels = List.of();
    } else if (typed && (labels.isEmpty() || labels.getFirst().assets() > SORTED_MAX)) {
      select.add(
          " FROM standings AS s INDEXED BY standings_by_type CROSS JOIN assets AS a ON a.id = s.asset_id");
      select.add(" WHERE s.type = ?", query.type().getNumber());
    } else {
      rank = RANK_OF_ANY;
      id = "a.id";
      if (labels.isEmpty()) {
        select.add(" FROM assets AS a LEFT JOIN standings AS s ON s.asset_id = a.id WHERE 1");
      } else {
        select.add(
            " FROM asset_labels AS d INDEXED BY asset_labels_listing CROSS JOIN assets AS a ON a.id = d.asset_id");
        select.add(
            " LEFT JOIN standings AS s ON s.asset_id = a.id WHERE d.key = ?",
            labels.getFirst().key());
        select.add(" AND d.value = ?", labels.getFirst().value());
        labels = labels.subList(1, labels.size());
      }
      if (typed) {
        select.add(" AND a.type = ?", query.type().getNumber());
      } else {
        select.add(" AND a.type" + SetRows.NO_FILE);
      }
    }
    select.add(" AND coalesce(s.hold, 0) = 0");
    select.add(
        query.status() == AssetStatus.ASSET_STATUS_AVAILABLE
            ? " AND a.status = {AVAILABLE}"
            : " AND a.status <> {DELETING}");
    if (ofName) {
      AssetCursor floor = new ImageNameRows(context).floor(name);
      select.add(" AND (" + rank + ", " + id + ") >= (?", floor.createdAt());
      select.add(", ?)", floor.id());
    }
    select.probes(labels, "a.created_at", "a.id");
    select.page(query.limit(Integer.MAX_VALUE), visibility, rank, id);
    AssetListing.Statement statement = select.build();
    return context.sql.any(
        statement.sql(),
        row -> stops.test(AssetRows.withoutLabels(row), StandingRows.fromRow(row, STANDING_COLUMN)),
        statement.arguments().toArray());
  }
}
