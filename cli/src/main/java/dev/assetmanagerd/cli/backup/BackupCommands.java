package dev.assetmanagerd.cli.backup;

import dev.assetmanagerd.backup.v1.Backup;
import dev.assetmanagerd.backup.v1.BackupServiceGrpc;
import dev.assetmanagerd.backup.v1.ConfirmBackupRequest;
import dev.assetmanagerd.backup.v1.CreateBackupRequest;
import dev.assetmanagerd.backup.v1.ForgetBackupRequest;
import dev.assetmanagerd.backup.v1.ListBackupsRequest;
import dev.assetmanagerd.backup.v1.VerifyBackupRequest;
import dev.assetmanagerd.backup.v1.VerifyBackupResponse;
import dev.assetmanagerd.cli.base.ExitCodes;
import dev.assetmanagerd.cli.base.OptionConverters;
import dev.assetmanagerd.cli.base.OutputFile;
import dev.assetmanagerd.cli.base.RemoteCommand;
import dev.assetmanagerd.cli.base.SecretFile;
import dev.assetmanagerd.cli.base.TextTable;
import dev.assetmanagerd.client.CallFailedException;
import dev.assetmanagerd.client.NodeClient;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code backup}: makes, lists, verifies and forgets backups. */
@Command(
    name = "backup",
    mixinStandardHelpOptions = true,
    description = "Makes, checks, forgets and restores backups of the registry.")
public final class BackupCommands {
  public static CommandLine commandLine(BackupFileReader files) {
    return new CommandLine(new BackupCommands())
        .addSubcommand(new CreateCommand(files))
        .addSubcommand(new ListCommand())
        .addSubcommand(new VerifyCommand(files))
        .addSubcommand(new ForgetCommand());
  }

  private static TextTable table(List<Backup> backups) {
    TextTable table =
        new TextTable("ID", "STATE", "MADE", "INDEX", "SIZE", "KEPT", "LOCATION")
            .wideOnly("INDEX", "SIZE")
            .truncate("STATE");
    for (Backup backup : backups) {
      String state = OptionConverters.nameOf(backup.getState(), "STATE_");
      table.add(
          backup.getId(),
          backup.getEarlierLife() ? state + ", before the restore" : state,
          TextTable.time(
              backup.getCompletedAt() == 0 ? backup.getBegunAt() : backup.getCompletedAt()),
          backup.getLogIndex(),
          TextTable.size(backup.getSizeBytes()),
          kept(Duration.ofSeconds(backup.getExpiresInSeconds())),
          backup.getLocation().isEmpty() ? "(handed out)" : backup.getLocation());
    }
    return table;
  }

  private static String kept(Duration left) {
    return left.isZero() ? "" : TextTable.span(left);
  }

  @Command(
      name = "create",
      description = {
        "Makes a backup of the registry while the cluster is in use, and reads it back to check it.",
        "The backup is written to the cluster's BACKUP_LOCATION, or to a local file " + "with --to."
      })
  static final class CreateCommand extends RemoteCommand {
    private final BackupFileReader files;

    @Option(
        names = "--to",
        paramLabel = "FILE",
        converter = OptionConverters.FileNamesOrStream.class,
        description =
            "Writes the backup to a new local file, to a FIFO, or with - to standard output.")
    private @Nullable Path target;

    @Option(
        names = "--keep-for",
        converter = OptionConverters.Ages.class,
        paramLabel = "DURATION",
        description = {
          "Keeps the backup at least this long, such as 30d. Default: until BACKUP_KEEP newer ones exist.",
          "With --to: how long the cluster keeps the blobs that the backup refers to. 0s: not at all. Default: 168h."
        })
    private @Nullable Duration keepFor;

    CreateCommand(BackupFileReader files) {
      this.files = files;
    }

    @Override
    public Duration defaultTimeout() {
      return Duration.ofHours(1);
    }

    @Override
    protected int run(NodeClient client) throws IOException {
      Backup made =
          target == null
              ? client
                  .change(
                      BackupServiceGrpc.getCreateBackupMethod(),
                      CreateBackupRequest.newBuilder()
                          .setKeepSeconds(seconds("--keep-for", keepFor))
                          .build())
                  .getBackup()
              : toFile(client, target);
      return target != null && OutputFile.of(target).isStandardOutput()
          ? ExitCodes.OK
          : print(made, table(List.of(made)));
    }

