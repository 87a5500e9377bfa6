package dev.assetmanagerd.registry.table.search;

import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetFilter;
import dev.assetmanagerd.api.v1.AssetStatus;
import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.model.AssetCursor;
import dev.assetmanagerd.model.AssetQuery;
import dev.assetmanagerd.registry.model.AssetPage;
import dev.assetmanagerd.registry.sql.PageBytes;
import dev.assetmanagerd.registry.sql.Sql;
import dev.assetmanagerd.registry.sql.Visibility;
import dev.assetmanagerd.registry.table.AssetRows;
import dev.assetmanagerd.registry.table.SetRows;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.function.Predicate;

/**
 * Finds a page of assets, newest first.
 *
 * <p>One index, the <em>driver</em>, is read in listing order from the cursor on until the page is
 * full. All other conditions are look-ups for each row of the driver. So the cost depends neither
 * on the page's position nor on the number of assets, but on how many rows of the driver do not
 * match. The driver is the index with the fewest rows for the query:
 *
 * <ul>
 *   <li>for a status other than AVAILABLE, the index of such assets, which are few;
 *   <li>for labels, the rows of the rarest label, by the exact count in {@code label_counts},
 *       unless the type is much rarer; the other labels are looked up in the same index, near the
 *       rows looked up before, because both are in listing order;
 *   <li>for a type, the index by type;
 *   <li>without conditions, the index of all assets.
 * </ul>
 *
 * <p>A query is slow if each of its labels is frequent, but hardly any asset has all of them. If
 * 250,000 assets have the rarest label, a page that does not fill takes as many look-ups, about 0.2
 * s of CPU. An index of pairs of labels would cost more in each write than it saves in such reads.
 * The same applies if very many assets are being deleted, because they keep their labels until they
 * are purged.
 */
public final class AssetListing {
  /** Maximum number of labels in a query, and of an asset. */
  public static final int LABELS_MAX = 64;

  /**
   * A listing scans the index by type only if the type is this many times rarer than the rarest
   * label. Checking the type of a label's row is that much cheaper than looking up a label.
   */
  private static final int TYPE_DRIVES_FACTOR = 8;

  private static final String LABEL_COUNT =
      "SELECT assets FROM label_counts WHERE key = ? AND value = ?";
  private static final String TYPE_COUNT = "SELECT assets FROM type_counts WHERE type = ?";

  private final Sql sql;
  private final Visibility visibility;
  private final AssetFilter filter;

  public AssetListing(Sql sql) {
    this(sql, Visibility.ALL, AssetFilter.getDefaultInstance());
  }

  /**
   * @param filter narrows every query by its {@link AssetConditions}
   */
  public AssetListing(Sql sql, Visibility visibility, AssetFilter filter) {
    this.filter = filter;
    this.visibility = visibility;
    this.sql = sql;
  }

  /** The page ends early if it would not fit into a message. */
  public AssetPage page(AssetQuery query) {
    if (query.labels().size() > LABELS_MAX) {
      throw new IllegalArgumentException("more than " + LABELS_MAX + " labels in one query");
    }
    List<CountedLabel> labels = rarestFirst(query.labels());
    if (!labels.isEmpty() && labels.getFirst().assets() == 0) {
      return new AssetPage(List.of(), null);
    }
    Statement statement = statement(query, labels);
    List<Asset> read = AssetRows.page(sql, statement.sql(), statement.arguments().toArray());
    List<Asset> assets =
        read.stream().limit(query.limit()).takeWhile(new PageBytes()::fits).toList();
    return new AssetPage(assets, assets.size() == read.size() ? null : cursor(assets.getLast()));
  }

  /** A page of the assets that also pass a test. Only the last one can be empty. */
  AssetPage filtered(AssetQuery query, Predicate<Asset> test) {
    AssetPage page = page(query);
    while (page.next() != null && page.assets().stream().noneMatch(test)) {
      page = page(query.after(page.next()));
    }
    return new AssetPage(page.assets().stream().filter(test).toList(), page.next());
  }

  /** The first assets of a query that also pass a test, without their labels. */
  public List<Asset> first(AssetQuery query, Predicate<Asset> test) {
    Statement statement = statement(query.limit(Integer.MAX_VALUE), rarestFirst(query.labels()));
    List<Asset> found = new ArrayList<>();
    var _ =
        sql.any(
            statement.sql(),
            row -> {
              Asset asset = AssetRows.withoutLabels(row);
              return test.test(asset) && found.add(asset) && found.size() == query.limit();
            },
            statement.arguments().toArray());
    return found;
  }

  /** The statement for a page. It selects one row more than the page has. */
  public Statement statement(AssetQuery query, List<CountedLabel> labels) {
    boolean rareStatus =
        query.status() != AssetStatus.ASSET_STATUS_UNSPECIFIED
            && query.status() != AssetStatus.ASSET_STATUS_AVAILABLE;
    if (rareStatus || labels.isEmpty() || typeIsRarer(query, labels.getFirst())) {
      return assetsDrive(query, labels, rareStatus);
    }
    return labelDrives(query, labels);
  }

