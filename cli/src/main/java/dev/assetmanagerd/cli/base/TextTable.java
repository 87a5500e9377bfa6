package dev.assetmanagerd.cli.base;

import com.google.common.base.Joiner;
import com.google.common.base.Strings;
import dev.assetmanagerd.text.DurationText;
import java.io.PrintWriter;
import java.time.Clock;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/**
 * Rows to print. To fit the terminal, a table leaves out some columns and shortens others. Long
 * text in its last column goes below its row.
 */
public final class TextTable {
  private static final String[] BINARY_UNITS = {"B", "KiB", "MiB", "GiB", "TiB"};

  private static final int GAP = 2;
  private static final int NARROWEST = 11;
  private static final int NARROWEST_TEXT = 8;

  /** In a terminal, a longer id gets a line of its own instead of widening all rows. */
  private static final int ID_SHARE = 3;

  private static final Pattern UNPRINTABLE =
      Pattern.compile("[\\p{Cc}\\p{Cf}\\p{Cs}\\u2028\\u2029]");

  /** Lines break between words only, so that paths can be copied. */
  private static final Pattern LINE = Pattern.compile("\\S.{0,75}(?= |$)|\\S+");

  /** A cell or a heading that reads differently in CSV, which scripts rely on. */
  public record Worded(String forPeople, String inCsv) {}

  private final List<String> header;
  private final List<List<String>> rows = new ArrayList<>();
  private final List<List<String>> csvRows = new ArrayList<>();
  private List<String> wideOnly = List.of();
  private final Map<String, Integer> fromWidth = new HashMap<>();
  private List<String> notInCsv = List.of();
  private List<String> ids = List.of();
  private List<String> cut = List.of();

  public TextTable(String... header) {
    this(List.of(header));
  }

  /** Takes texts and {@link Worded} headings. */
  public TextTable(List<?> header) {
    add(header.toArray());
    this.header = rows.getFirst();
  }

  /** Names the columns that the narrow table leaves out. */
  public TextTable wideOnly(String... columns) {
    wideOnly = List.of(columns);
    return this;
  }

  /** Names a column that is left out of narrower terminals. */
  public TextTable fromWidth(int width, String column) {
    fromWidth.put(column, width);
    return this;
  }

  /** Names the columns that are only for people. */
  public TextTable notInCsv(String... columns) {
    notInCsv = List.of(columns);
    return this;
  }

  /** Names the columns that may show {@link ShortIds}. */
  public TextTable ids(String... columns) {
    ids = List.of(columns);
    return this;
  }

  /** Names the columns whose text may lose its middle. */
  public TextTable truncate(String... columns) {
    cut = List.of(columns);
    return this;
  }

  /** Adds a row of texts, numbers and {@link Worded} cells. */
  public void add(Object... cells) {
    List<String> row = new ArrayList<>();
    List<String> csvRow = new ArrayList<>();
    for (Object cell : cells) {
      row.add(cell instanceof Worded worded ? worded.forPeople() : cell.toString());
      csvRow.add(cell instanceof Worded worded ? worded.inCsv() : cell.toString());
    }
    csvRows.add(csvRow);
    rows.add(row);
  }

  /**
   * Prints the table, or its next rows.
   *
   * @param withHeader false to continue a table whose header was printed before
   */
  public void print(PrintWriter out, Output output, boolean withHeader) {
    List<List<String>> printed =
        (output == Output.csv ? csvRows : rows)
            .subList(withHeader && output != Output.name ? 0 : 1, rows.size());
    switch (output) {
      case name -> printed.forEach(row -> out.println(shown(row.getFirst())));
      case csv ->
          printed.forEach(row ->
              out.println(
                  IntStream.range(0, row.size())
                      .filter(i -> !notInCsv.contains(header.get(i)))
                      .mapToObj(i -> csv(row.get(i)))
                      .collect(Collectors.joining(","))));
      default -> printAligned(out, printed, output != Output.wide);
    }
  }

