package dev.assetmanagerd.registry.table;

import com.google.common.collect.Maps;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.registry.model.Feature;
import dev.assetmanagerd.registry.sql.ReadContext;
import dev.assetmanagerd.registry.sql.Sql;
import dev.assetmanagerd.search.v1.FindAssetsRequest;
import dev.assetmanagerd.search.v1.FindAssetsResponse;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * Finds and sorts assets. If few match, it sorts them. If many do, it reads the assets in the
 * wanted order until the page is full. Only if the matches lie far back in that order, it sorts
 * them all.
 */
public final class AssetSearch {
  private static final int FEW = 1000;

  /** How many assets are read in order for each match that is wanted. */
  private static final int READ_PER_MATCH = 30;

  private static final String COUNT =
      "SELECT (SELECT total(assets) FROM type_counts WHERE ?1 IN (0, type))"
          + " - (SELECT count(*) FROM assets INDEXED BY assets_deleting WHERE status = 3 AND ?1 IN (0, type))";

  /** The last asset of a page, with the value by which it is sorted. */
  public record Position(String value, long createdAt, String id) {
    public static Position of(Asset asset, FindAssetsRequest.Sort sort) {
      String value =
          switch (sort) {
            case SORT_NAME -> asset.getName();
            case SORT_SIZE -> Long.toString(asset.getSizeBytes());
            case SORT_LAST_USE -> Long.toString(asset.getLastAccessedAt());
            default -> "";
          };
      return new Position(value, asset.getCreatedAt(), asset.getId());
    }
  }

  private final Sql sql;
  private final boolean indexed;
  private final FindAssetsRequest request;
  private final SearchFilter filter;
  private final String matches;
  private final String columns;
  private final String order;
  private final String after;
  private final long offset;

  /**
   * @param request must be valid; its page size and token are ignored
   * @param last null for the first page
   */
  public AssetSearch(ReadContext context, FindAssetsRequest request, @Nullable Position last) {
    this.sql = context.sql();
    this.indexed = Feature.SEARCH.isIn(context.formatLevel());
    this.request = request;
    this.filter = new SearchFilter(request, context.formatLevel());
    this.matches = filter.matches();
    this.offset = Integer.toUnsignedLong(request.getOffset());
    boolean byName = request.getSort() == FindAssetsRequest.Sort.SORT_NAME;
    boolean rising = byName != request.getReverse();
    String collation = byName ? " COLLATE NOCASE" : "";
    String direction = rising ? "" : " DESC";
    String column =
        switch (request.getSort()) {
          case SORT_NAME -> "a.name";
          case SORT_SIZE -> "a.size_bytes";
          case SORT_LAST_USE -> "a.last_accessed_at";
          default -> "";
        };
    this.columns = "a.id, a.created_at" + (column.isEmpty() ? "" : ", " + column);
    this.order =
        " ORDER BY %sa.created_at%s, a.id%2$s"
            .formatted(column.isEmpty() ? "" : column + collation + direction + ", ", direction);
    this.after =
        last == null
            ? ""
            : " AND (%sa.created_at, a.id) %s (%s%s, %s)"
                .formatted(
                    column.isEmpty() ? "" : column + ", ",
                    rising ? ">" : "<",
                    column.isEmpty() ? "" : filter.bind(last.value()) + collation + ", ",
                    filter.bind(last.createdAt()),
                    filter.bind(last.id()));
  }

  /** Returns up to this many matches, and their total. */
  public FindAssetsResponse.Builder find(int limit) {
    long most = offset + FEW;
    long counted =
        filter.isAtMostByType() ? sql.integer(COUNT, request.getTypeValue()) : count(most + 1);
    List<String> page = indexed && counted > FEW ? ids(inOrder(limit), limit) : List.of();
    if (page.size() < limit && counted > 0) {
      page =
          ids(
              "SELECT DISTINCT "
                  + columns
                  + " FROM ("
                  + matches
                  + ") AS a WHERE true"
                  + after
                  + order,
              limit);
    }
    Map<String, Asset> byId = Maps.uniqueIndex(AssetRows.findAll(sql, page), Asset::getId);
    boolean more = !filter.isAtMostByType() && counted > most;
    return FindAssetsResponse.newBuilder()
        .addAllAssets(page.stream().map(byId::get).toList())
        .setTotal(more ? most : counted)
        .setMoreThanTotal(more);
  }

  private String inOrder(int limit) {
    return "SELECT a.id FROM (SELECT a.rowid AS next FROM assets AS a WHERE a.status <> 3"
        + after
        + order
        + " LIMIT "
        + filter.bind((offset + limit) * READ_PER_MATCH)
        + ") CROSS JOIN assets AS a ON a.rowid = next WHERE "
        + filter.condition();
  }

  private long count(long most) {
    String query =
        "SELECT count(*) FROM (SELECT DISTINCT id FROM ("
            + matches
            + ") LIMIT "
            + filter.bind(most)
            + ")";
    return sql.integer(query, filter.parameters());
  }

  /** The limits are bound last, so SQLite accepts all earlier parameters, used or not. */
  private List<String> ids(String query, int limit) {
    String limited = query + " LIMIT " + filter.bind(limit) + " OFFSET " + filter.bind(offset);
    return sql.list(limited, row -> row.text(1), filter.parameters());
  }
}
