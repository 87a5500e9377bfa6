package dev.assetmanagerd.clustertests.bench;

import com.google.errorprone.annotations.FormatMethod;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.List;
import java.util.Locale;

/** Writes Markdown to the terminal and to a file. Not thread-safe. */
final class Report {
  private final Path file;

  /** Starts an empty file. */
  Report(Path file) {
    this.file = file;
    try {
      Files.createDirectories(file.toAbsolutePath().getParent());
      Files.deleteIfExists(file);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  void heading(String text) {
    print("\n## " + text + "\n");
  }

  @FormatMethod
  void line(String format, Object... values) {
    print(String.format(Locale.ROOT, format, values));
  }

  void table(List<String> columns, List<List<String>> rows) {
    tableHeader(columns);
    rows.forEach(this::row);
    print("");
  }

  void tableHeader(List<String> columns) {
    print("");
    row(columns);
    print("|" + " --- |".repeat(columns.size()));
  }

  void row(List<String> cells) {
    print("| " + String.join(" | ", cells) + " |");
  }

  private void print(String line) {
    System.out.println(line);
    try {
      Files.writeString(file, line + "\n", StandardOpenOption.CREATE, StandardOpenOption.APPEND);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }
}
