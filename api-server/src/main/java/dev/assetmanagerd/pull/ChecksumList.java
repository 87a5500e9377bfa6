package dev.assetmanagerd.pull;

import dev.assetmanagerd.call.ApiErrors;
import dev.assetmanagerd.text.FileText;
import java.util.List;
import java.util.Locale;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/** Reads files such as SHA256SUMS, in the forms of GNU and BSD. */
final class ChecksumList {
  private static final Pattern GNU = Pattern.compile("(?<sum>\\p{XDigit}{64})\\s+\\*?(?<name>.+)");
  private static final Pattern BSD =
      Pattern.compile("SHA2?-?256 ?\\((?<name>.+)\\) ?= (?<sum>\\p{XDigit}{64})");

  private ChecksumList() {}

  /**
   * Returns the SHA-256 of a file. A list may also be one checksum alone.
   *
   * @param path of the file at its server
   */
  static String find(byte[] list, String path) {
    String text = FileText.decode(list).strip();
    if (text.matches("\\p{XDigit}{64}(\\s+\\*?-)?")) {
      return text.substring(0, 64).toLowerCase(Locale.ROOT);
    }
    String name = path.substring(path.lastIndexOf('/') + 1);
    List<Matcher> lines =
        text.lines()
            .map(String::strip)
            .flatMap(line -> Stream.of(GNU.matcher(line), BSD.matcher(line)))
            .filter(Matcher::matches)
            .toList();
    // Lists name files by their paths below the list, or where they were when the list was made.
    List<String> sums =
        sums(
            lines.stream()
                .filter(line -> path.endsWith("/" + line.group("name").replaceFirst("^\\./", ""))));
    if (sums.isEmpty()) {
      sums = sums(lines.stream().filter(line -> line.group("name").endsWith("/" + name)));
    }
    if (sums.size() != 1) {
      throw ApiErrors.failedPrecondition(
          "checksums_url: the list has %s SHA-256 for %s"
              .formatted(sums.isEmpty() ? "no" : "more than one", ApiErrors.quoted(name)));
    }
    return sums.get(0);
  }

  private static List<String> sums(Stream<Matcher> lines) {
    return lines.map(line -> line.group("sum").toLowerCase(Locale.ROOT)).distinct().toList();
  }
}
