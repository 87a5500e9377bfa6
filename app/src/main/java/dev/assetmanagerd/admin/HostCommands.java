package dev.assetmanagerd.admin;

import dev.assetmanagerd.cli.CliCommands;
import dev.assetmanagerd.doctor.DoctorCommand;
import picocli.CommandLine;

/** The commands that work on this host. */
public final class HostCommands {
  private HostCommands() {}

  /** Adds the commands that show, examine and repair the node of this host. */
  public static void addTo(CommandLine root) {
    root.addSubcommand("config", new ConfigCommand())
        .addSubcommand("directories", new DirectoriesCommand())
        .addSubcommand("doctor", new DoctorCommand())
        .addSubcommand("node", new NodeCommand())
        .addSubcommand("token", new TokenCommand());
  }

  /** Adds the commands that include the one with this name. Returns false if there is none. */
  public static boolean addNamedTo(CommandLine root, String name) {
    switch (name) {
      case "config", "directories", "doctor", "node", "token" -> addTo(root);
      case "backup" -> addBackupsTo(root);
      default -> {
        return false;
      }
    }
    return true;
  }

  /** Adds the commands for backups. Some of them need no running node. */
  public static void addBackupsTo(CommandLine root) {
    CliCommands.addBackupsTo(root, ConfiguredBackupReader::readFile)
        .addSubcommand("restore", new BackupRestoreCommand());
  }
}
