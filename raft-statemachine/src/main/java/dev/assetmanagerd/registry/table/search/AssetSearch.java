package dev.assetmanagerd.registry.table.search;

import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.registry.sql.ReadContext;
import dev.assetmanagerd.registry.sql.Sql;
import dev.assetmanagerd.registry.sql.Visibility;
import dev.assetmanagerd.registry.table.AssetRows;
import dev.assetmanagerd.registry.table.SetRows;
import dev.assetmanagerd.search.v1.FindAssetsRequest;
import dev.assetmanagerd.search.v1.FindAssetsResponse;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;

/**
 * Finds and sorts assets. If few match, it sorts them. If many do, it reads the index of the wanted
 * order until the page is full.
 */
public final class AssetSearch {
  private static final String TABLE = "asset_texts AS a";

  private static final int FEW = 1000;

  /**
   * How many rows to scan in sort order per requested result, before using the filter's indexes.
   */
  private static final int TRIED_PER_MATCH = 10;

  private static final String OF_TYPE = "(type = ?1 OR (?1 = 0 AND type" + SetRows.NO_FILE + "))";
  private static final String COUNT =
      "SELECT (SELECT total(assets) FROM type_counts WHERE "
          + OF_TYPE
          + ") - (SELECT count(*) FROM assets INDEXED BY assets_deleting WHERE status = {DELETING} AND "
          + OF_TYPE
          + ")";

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

  /** The count of matching rows, and their row numbers as a JSON array. */
  private record Matches(long count, String numbers) {}

  private final Sql sql;

  private final FindAssetsRequest request;
  private final SearchFilter filter;
  private final String orderedTable;
  private final Optional<String> candidates;
  private final String order;
  private final String after;
  private final long offset;

  /**
   * @param request must be valid. Its page size and token are ignored, and so are the fields that
   *     its filter has too
   * @param last null for the first page
   */
  public AssetSearch(
      ReadContext context,
      Visibility visibility,
      FindAssetsRequest request,
      @Nullable Position last) {
    this.sql = context.sql;
    this.request = request;
    this.filter = new SearchFilter(context, visibility, request);
    this.candidates = filter.candidates();
    this.offset = Integer.toUnsignedLong(request.getOffset());
    boolean byName = request.getSort() == FindAssetsRequest.Sort.SORT_NAME;
    boolean rising = byName != request.getReverse();
    String collation = byName ? " COLLATE NOCASE" : "";
    String direction = rising ? "" : " DESC";
    String column =
        switch (request.getSort()) {
          case SORT_NAME -> "name";
          case SORT_SIZE -> "size_bytes";
          case SORT_LAST_USE -> "last_accessed_at";
          default -> "";
        };
    this.orderedTable =
        TABLE + " INDEXED BY asset_texts_by_" + (column.isEmpty() ? "created_at" : column);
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

  /** Returns up to this many matches, as far as {@code PageBytes} reads, and their total. */
  public FindAssetsResponse.Builder find(int limit) {
    long most = offset + FEW;
    long known =
        filter.isAtMostByType() ? sql.integer(COUNT, request.getFilter().getTypeValue()) : 0;
    Matches matches = known > FEW ? null : collect(most + 1);
    boolean more = matches != null && matches.count() > most;
    List<String> page = matches == null || more ? readInOrder(limit) : sort(matches, limit);

    return FindAssetsResponse.newBuilder()
        .addAllAssets(AssetRows.page(sql, page))
        .setTotal(matches == null ? known : Math.min(most, matches.count()))
        .setMoreThanTotal(more);
  }

  private Matches collect(long most) {
    String query =
        """
        SELECT count(*), json_group_array(number)
        FROM (SELECT DISTINCT a.number FROM %s WHERE %s LIMIT %s)
        """
            .formatted(
                candidates.map(this::rowsOf).orElse(TABLE), filter.condition(), filter.bind(most));
    return sql.list(query, row -> new Matches(row.integer(1), row.text(2)), filter.parameters())
        .getFirst();
  }

  private List<String> sort(Matches matches, int limit) {
    String numbers =
        "SELECT value AS number FROM json_each(" + filter.bind(matches.numbers()) + ")";
    return ids(rowsOf(numbers) + " WHERE true" + after + order, limit);
  }

  private List<String> readInOrder(int limit) {
    String all = orderedTable + " WHERE " + filter.condition() + after;
    if (candidates.isEmpty()) {
      return ids(all + order, limit);
    }
    String first =
        "SELECT a.number FROM %s WHERE a.status <> {DELETING}%s%s LIMIT %s"
            .formatted(orderedTable, after, order, filter.bind((offset + limit) * TRIED_PER_MATCH));
    List<String> page = ids(rowsOf(first) + " WHERE " + filter.condition(), limit);
    // The sort index contains the row numbers, so SQLite reads only the rows of candidates. The
    // plus sign keeps it from searching the index for each of them.
    return page.size() == limit
        ? page
        : ids(all + " AND +a.number IN (" + candidates.get() + ")" + order, limit);
  }

  /** Returns a FROM clause for the rows whose numbers a subquery selects, keeping its order. */
  private String rowsOf(String numbers) {
    return "(" + numbers + ") AS n CROSS JOIN " + TABLE + " ON a.number = n.number";
  }

  /**
   * Selects one page of asset ids. LIMIT and OFFSET are bound last, so that SQLite accepts all
   * earlier parameters, used or not.
   */
  private List<String> ids(String from, int limit) {
    String limited =
        "SELECT a.id FROM "
            + from
            + " LIMIT "
            + filter.bind(limit)
            + " OFFSET "
            + filter.bind(offset);
    return sql.texts(limited, filter.parameters());
  }
}
