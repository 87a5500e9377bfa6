package dev.assetmanagerd.cli.importer;

import com.google.protobuf.util.JsonFormat;
import dev.assetmanagerd.cli.base.OutputFile;
import dev.assetmanagerd.importer.v1.ImportCounts;
import dev.assetmanagerd.importer.v1.ImportGroup;
import dev.assetmanagerd.importer.v1.ImportRecord;
import dev.assetmanagerd.importer.v1.ImportResult;
import dev.assetmanagerd.importer.v1.ImportSummary;
import java.io.IOException;
import java.io.OutputStream;
import java.io.OutputStreamWriter;
import java.io.Writer;
import java.nio.charset.StandardCharsets;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.Locale;
import java.util.Map;
import java.util.TreeMap;
import org.jspecify.annotations.Nullable;

/** Counts the results of all rows, and writes each result to a file if one is given. */
final class ImportReport implements AutoCloseable {
  static final String IMAGE = "image";

  private static final int EXAMPLES = 5;
  private static final JsonFormat.Printer LINE =
      JsonFormat.printer().omittingInsignificantWhitespace().alwaysPrintFieldsWithNoPresence();

  private final @Nullable Path file;
  private final @Nullable Writer lines;
  private final long startNanos = System.nanoTime();
  private final Map<String, ImportCounts.Builder> counts = new TreeMap<>();
  private final Map<String, ImportGroup.Builder> groups = new TreeMap<>();
  private long labels;

  private ImportReport(@Nullable Path file, @Nullable Writer lines) {
    this.file = file;
    this.lines = lines;
  }

  /** The file of the report cannot be written. */
  static final class FailedException extends RuntimeException {
    private static final long serialVersionUID = 1L;
    private final boolean opened;

    FailedException(String message, boolean opened, IOException cause) {
      super(message, cause);
      this.opened = opened;
    }

    /** Whether the file could be opened, so that the import has begun. */
    boolean wasOpened() {
      return opened;
    }
  }

  /**
   * @param file gets a line for each row; null for no file
   * @throws FailedException when the file cannot be written; all methods that write throw it
   */
  static ImportReport to(@Nullable Path file) {
    if (file == null) {
      return new ImportReport(null, null);
    }
    try {
      OutputStream stream = OutputFile.of(file).openInPlace();
      return new ImportReport(file, new OutputStreamWriter(stream, StandardCharsets.UTF_8));
    } catch (NoSuchFileException e) {
      throw new FailedException(file + ": there is no such directory", false, e);
    } catch (IOException e) {
      throw new FailedException(file + ": " + e, false, e);
    }
  }

  /** Counts the labels of an asset. */
  void labels(int count) {
    labels += count;
  }

  /** Adds the result of a row, from a node or from reading the database. */
  void add(String kind, String id, ImportResult result) {
    String verdict = shortName(result.getVerdict().name(), "VERDICT_");
    ImportCounts.Builder count = counts.computeIfAbsent(kind, k -> ImportCounts.newBuilder());
    count.setRead(count.getRead() + 1);
    switch (result.getVerdict()) {
      case VERDICT_IMPORTED -> count.setImported(count.getImported() + 1);
      case VERDICT_UNCHANGED -> count.setUnchanged(count.getUnchanged() + 1);
      case VERDICT_LEFT_OUT -> count.setLeftOut(count.getLeftOut() + 1);
      case VERDICT_SKIPPED -> count.setSkipped(count.getSkipped() + 1);
      case VERDICT_UNSPECIFIED, UNRECOGNIZED ->
          throw new IllegalStateException("the node sent an unknown verdict: " + result);
    }
    boolean plain = result.getReason() == ImportResult.Reason.REASON_UNSPECIFIED;
    String reason = plain ? "" : shortName(result.getReason().name(), "REASON_");
    write(kind, id, verdict, reason, result.getMessage());
  }

  private static String shortName(String name, String prefix) {
    return name.substring(prefix.length()).toLowerCase(Locale.ROOT);
  }

  /** Adds a difference between an imported row and the old daemon's. */
  void differs(String kind, String id, String reason, String message) {
    write(kind, id, "differs", reason, message);
  }

  /** Adds an asset that was not sent, because it must not stand in for a newer one. */
  void superseded(String id, String message) {
    ImportCounts.Builder count = counts.computeIfAbsent("asset", _ -> ImportCounts.newBuilder());
    count.setRead(count.getRead() + 1).setSkipped(count.getSkipped() + 1);
    write("asset", id, "skipped", "superseded", message);
  }

  /** Adds a container image that has no asset now. The summary names all of them. */
  void builtAgain(String image, String message) {
    write(IMAGE, image, "skipped", "built_again", message);
  }

  /** Rows with a reason are also grouped for the summary. */
  private void write(String kind, String id, String result, String reason, String message) {
    ImportRecord row =
        ImportRecord.newBuilder()
            .setKind(kind)
            .setId(id)
            .setResult(result)
            .setReason(reason)
            .setMessage(message)
            .build();
    if (!reason.isEmpty()) {
      ImportGroup.Builder group =
          groups.computeIfAbsent(
              kind + " " + result + " " + reason,
              key -> ImportGroup.newBuilder().setKind(kind).setResult(result).setReason(reason));
      group.setCount(group.getCount() + 1);
      if (group.getExamplesCount() < EXAMPLES || kind.equals(IMAGE)) {
        group.addExamples(row);
      }
    }
    writing(writer -> writer.write(LINE.print(row) + "\n"));
  }

  private interface Writing {
    void to(Writer writer) throws IOException;
  }

  private void writing(Writing step) {
    if (lines != null) {
      try {
        step.to(lines);
      } catch (IOException e) {
        throw new FailedException(file + ": " + e.getMessage(), true, e);
      }
    }
  }

  /** Number of rows that could not be imported, including labels. */
  long skipped() {
    return counts.values().stream().mapToLong(ImportCounts.Builder::getSkipped).sum();
  }

  ImportSummary summary(Path database, boolean dryRun) {
    writing(Writer::flush);
    ImportSummary.Builder summary =
        ImportSummary.newBuilder()
            .setFile(database.toString())
            .setDryRun(dryRun)
            .setAssets(counts("asset"))
            .setLeases(counts("lease"))
            .setLabels(labels)
            .setSeconds((System.nanoTime() - startNanos) / 1e9);
    groups.values().forEach(summary::addGroups);
    return summary.build();
  }

  private ImportCounts counts(String kind) {
    ImportCounts.Builder count = counts.get(kind);
    return count == null ? ImportCounts.getDefaultInstance() : count.build();
  }

  @Override
  public void close() {
    writing(Writer::close);
  }
}