    private Backup toFile(NodeClient client, Path file) throws IOException {
      long keepSeconds =
          seconds("--keep-for", Objects.requireNonNullElse(keepFor, Duration.ofDays(7)));
      try (SecretFile secret = SecretFile.create(file)) {
        BackupDownload download = new BackupDownload(secret);
        String id = client.read(channel -> download.receive(channel, keepSeconds));
        BackupFileReader.Contents found = files.read(secret.partial().toString(), false);
        Backup backup = found.summary().getBackup();
        download.requireSame(backup);
        secret.publish();
        var request =
            ConfirmBackupRequest.newBuilder()
                .setBackupId(id)
                .setLogTerm(found.logTerm())
                .setLogIndex(backup.getLogIndex())
                .setSizeBytes(backup.getSizeBytes())
                .setSha256(backup.getSha256())
                .setStateHash(backup.getStateHash())
                .build();
        try {
          return client.changeOnce(BackupServiceGrpc.getConfirmBackupMethod(), request).getBackup();
        } catch (CallFailedException e) {
          err()
              .println(
                  file
                      + " is a good backup, but the cluster has not confirmed it, and keeps its"
                      + " blobs only for a few hours.");
          throw e;
        }
      }
    }
  }

  @Command(
      name = "list",
      description =
          "Lists the backups that the cluster knows. The state is \"missing\" if the node does not find the whole file.")
  static final class ListCommand extends RemoteCommand {
    @Option(
        names = "--in-store",
        description = "Lists the default backups in the blob store instead.")
    private boolean inStore;

    @Override
    protected int run(NodeClient client) {
      var request = ListBackupsRequest.newBuilder().setInStore(inStore).build();
      var response = client.read(BackupServiceGrpc.getListBackupsMethod(), request);
      if (!inStore) {
        return print(response, table(response.getBackupsList()));
      }
      TextTable table = new TextTable("MADE", "LOCATION");
      response
          .getInStoreList()
          .forEach(one -> table.add(TextTable.time(one.getCompletedAt()), one.getLocation()));
      return print(response, table);
    }
  }

  @Command(
      name = "verify",
      description = {
        "Reads a whole backup, unpacks it and opens its registry, as a restore would.",
        "A file or URL is read by this command. A backup given by id is read by a " + "node."
      })
  static final class VerifyCommand extends RemoteCommand {
    private static final Pattern ID = Pattern.compile("[0-9A-HJKMNP-TV-Z]{26}");

    private final BackupFileReader files;

    @Parameters(
        paramLabel = "FILE|ID",
        description = "A file, an s3:// or file:// URL, or the id of a backup.")
    private String backup = "";

    @Option(
        names = "--blobs",
        description =
            "Also checks that the store has the blobs that the backup refers to. When you"
                + " verify a file, set the node's environment variables so that the command can"
                + " find the store.")
    private boolean blobs;

    VerifyCommand(BackupFileReader files) {
      this.files = files;
    }

    @Override
    public Duration defaultTimeout() {
      return Duration.ofHours(1);
    }

    @Override
    protected int run(NodeClient client) throws IOException {
      VerifyBackupResponse found =
          ID.matcher(backup).matches() ? kept(client) : files.read(backup, blobs).summary();
      List<String> lines = new ArrayList<>();
      lines.add(
          "%s: backup %s, %s, registry at index %d: %d assets, %d leases, %d blobs"
              .formatted(
                  found.getBlobsMissing() > 0 ? "lacks blobs" : "good",
                  found.getBackup().getId(),
                  TextTable.size(found.getBackup().getSizeBytes()),
                  found.getBackup().getLogIndex(),
                  found.getAssets(),
                  found.getLeases(),
                  found.getBlobs()));
      lines.add("state hash " + found.getBackup().getStateHash());
      if (blobs) {
        found.getMissingLocationsList().forEach(location -> lines.add("missing: " + location));
        lines.add(
            "%d blobs looked for, %d missing"
                .formatted(found.getBlobsChecked(), found.getBlobsMissing()));
      }
      print(found, String.join("\n", lines));
      return found.getBlobsMissing() > 0 ? ExitCodes.INTEGRITY : ExitCodes.OK;
    }

    private VerifyBackupResponse kept(NodeClient client) {
      var request =
          VerifyBackupRequest.newBuilder().setBackupId(backup).setCheckBlobs(blobs).build();
      return client.read(BackupServiceGrpc.getVerifyBackupMethod(), request);
    }
  }

  @Command(
      name = "forget",
      description =
          "Forgets a backup that the cluster keeps: deletes its file, and the blobs that only this"
              + " backup refers to.")
  static final class ForgetCommand extends RemoteCommand {
    @Parameters(paramLabel = "ID", description = "Id of the backup.")
    private String id = "";

    @Option(names = "--keep-file", description = "Keeps the file of the backup.")
    private boolean keepFile;

    @Override
    protected int run(NodeClient client) {
      var request = ForgetBackupRequest.newBuilder().setBackupId(id).setKeepFile(keepFile).build();
      var response = client.change(BackupServiceGrpc.getForgetBackupMethod(), request);
      return print(response, "forgotten: " + id);
    }
  }
}