  private void printAligned(PrintWriter out, List<List<String>> printed, boolean narrow) {
    int width = narrow ? Terminal.OUTPUT.width() : Integer.MAX_VALUE;
    // Programs such as grep need whole values, one row a line.
    boolean fits =
        narrow && (Terminal.OUTPUT.exists() || !UserEnvironment.get("COLUMNS").isEmpty());
    List<Integer> columns =
        IntStream.range(0, header.size())
            .filter(i -> !narrow || !wideOnly.contains(header.get(i)))
            .filter(i -> width >= fromWidth.getOrDefault(header.get(i), 0))
            .boxed()
            .toList();
    int last = columns.getLast();
    int[] widths = new int[header.size()];
    int[] least = new int[header.size()];
    for (int i : columns) {
      for (List<String> row : rows) {
        String cell = shown(row.get(i));
        widths[i] = Math.max(widths[i], Terminal.widthOf(cell));
        least[i] =
            Math.max(
                least[i],
                !mayShorten(i, cell)
                    ? Terminal.widthOf(cell)
                    : ids.contains(header.get(i)) ? NARROWEST : NARROWEST_TEXT);
      }
    }
    if (fits) {
      if (!ids.contains(header.get(last)) && !cut.contains(header.get(last))) {
        widths[last] = Math.min(widths[last], NARROWEST);
      }
      if (Terminal.OUTPUT.exists() && ids.contains(header.getFirst())) {
        List<String> fitting =
            rows.stream()
                .map(row -> shown(row.getFirst()))
                .filter(id -> id.length() <= width / ID_SHARE || mayShorten(0, id))
                .toList();
        widths[0] = fitting.stream().mapToInt(String::length).max().orElse(0);
        least[0] =
            fitting.stream()
                .mapToInt(id -> mayShorten(0, id) ? NARROWEST : id.length())
                .max()
                .orElse(0);
      }
      fit(columns, widths, least, width);
    }
    Map<Integer, Map<String, String>> shortened = new HashMap<>();
    for (List<String> row : printed) {
      StringBuilder line = new StringBuilder();
      String below = "";
      for (int i : columns) {
        String whole = shown(row.get(i));
        String cell =
            shortened
                .computeIfAbsent(i, column -> shorten(column, widths[column]))
                .getOrDefault(whole, whole);
        if (fits
            && i == last
            && Terminal.widthOf(cell)
                > Math.max(widths[i], width - Terminal.widthOf(line.toString()))) {
          below = cell;
        } else if (i == 0 && i != last && Terminal.widthOf(cell) > widths[0]) {
          out.println(cell);
          line.append(" ".repeat(widths[0] + GAP));
        } else {
          line.append(cell)
              .append(" ".repeat(Math.max(0, widths[i] - Terminal.widthOf(cell)) + GAP));
        }
      }
      out.println(line.toString().stripTrailing());
      LINE.matcher(below).results().forEach(part -> out.println("    " + part.group()));
    }
  }

  /** Shortens the widest columns. With little room, ids go first: they work in their short form. */
  private void fit(List<Integer> columns, int[] widths, int[] least, int width) {
    for (int over = IntStream.of(widths).sum() + GAP * (columns.size() - 1) - width;
        over > 0;
        over--) {
      columns.stream()
          .filter(i -> widths[i] > least[i])
          .max(
              Comparator.comparingInt(
                  i -> widths[i] * (width < 120 && ids.contains(header.get(i)) ? 2 : 1)))
          .ifPresent(widest -> widths[widest]--);
    }
  }

  private boolean mayShorten(int column, String cell) {
    return cut.contains(header.get(column))
        || (ids.contains(header.get(column)) && ShortIds.isGenerated(cell));
  }

  /** Returns the short forms in a column. Texts that would look alike show where they differ. */
  private Map<String, String> shorten(int column, int width) {
    boolean id = ids.contains(header.get(column));
    Map<String, TreeSet<String>> alike = new HashMap<>();
    for (List<String> row : rows) {
      String cell = shown(row.get(column));
      if (mayShorten(column, cell)) {
        alike
            .computeIfAbsent(
                Terminal.truncate(cell, width, id ? ShortIds.GAP : "…"), key -> new TreeSet<>())
            .add(cell);
      }
    }
    Map<String, String> shortened = new HashMap<>();
    alike.forEach((plain, cells) -> {
      int same = Strings.commonPrefix(cells.first(), cells.last()).length();
      cells.forEach(cell ->
          shortened.put(
              cell, id || cells.size() == 1 ? plain : Terminal.around(cell, same, width, "…")));
    });
    return shortened;
  }

  /**
   * Keeps text from steering the terminal. Empty text becomes a dash, so that a row has all
   * columns.
   */
  public static String shown(String text) {
    return text.isEmpty() ? "-" : UNPRINTABLE.matcher(text).replaceAll("\uFFFD");
  }

  /** An apostrophe keeps spreadsheets from running a cell as a formula. */
  private static String csv(String cell) {
    String text = cell.isEmpty() ? "" : shown(cell).replaceFirst("^(?=[=+@-])", "'");
    return text.contains(",") || text.contains("\"")
        ? '"' + text.replace("\"", "\"\"") + '"'
        : text;
  }

  public static String span(Duration duration) {
    return DurationText.rounded(duration.isNegative() ? Duration.ZERO : duration);
  }

  /** The time since a moment, in one unit. */
  public static String age(long unixSeconds) {
    long seconds = Math.max(0, Clock.systemUTC().instant().getEpochSecond() - unixSeconds);
    return seconds < 120
        ? seconds + "s"
        : seconds < 7200
            ? seconds / 60 + "m"
            : seconds < 172_800 ? seconds / 3600 + "h" : seconds / 86_400 + "d";
  }

  /** Formats a size with one decimal, in the largest binary unit of which there is at least one. */
  public static String size(long bytes) {
    double value = bytes;
    int unit = 0;
    while (value >= 1024 && unit < BINARY_UNITS.length - 1) {
      value /= 1024;
      unit++;
    }
    return unit == 0
        ? bytes + " B"
        : String.format(Locale.ROOT, "%.1f %s", value, BINARY_UNITS[unit]);
  }

  public static String labels(Map<String, String> labels) {
    return Joiner.on(',').withKeyValueSeparator('=').join(new TreeMap<>(labels));
  }

  public static String time(long unixSeconds) {
    return Instant.ofEpochSecond(unixSeconds).toString();
  }

  /** Cuts a digest to the part that people compare. */
  public static String shortened(String digest) {
    return digest.substring(0, Math.min(12, digest.length()));
  }
}
