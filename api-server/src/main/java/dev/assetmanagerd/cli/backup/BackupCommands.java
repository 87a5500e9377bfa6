package dev.assetmanagerd.cli.backup;

import dev.assetmanagerd.backup.v1.Backup;
import dev.assetmanagerd.backup.v1.BackupServiceGrpc;
import dev.assetmanagerd.backup.v1.BackupServiceGrpc.BackupServiceBlockingStub;
import dev.assetmanagerd.backup.v1.ConfirmBackupRequest;
import dev.assetmanagerd.backup.v1.CreateBackupRequest;
import dev.assetmanagerd.backup.v1.ForgetBackupRequest;
import dev.assetmanagerd.backup.v1.ForgetBackupResponse;
import dev.assetmanagerd.backup.v1.ListBackupsRequest;
import dev.assetmanagerd.backup.v1.ListBackupsResponse;
import dev.assetmanagerd.backup.v1.VerifyBackupRequest;
import dev.assetmanagerd.backup.v1.VerifyBackupResponse;
import dev.assetmanagerd.cli.base.ExitCodes;
import dev.assetmanagerd.cli.base.RemoteCommand;
import dev.assetmanagerd.cli.base.Table;
import dev.assetmanagerd.cli.base.Values;
import dev.assetmanagerd.client.CallFailedException;
import dev.assetmanagerd.client.NodeClient;
import io.grpc.Channel;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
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
  public static CommandLine commandLine(BackupFiles files) {
    return new CommandLine(new BackupCommands())
        .addSubcommand(new CreateCommand(files))
        .addSubcommand(new ListCommand())
        .addSubcommand(new VerifyCommand(files))
        .addSubcommand(new ForgetCommand());
  }

  private static Table table(List<Backup> backups) {
    Table table =
        new Table("ID", "STATE", "MADE", "INDEX", "SIZE", "KEPT", "LOCATION")
            .wideOnly("INDEX", "SIZE")
            .cut("STATE");
    for (Backup backup : backups) {
      String state = Values.nameOf(backup.getState(), "STATE_");
      table.add(
          backup.getId(),
          backup.getEarlierLife() ? state + ", before the restore" : state,
          Table.time(backup.getCompletedAt() == 0 ? backup.getBegunAt() : backup.getCompletedAt()),
          Long.toString(backup.getLogIndex()),
          Table.size(backup.getSizeBytes()),
          kept(Duration.ofSeconds(backup.getExpiresInSeconds())),
          backup.getLocation().isEmpty() ? "(handed out)" : backup.getLocation());
    }
    return table;
  }

  private static String kept(Duration left) {
    return left.isZero() ? "" : Table.span(left);
  }

  @Command(
      name = "create",
      description = {
        "Makes a backup of the registry while the cluster is in use, and reads it back to check it.",
        "The backup goes to the location that the cluster is configured with, or to a file here."
      })
  static final class CreateCommand extends RemoteCommand {
    private final BackupFiles files;

    @Option(
        names = "--to",
        paramLabel = "FILE",
        description = "Writes the backup to a file here, which must not exist yet.")
    private @Nullable Path target;

    @Option(
        names = "--keep-for",
        paramLabel = "DURATION",
        converter = Values.Durations.class,
        description = {
          "With --to: how long the cluster keeps the blobs that the backup refers to, in whole seconds.",
          "0s: not at all. Default: 168h."
        })
    private Duration keepFor = Duration.ofDays(7);

    CreateCommand(BackupFiles files) {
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
                      channel ->
                          backups(channel).createBackup(CreateBackupRequest.getDefaultInstance()))
                  .getBackup()
              : toFile(client, target.toAbsolutePath());
      return print(made, table(List.of(made)));
    }

    private Backup toFile(NodeClient client, Path file) throws IOException {
      long keepSeconds = seconds("--keep-for", keepFor);
      try (BackupDownload download = BackupDownload.to(file)) {
        String id = client.read(channel -> download.receive(backups(channel), keepSeconds));
        BackupFiles.Contents found = files.read(download.partial().toString(), false);
        Backup backup = found.summary().getBackup();
        download.requireSame(backup);
        download.publish();
        ConfirmBackupRequest request =
            ConfirmBackupRequest.newBuilder()
                .setBackupId(id)
                .setLogTerm(found.logTerm())
                .setLogIndex(backup.getLogIndex())
                .setSizeBytes(backup.getSizeBytes())
                .setSha256(backup.getSha256())
                .setStateHash(backup.getStateHash())
                .build();
        try {
          return client.changeOnce(channel -> backups(channel).confirmBackup(request)).getBackup();
        } catch (CallFailedException e) {
          err()
              .println(
                  file
                      + " is a good backup, but the cluster could not be told. It keeps the blobs"
                      + " that the backup refers to only for a few hours.");
          throw e;
        }
      }
    }
  }

  @Command(name = "list", description = "Lists the backups that the cluster knows.")
  static final class ListCommand extends RemoteCommand {
    @Override
    protected int run(NodeClient client) {
      ListBackupsResponse response =
          client.read(
              channel -> backups(channel).listBackups(ListBackupsRequest.getDefaultInstance()));
      return print(response, table(response.getBackupsList()));
    }
  }

  @Command(
      name = "verify",
      description = {
        "Reads a whole backup, unpacks it and opens its registry, as a restore would.",
        "This program reads files itself. A node reads the backups that the cluster keeps."
      })
  static final class VerifyCommand extends RemoteCommand {
    private static final Pattern ID = Pattern.compile("[0-9A-HJKMNP-TV-Z]{26}");

    private final BackupFiles files;

    @Parameters(
        paramLabel = "FILE|ID",
        description = "A file, an s3:// or file:// URL, or the id of a backup.")
    private String backup = "";

    @Option(
        names = "--blobs",
        description = {
          "Also checks that the store has the blobs that the backup refers to. For a file, this is the"
              + " store that the node's environment variables configure."
        })
    private boolean blobs;

    VerifyCommand(BackupFiles files) {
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
          "good: backup %s, %s, registry at index %d: %d assets, %d leases, %d blobs"
              .formatted(
                  found.getBackup().getId(),
                  Table.size(found.getBackup().getSizeBytes()),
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
      VerifyBackupRequest request =
          VerifyBackupRequest.newBuilder().setBackupId(backup).setCheckBlobs(blobs).build();
      return client.read(channel -> backups(channel).verifyBackup(request));
    }
  }

  @Command(
      name = "forget",
      description = {
        "Forgets a backup that the cluster keeps: deletes its file, and the blobs that only this"
            + " backup refers to."
      })
  static final class ForgetCommand extends RemoteCommand {
    @Parameters(paramLabel = "ID", description = "Id of the backup.")
    private String id = "";

    @Option(names = "--keep-file", description = "Keeps the file of the backup.")
    private boolean keepFile;

    @Override
    protected int run(NodeClient client) {
      ForgetBackupRequest request =
          ForgetBackupRequest.newBuilder().setBackupId(id).setKeepFile(keepFile).build();
      ForgetBackupResponse response =
          client.change(channel -> backups(channel).forgetBackup(request));
      return print(response, "forgotten: " + id);
    }
  }

  private static BackupServiceBlockingStub backups(Channel channel) {
    return BackupServiceGrpc.newBlockingStub(channel);
  }
}
