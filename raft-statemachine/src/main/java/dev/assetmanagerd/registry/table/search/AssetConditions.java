package dev.assetmanagerd.registry.table.search;

import dev.assetmanagerd.api.v1.AssetFilter;
import dev.assetmanagerd.registry.sql.Sql;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;

/**
 * Checks an {@link AssetFilter}, and makes its SQL for both listings and searches. A new field of
 * the filter needs no other change in a node.
 *
 * <p>The type, the status and the labels are left to {@link AssetListing} and {@link SearchFilter},
 * which choose their indexes by them.
 */
public final class AssetConditions {
  private static final String NO_SAVE =
      "NOT EXISTS (SELECT 1 FROM snapshots AS s WHERE s.id = a.id AND s.vm <> '')";

  /** A field of a request, and the rule that its value breaks. */
  public record Violation(String field, String rule) {}

  private AssetConditions() {}

  /** Returns what is wrong with a filter; empty if it is valid. */
  public static Optional<Violation> check(AssetFilter filter) {
    // Ignoring a condition would return assets that the caller has excluded.
    return filter.getUnknownFields().asMap().keySet().stream()
        .findFirst()
        .map(number ->
            new Violation(
                "filter",
                "has the field %d, which this node does not know; upgrade it".formatted(number)));
  }

  /**
   * Returns the conditions for a row {@code a} of {@code assets} or {@code asset_texts}. Both have
   * {@code id}, {@code name}, {@code size_bytes}, {@code checksum}, {@code created_at} and {@code
   * last_accessed_at}.
   *
   * @param bind adds a parameter to the statement, and returns its placeholder
   */
  static List<String> toSql(AssetFilter filter, Sql sql, Function<Object, String> bind) {
    List<String> conditions = new ArrayList<>();
    // Without any saves, the condition would only make a search and its count slower.
    if (filter.getWithoutSaves()
        && sql.integer("SELECT EXISTS (SELECT 1 FROM snapshots WHERE vm > '')") > 0) {
      conditions.add(NO_SAVE);
    }
    return conditions;
  }
}
