package dev.assetmanagerd.registry.table.search;

import com.google.common.base.Ascii;
import com.google.common.base.CharMatcher;
import com.google.common.base.Splitter;
import dev.assetmanagerd.api.v1.AssetFilter;
import dev.assetmanagerd.api.v1.AssetStatus;
import dev.assetmanagerd.registry.sql.ReadContext;
import dev.assetmanagerd.registry.sql.Sql;
import dev.assetmanagerd.registry.sql.Visibility;
import dev.assetmanagerd.registry.table.SetRows;
import dev.assetmanagerd.search.v1.FindAssetsRequest;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Collectors;

/** The filters of a search as SQL. Users' text only ever becomes a parameter. */
public final class SearchFilter {
  /** The shortest word tried as an id or checksum prefix. Shorter ones would match by chance. */
  private static final int PREFIX_CHARS_MIN = 6;

  private static final int TRIGRAMS_MAX = 32;

  /** No text has this trigram. */
  private static final String NOWHERE = quoted(SearchIndex.trigramOfType(0));

  /** Selects up to {@code ?2} indexed trigrams that begin with {@code ?1}. */
  private static final String BEGINNING_WITH =
      """
      WITH RECURSIVE found (trigram) AS (SELECT ?1 UNION ALL
        SELECT (SELECT term FROM asset_trigrams_terms
          WHERE term >= trigram || char(1) AND term <= ?1 || char(1114111, 1114111) LIMIT 1)
        FROM found WHERE trigram NOTNULL LIMIT ?2 + 1)
      SELECT trigram FROM found WHERE trigram <> ?1
      """;

  private final Sql sql;
  private final boolean atMostByType;
  private final List<Object> parameters = new ArrayList<>();
  private final List<String> conditions = new ArrayList<>(List.of("a.status <> {DELETING}"));

  /** Selective conditions that can use an index, the most selective first. */
  private final List<String> narrow = new ArrayList<>();

  /** The terms of the FTS5 query, all of which an asset's search text must match. */
  private final Set<String> inText = new LinkedHashSet<>();

  /** Indexed conditions for matching a word outside the search text: by channel, id or checksum. */
  private final List<String> besideTheText = new ArrayList<>();

  SearchFilter(ReadContext context, Visibility visibility, FindAssetsRequest request) {
    sql = context.sql;
    AssetFilter filter = request.getFilter();
    if (filter.getTypeValue() != 0) {
      String trigram = SearchIndex.trigramOfType(filter.getTypeValue());
      conditions.add("substr(a.text, -3) = " + bind(trigram));
      inText.add(quoted(trigram));
    } else if (hidesFiles(request)) {
      conditions.add("unicode(substr(a.text, -1)) - 8" + SetRows.NO_FILE); // see trigramOfType
    }
    int byType = conditions.size();
    if (!visibility.equals(Visibility.ALL)) {
      conditions.add(visibility.among(filter.getLabelSelectorMap()).shows("a.id", this::bind));
    }
    conditions.addAll(AssetConditions.toSql(filter, sql, this::bind));
    if (request.getIdsCount() > 0) {
      String ids = "[\"" + String.join("\",\"", request.getIdsList()) + "\"]"; // no id has a quote
      narrow.add("a.id IN (SELECT value FROM json_each(" + bind(ids) + "))");
    }
    if (!request.getName().isEmpty()) {
      narrow.add(
          "a.name = %1$s AND a.name = %1$s COLLATE NOCASE".formatted(bind(request.getName())));
    }
    if (!request.getIdPrefix().isEmpty()) {
      narrow.add(begins("a.id", request.getIdPrefix()));
    }
    if (!request.getNameFrom().isEmpty()) {
      conditions.add("a.name >=  %s COLLATE NOCASE".formatted(bind(request.getNameFrom())));
    }
    int status = filter.getStatusValue();
    if (status == AssetStatus.ASSET_STATUS_AVAILABLE_VALUE) {
      conditions.add("a.status = " + status);
    } else if (status != 0) {
      // SQLite uses the index of rare statuses only if the query repeats its condition.
      narrow.add(
          "a.id IN (SELECT id FROM assets WHERE status <> {AVAILABLE} AND status = "
              + status
              + ")");
    }
    conditions.addAll(narrow);
    words(request.getText()).forEach(this::addWord);
    filter.getLabelSelectorMap().forEach(this::addLabel);
    atMostByType = conditions.size() == byType;
  }

