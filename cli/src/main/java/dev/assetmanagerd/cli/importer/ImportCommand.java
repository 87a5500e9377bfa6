package dev.assetmanagerd.cli.importer;

import dev.assetmanagerd.cli.base.ExitCodes;
import dev.assetmanagerd.cli.base.OptionConverters;
import dev.assetmanagerd.cli.base.RemoteCommand;
import dev.assetmanagerd.cli.base.TextTable;
import dev.assetmanagerd.client.NodeClient;
import dev.assetmanagerd.importer.olddaemon.OldDatabase;
import dev.assetmanagerd.importer.olddaemon.OldDatabaseException;
import dev.assetmanagerd.importer.v1.ImportCounts;
import dev.assetmanagerd.importer.v1.ImportGroup;
import dev.assetmanagerd.importer.v1.ImportRecord;
import dev.assetmanagerd.importer.v1.ImportSummary;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Clock;
import java.time.Duration;
import java.util.Locale;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code import}. */
@Command(
    name = "import",
    description = {
      "Imports the database of a single-node daemon: assets, labels, leases. The file is only read."
          + " First stop the old daemon, and copy its files to the store of the cluster.",
      "The old daemon let VMs write to its images, so the nodes read every new file, and skip those that have changed."
          + " To keep such images, also copy *.ext4 and *.metadata.json from builderd's /opt/builderd/rootfs to the"
          + " directory builderd in the store. The report names the images that must be built again.",
      "Existing assets and leases stay as they are, so the command may be repeated to continue, or to"
          + " add new rows. Assets collected as garbage come back, but deleted assets and ended leases do not.",
      "The exit code is 5 if rows were skipped, or if all assets have been deleted."
    })
public final class ImportCommand extends RemoteCommand {
  @Parameters(
      paramLabel = "FILE",
      description = "The SQLite database of the single-node daemon, such as assets.db.")
  private Path file = Path.of("");

  @Option(
      names = "--dry-run",
      description = "Checks all rows, and the blobs in the store, and changes nothing.")
  private boolean dryRun;

  @Option(
      names = "--verify",
      description =
          "Skips new assets whose bytes do not match their checksum. This is always done.")
  @SuppressWarnings("unused") // accepted for scripts that have it
  private boolean verify;

  @Option(
      names = "--skip-missing-blobs",
      description = "Skips assets whose blob is not in the store. This is the default.")
  private boolean skipMissingBlobs;

  @Option(
      names = "--allow-missing-blobs",
      description = {
        "Imports assets with missing blobs as ERROR. A sweep makes them available "
            + "once the blob is in the store.",
        "Their leases are skipped until then."
      })
  private boolean allowMissingBlobs;

  @Option(
      names = "--old-storage-path",
      paramLabel = "DIRECTORY",
      defaultValue = "/opt/vm-assets",
      description =
          "LOCAL_STORAGE_PATH of the daemon that wrote the database. Paths below it "
              + "become paths below the root of the"
              + " cluster's store. Default: ${DEFAULT-VALUE}.")
  private Path oldStoragePath = Path.of("/opt/vm-assets");

  @Option(
      names = "--report",
      converter = OptionConverters.FileNamesOrStream.class,
      paramLabel = "FILE",
      description = "Writes a line of JSON for each row: its result, and the reason.")
  private @Nullable Path report;

  @Option(
      names = "--accept-skipped",
      description = "Makes the exit code 0 even if rows were skipped.")
  private boolean acceptSkipped;

  @Override
  public Duration defaultTimeout() {
    return Duration.ofHours(24);
  }

  @Override
  protected int run(NodeClient client) throws IOException {
    require(
        !(skipMissingBlobs && allowMissingBlobs),
        "--skip-missing-blobs and --allow-missing-blobs exclude each other");
    require(
        oldStoragePath.isAbsolute(),
        "--old-storage-path: %s is not an absolute path",
        oldStoragePath);
    if (report != null
        && Files.exists(report)
        && Files.exists(file)
        && Files.isSameFile(report, file)) {
      throw usage("--report: " + report + " is the database");
    }
    try (OldDatabase database = OldDatabase.open(file);
        ImportReport rows = ImportReport.to(report)) {
      ImportBatches batches =
          new ImportBatches(client, rows, allowMissingBlobs, dryRun, database::plan);
      new ImportRun(database, batches, rows, oldStoragePath)
          .run(Clock.systemUTC().instant().getEpochSecond());
      ImportSummary summary = rows.summary(file, dryRun);
      print(summary);
      boolean noneLeft = allWereDeleted(summary);
      if (noneLeft) {
        err()
            .println(
                "the cluster has none of these assets: it has deleted them since an earlier import. Undelete or upload them, or import into a new cluster");
      }
      return (noneLeft || rows.skipped() > 0) && !acceptSkipped ? ExitCodes.CONFLICT : ExitCodes.OK;
    } catch (OldDatabaseException e) {
      String advice =
          ". This command migrates the database of the single-node daemon. To import a disk or container image, run: "
              + typed().another("asset", "import", file.toString());
      err()
          .println(
              "error: "
                  + e.getMessage()
                  + (e instanceof OldDatabaseException.NotSqlite ? advice : ""));
      return ExitCodes.USAGE;
    } catch (ImportReport.FailedException e) {
      return withoutReport(e);
    }
  }

  private static boolean allWereDeleted(ImportSummary summary) {
    return summary.getAssets().getImported() + summary.getAssets().getUnchanged() == 0
        && summary.getGroupsList().stream()
            .anyMatch(group ->
                group.getKind().equals("asset") && group.getReason().equals("ended_since"));
  }

  private int withoutReport(ImportReport.FailedException e) {
    err().println("error: --report: " + e.getMessage());
    if (!e.wasOpened()) {
      return ExitCodes.USAGE;
    }
    if (!dryRun) {
      err().println("the import stopped there; run it again to continue");
    }
    return ExitCodes.INTERNAL;
  }

  private void print(ImportSummary summary) {
    if (structured()) {
      printJson(toJson(summary));
      return;
    }
    TextTable table =
        new TextTable(
            "", "READ", dryRun ? "WOULD IMPORT" : "IMPORTED", "UNCHANGED", "LEFT OUT", "SKIPPED");
    row(table, "assets", summary.getAssets());
    row(table, "leases", summary.getLeases());
    print(table, true);
    if (!forPeople()) {
      return;
    }
    for (ImportGroup group : summary.getGroupsList()) {
      out()
          .println(
              "%s %s: %s, %d%s:"
                  .formatted(
                      group.getKind(),
                      group.getResult(),
                      group.getReason(),
                      group.getCount(),
                      group.getKind().equals(ImportReport.IMAGE) ? "" : "; the first of them"));
      for (ImportRecord example : group.getExamplesList()) {
        out()
            .println(
                "  "
                    + TextTable.shown(example.getId())
                    + ": "
                    + TextTable.shown(example.getMessage()));
      }
    }
    out()
        .println(
            String.format(
                Locale.ROOT,
                "%d labels; %.1f s%s",
                summary.getLabels(),
                summary.getSeconds(),
                dryRun ? "; nothing was changed" : ""));
  }

  private static void row(TextTable table, String name, ImportCounts counts) {
    table.add(
        name,
        counts.getRead(),
        counts.getImported(),
        counts.getUnchanged(),
        counts.getLeftOut(),
        counts.getSkipped());
  }
}