  public List<CountedLabel> rarestFirst(Map<String, String> labels) {
    List<CountedLabel> counted = new ArrayList<>();
    labels.forEach((key, value) -> counted.add(new CountedLabel(key, value, count(key, value))));
    // Equal counts are sorted by key, so that a query always has the same plan.
    counted.sort(Comparator.comparingLong(CountedLabel::assets).thenComparing(CountedLabel::key));
    return counted;
  }

  private long count(String key, String value) {
    return sql.first(LABEL_COUNT, row -> row.integer(1), key, value).orElse(0L);
  }

  private boolean typeIsRarer(AssetQuery query, CountedLabel rarest) {
    if (query.type() == AssetType.ASSET_TYPE_UNSPECIFIED) {
      return false;
    }
    long ofType = sql.first(TYPE_COUNT, row -> row.integer(1), query.type().getNumber()).orElse(0L);
    return ofType < rarest.assets() / TYPE_DRIVES_FACTOR;
  }

  private Statement assetsDrive(AssetQuery query, List<CountedLabel> labels, boolean rareStatus) {
    Builder builder = new Builder();
    boolean typed = query.type() != AssetType.ASSET_TYPE_UNSPECIFIED;
    String index =
        rareStatus ? "assets_by_rare_status" : typed ? "assets_listing_by_type" : "assets_listing";
    builder.add("SELECT " + AssetRows.COLUMNS + " FROM assets AS a INDEXED BY " + index);
    builder.add(rareStatus ? " WHERE a.status <> {AVAILABLE}" : " WHERE a.status <> {DELETING}");
    if (query.status() != AssetStatus.ASSET_STATUS_UNSPECIFIED) {
      builder.add(" AND a.status = ?", query.status().getNumber());
    }
    if (typed) {
      builder.add(" AND a.type = ?", query.type().getNumber());
    } else {
      builder.add(" AND a.type" + SetRows.NO_FILE);
    }
    builder.probes(labels, "a.created_at", "a.id");
    builder.narrow(filter, sql);
    builder.page(query, visibility, "a.created_at", "a.id");
    return builder.build();
  }

  private Statement labelDrives(AssetQuery query, List<CountedLabel> labels) {
    Builder builder = new Builder();
    builder.add("SELECT " + AssetRows.COLUMNS);
    builder.add(" FROM asset_labels AS d INDEXED BY asset_labels_listing");
    builder.add(" CROSS JOIN assets AS a ON a.id = d.asset_id");
    builder.add(" WHERE d.key = ?", labels.getFirst().key());
    builder.add(" AND d.value = ?", labels.getFirst().value());
    if (query.type() != AssetType.ASSET_TYPE_UNSPECIFIED) {
      builder.add(" AND d.type = ?", query.type().getNumber());
    } else {
      builder.add(" AND d.type" + SetRows.NO_FILE);
    }
    builder.add(" AND a.status <> {DELETING}");
    if (query.status() != AssetStatus.ASSET_STATUS_UNSPECIFIED) {
      builder.add(" AND a.status = ?", query.status().getNumber());
    }
    builder.probes(labels.subList(1, labels.size()), "d.created_at", "d.asset_id");
    builder.narrow(filter, sql);
    builder.page(query, visibility, "d.created_at", "d.asset_id");
    return builder.build();
  }

  private static AssetCursor cursor(Asset last) {
    return new AssetCursor(last.getCreatedAt(), last.getId());
  }

  /** A label of the query, and how many assets have it. */
  public record CountedLabel(String key, String value, long assets) {}

  /** SQL with its arguments in order. */
  public record Statement(String sql, List<Object> arguments) {}

  static final class Builder {
    private final StringBuilder text = new StringBuilder();
    private final List<Object> arguments = new ArrayList<>();

    void add(String part) {
      text.append(part);
    }

    void add(String part, Object argument) {
      text.append(part);
      arguments.add(argument);
    }

    /**
     * Adds a condition for each label. Uses scalar subqueries, which SQLite plans one by one.
     * Planning a long join takes much longer.
     */
    void probes(List<CountedLabel> labels, String createdAt, String id) {
      for (CountedLabel label : labels) {
        add(" AND 1 = (SELECT 1 FROM asset_labels AS p INDEXED BY asset_labels_listing");
        add(" WHERE p.key = ?", label.key());
        add(" AND p.value = ?", label.value());
        add(" AND p.created_at = " + createdAt + " AND p.asset_id = " + id + ")");
      }
    }

    void narrow(AssetFilter filter, Sql sql) {
      AssetConditions.toSql(filter, sql, Visibility.appendingTo(arguments))
          .forEach(condition -> add(" AND " + condition));
    }

    void page(AssetQuery query, Visibility visibility, String createdAt, String id) {
      add(" AND " + visibility.shows(id, Visibility.appendingTo(arguments)));
      AssetCursor after = query.after();
      if (after != null) {
        add(" AND (" + createdAt + ", " + id + ") < (?, ?)");
        arguments.add(after.createdAt());
        arguments.add(after.id());
      }
      add(" ORDER BY " + createdAt + " DESC, " + id + " DESC LIMIT ?", query.limit() + 1L);
    }

    Statement build() {
      return new Statement(text.toString(), List.copyOf(arguments));
    }
  }
}
