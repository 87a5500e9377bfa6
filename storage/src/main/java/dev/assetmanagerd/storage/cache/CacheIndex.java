package dev.assetmanagerd.storage.cache;

import static java.nio.charset.StandardCharsets.US_ASCII;

import dev.assetmanagerd.base.DurableFiles;
import dev.assetmanagerd.storage.blob.Sha256;
import java.io.BufferedReader;
import java.io.IOException;
import java.io.StringWriter;
import java.io.Writer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;

/**
 * A file that records which files of a cache were verified and when each was last used, so that
 * this is known after a restart. It is not essential: without it, files are verified again when
 * they are needed. So it is only saved now and then, and an incomplete or unreadable index is
 * ignored.
 *
 * <p>One line per file: digest, size, modification time in nanoseconds, last use in milliseconds,
 * and the sparse digest if the SHA-256 was not computed; an end line then gives the number of
 * files. Changes are appended after the end line, so that saving them costs the same in a cache of
 * any size. For one thread at a time.
 */
final class CacheIndex {
  private static final String HEADER = "assetmanagerd cache 1";
  private static final String END = "end ";

  private static final int MIN_APPENDED = 100;

  private final Path file;

  /** Lines appended since the index was last rewritten; negative if it needs a rewrite. */
  private long appended = -1;

  CacheIndex(Path file) {
    this.file = file;
  }

  /** The record of one file. */
  record Line(
      Sha256 digest, long sizeBytes, long modifiedNanos, long lastUseMillis, String sparseDigest) {
    private String text() {
      return (digest
              + " "
              + sizeBytes
              + " "
              + modifiedNanos
              + " "
              + lastUseMillis
              + " "
              + sparseDigest)
          .strip();
    }

    private static Line parse(String text) {
      String[] words = text.split(" ", -1);
      if (words.length != 4 && words.length != 5) {
        throw new IllegalArgumentException("not a line of a cache index: " + text);
      }
      return new Line(
          new Sha256(words[0]),
          Long.parseLong(words[1]),
          Long.parseLong(words[2]),
          Long.parseLong(words[3]),
          words.length == 5 ? words[4] : "");
    }
  }

  /** Returns the records by digest; none if there is no valid index. */
  Map<Sha256, Line> read() {
    try (BufferedReader reader = Files.newBufferedReader(file, US_ASCII)) {
      return read(reader);
    } catch (IOException | IllegalArgumentException e) {
      return Map.of();
    }
  }

  private static Map<Sha256, Line> read(BufferedReader reader) throws IOException {
    Map<Sha256, Line> lines = new HashMap<>();
    if (!HEADER.equals(reader.readLine())) {
      return Map.of();
    }
    for (String text = reader.readLine(); text != null; text = reader.readLine()) {
      if (text.startsWith(END)) {
        return text.equals(END + lines.size()) ? withAppended(lines, reader) : Map.of();
      }
      Line line = Line.parse(text);
      lines.put(line.digest(), line);
    }
    return Map.of();
  }

  private static Map<Sha256, Line> withAppended(Map<Sha256, Line> lines, BufferedReader reader)
      throws IOException {
    StringWriter text = new StringWriter();
    reader.transferTo(text);
    String rest = text.toString();
    // A crash may have truncated the last line. Any other bad line voids the index.
    rest.substring(0, rest.lastIndexOf('\n') + 1)
        .lines()
        .map(Line::parse)
        .forEach(line -> lines.put(line.digest(), line));
    return lines;
  }

  /**
   * Whether the index must be rewritten rather than appended to, for example because it is missing
   * or has too many appended lines.
   */
  boolean wantsAll(int changedLines, int allLines) {
    return appended < 0
        || appended + changedLines > Math.max(MIN_APPENDED, allLines)
        || Files.notExists(file);
  }

  void delete() throws IOException {
    appended = -1;
    Files.deleteIfExists(file);
    DurableFiles.syncDirectory(DurableFiles.directoryOf(file));
  }

  /** Replaces the whole index. */
  void write(List<Line> lines) throws IOException {
    appended = -1;
    DurableFiles.replace(file, temporary -> write(lines, temporary));
    appended = 0;
  }

  void append(List<Line> lines) throws IOException {
    long before = appended;
    appended = -1;
    Files.writeString(
        file,
        lines.stream().map(line -> line.text() + "\n").collect(Collectors.joining()),
        US_ASCII,
        StandardOpenOption.APPEND);
    DurableFiles.syncFile(file);
    appended = before + lines.size();
  }

  private static void write(List<Line> lines, Path to) throws IOException {
    try (Writer writer = Files.newBufferedWriter(to, US_ASCII)) {
      writer.write(HEADER + "\n");
      for (Line line : lines) {
        writer.write(line.text() + "\n");
      }
      writer.write(END + lines.size() + "\n");
    }
  }
}