  /**
   * Whether to exclude the files of sets. Searches by id or for damaged assets include them. If no
   * such files exist, the condition is omitted, because it makes SQLite read every skipped row.
   */
  private boolean hidesFiles(FindAssetsRequest request) {
    return request.getIdsCount() == 0
        && request.getFilter().getStatus() != AssetStatus.ASSET_STATUS_ERROR
        && sql.integer("SELECT total(assets) FROM type_counts WHERE NOT type" + SetRows.NO_FILE)
            > 0;
  }

  public static List<String> words(String text) {
    return Splitter.on(CharMatcher.whitespace())
        .omitEmptyStrings()
        .splitToList(Ascii.toLowerCase(text));
  }

  private void addWord(String word) {
    List<String> ways = new ArrayList<>(List.of("instr(a.text, " + bind(word) + ")"));
    String ofChannel =
        "a.id IN (SELECT asset_id FROM channel_assets WHERE role < 3 AND instr(lower(name), %s))"
            .formatted(bind(word));
    ways.add(ofChannel);
    besideTheText.add(ofChannel);
    if (word.length() >= PREFIX_CHARS_MIN) {
      String ofId = begins("a.id", Ascii.toUpperCase(word));
      String checksum = word.replaceFirst("^sha256:(?=.)", "");
      ways.add(ofId);
      ways.add(begins("a.checksum", checksum));
      besideTheText.add(ofId);
      besideTheText.add(begins("substr(a.checksum, 1, 6)", Ascii.truncate(checksum, 6, "")));
    }
    conditions.add("(" + String.join(" OR ", ways) + ")");
    addTrigrams(word);
  }

  private void addLabel(String key, String value) {
    conditions.add(
        "(SELECT value FROM asset_labels WHERE asset_id = a.id AND key = %s) = %s"
            .formatted(bind(key), bind(value)));
    addTrigrams(Ascii.toLowerCase(key + "=" + value));
  }

  /** Adds just enough trigrams to cover a text. More would cost more time than they save. */
  private void addTrigrams(String text) {
    int[] characters = text.codePoints().limit(SearchIndex.VALUE_CHARS).toArray();
    if (characters.length >= 3) {
      for (int end = characters.length; end > 0; end -= 3) {
        inText.add(quoted(new String(characters, Math.max(0, end - 3), 3)));
      }
    } else {
      List<String> any = sql.list(BEGINNING_WITH, row -> quoted(row.text(1)), text, TRIGRAMS_MAX);
      if (any.size() < TRIGRAMS_MAX) { // otherwise the word is too common to narrow the search
        inText.add(any.isEmpty() ? NOWHERE : "(" + String.join(" OR ", any) + ")");
      }
    }
  }

  private static String quoted(String trigram) {
    return '"' + trigram.replace("\"", "\"\"") + '"';
  }

  private String begins(String column, String prefix) {
    return "(%1$s >= %2$s AND %1$s < %2$s || char(127))".formatted(column, bind(prefix));
  }

  /** Adds a query parameter, and returns its placeholder. */
  String bind(Object value) {
    parameters.add(value);
    return "?" + parameters.size();
  }

  boolean isAtMostByType() {
    return atMostByType;
  }

  Object[] parameters() {
    return parameters.toArray();
  }

  /** What a row of {@code asset_texts AS a} must satisfy. */
  String condition() {
    return String.join(" AND ", conditions);
  }

  /**
   * Returns an indexed query for the numbers of all rows that may match, possibly with duplicates.
   * Empty if no index can narrow the search.
   */
  Optional<String> candidates() {
    String where = "SELECT a.number FROM asset_texts AS a WHERE ";
    if (narrow.isEmpty() && inText.isEmpty()) {
      return Optional.empty();
    }
    if (!narrow.isEmpty()) {
      return Optional.of(where + "a.status <> {DELETING} AND " + narrow.getFirst());
    }
    String query = inText.stream().limit(TRIGRAMS_MAX).collect(Collectors.joining(" AND "));
    return Optional.of(
        "SELECT rowid AS number FROM asset_trigrams(%s)".formatted(bind(query))
            + besideTheText.stream()
                .map(way -> " UNION ALL " + where + way)
                .collect(Collectors.joining()));
  }
}
