package dev.assetmanagerd.registry.table;

import com.google.common.base.Ascii;
import com.google.common.base.CharMatcher;
import com.google.common.base.Splitter;
import dev.assetmanagerd.registry.model.Feature;
import dev.assetmanagerd.search.v1.FindAssetsRequest;
import java.util.ArrayList;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.stream.Collectors;

/** The filters of a search as SQL. Users' text only ever becomes a parameter. */
public final class SearchFilter {
  /** Shorter words would begin some checksum by chance. */
  private static final int PREFIX_CHARS_MIN = 6;

  private static final int TRIGRAMS_MAX = 32;

  private final boolean indexed;
  private final boolean hasChannels;
  private final List<Object> parameters = new ArrayList<>();
  private final Set<String> trigrams = new LinkedHashSet<>();

  /** What a match satisfies as a row of {@code assets AS a}. */
  private final List<String> ofAsset = new ArrayList<>(List.of("a.status <> 3"));

  /** The same for {@code asset_texts AS a}, if all words are in the text. */
  private final List<String> ofText =
      new ArrayList<>(
          List.of(
              "a.id NOT IN (SELECT id FROM assets INDEXED BY assets_deleting WHERE status = 3)"));

  /** The ways in which a word can match an asset although it is not in its text. */
  private final List<String> besideTheText = new ArrayList<>();

  /** Whether an index of the assets themselves leads to the matches. */
  private final boolean narrow;

  private final boolean atMostByType;

  SearchFilter(FindAssetsRequest request, int formatLevel) {
    indexed = Feature.SEARCH.isIn(formatLevel);
    hasChannels = Feature.CHANNELS.isIn(formatLevel);
    if (request.getTypeValue() != 0) {
      addToBoth("a.type = " + request.getTypeValue());
    }
    int byType = ofAsset.size();
    if (!request.getName().isEmpty()) {
      ofAsset.add(
          "a.name = %1$s AND a.name = %1$s COLLATE NOCASE".formatted(bind(request.getName())));
    }
    if (!request.getIdPrefix().isEmpty()) {
      ofAsset.add(begins("a.id", request.getIdPrefix()));
    }
    if (request.getIdsCount() > 0) {
      String ids = "[\"" + String.join("\",\"", request.getIdsList()) + "\"]"; // no id has a quote
      ofAsset.add("a.id IN (SELECT value FROM json_each(" + bind(ids) + "))");
    }
    narrow = ofAsset.size() > byType;
    int status = request.getStatusValue();
    if (status != 0) {
      // SQLite uses the index of rare statuses only if the query repeats its condition.
      ofAsset.add("a.status = " + status + (status == 2 ? "" : " AND a.status <> 2"));
      ofText.add("(SELECT status FROM assets WHERE id = a.id) = " + status);
    }
    words(request.getText()).forEach(this::addWord);
    request.getLabelSelectorMap().forEach(this::addLabel);
    atMostByType = ofAsset.size() == byType;
  }

  /** The words of a search text. */
  public static List<String> words(String text) {
    return Splitter.on(CharMatcher.whitespace())
        .omitEmptyStrings()
        .splitToList(Ascii.toLowerCase(text));
  }

  private void addWord(String word) {
    List<String> others = new ArrayList<>();
    if (hasChannels) {
      others.add(
          "a.id IN (SELECT asset_id FROM channel_assets WHERE role < 3 AND instr(lower(name), %s))"
              .formatted(bind(word)));
    }
    if (word.length() >= PREFIX_CHARS_MIN) {
      others.add(begins("a.id", Ascii.toUpperCase(word)));
      others.add(begins("a.checksum", word.replaceFirst("^sha256:(?=.)", "")));
    }
    besideTheText.addAll(others);
    ofText.add("instr(a.text, " + bind(word) + ")");
    String text = indexed ? "(SELECT text FROM asset_texts WHERE id = a.id)" : SearchIndex.TEXT;
    others.add("instr(" + text + ", " + bind(word) + ")");
    ofAsset.add("(" + String.join(" OR ", others) + ")");
    addTrigrams(word);
  }

  private void addLabel(String key, String value) {
    addToBoth(
        "(SELECT value FROM asset_labels WHERE asset_id = a.id AND key = %s) = %s"
            .formatted(bind(key), bind(value)));
    addTrigrams(Ascii.toLowerCase(key + "=" + value));
  }

  /** Adds trigrams that cover a text. Overlapping ones would cost more than they sort out. */
  private void addTrigrams(String text) {
    int[] characters = text.codePoints().limit(SearchIndex.VALUE_CHARS).toArray();
    for (int end = characters.length; end > 0 && characters.length >= 3; end -= 3) {
      trigrams.add(new String(characters, Math.max(0, end - 3), 3));
    }
  }

  private String begins(String column, String prefix) {
    return "(%1$s >= %2$s AND %1$s < %2$s || char(127))".formatted(column, bind(prefix));
  }

  private void addToBoth(String condition) {
    ofAsset.add(condition);
    ofText.add(condition);
  }

  /** Returns SQL for a value. */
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

  /** What a row of {@code assets AS a} must satisfy. */
  String condition() {
    return String.join(" AND ", ofAsset);
  }

  /**
   * A query for the matches, with all columns by which they may be sorted. It may have a match more
   * than once.
   */
  String matches() {
    String columns = "SELECT a.id, a.name, a.size_bytes, a.created_at, ";
    String inAssets = columns + "a.last_accessed_at FROM assets AS a WHERE " + condition();
    if (!indexed || narrow || trigrams.isEmpty()) {
      return inAssets;
    }
    String query =
        trigrams.stream()
            .limit(TRIGRAMS_MAX)
            .map(trigram -> '"' + trigram.replace("\"", "\"\"") + '"')
            .collect(Collectors.joining(" AND "));
    return columns
        + "(SELECT last_accessed_at FROM assets WHERE id = a.id) AS last_accessed_at"
        + " FROM asset_trigrams("
        + bind(query)
        + ") AS g CROSS JOIN asset_texts AS a ON number = g.rowid"
        + " WHERE "
        + String.join(" AND ", ofText)
        + besideTheText.stream()
            .map(way -> " UNION ALL " + inAssets + " AND " + way)
            .collect(Collectors.joining());
  }
}
