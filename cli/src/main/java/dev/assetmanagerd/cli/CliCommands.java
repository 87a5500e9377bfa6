package dev.assetmanagerd.cli;

import static java.util.Objects.requireNonNull;

import com.google.common.collect.ImmutableMap;
import dev.assetmanagerd.cli.asset.AgentCommands;
import dev.assetmanagerd.cli.asset.AssetCommands;
import dev.assetmanagerd.cli.asset.BuildCommands;
import dev.assetmanagerd.cli.asset.ChannelCommands;
import dev.assetmanagerd.cli.asset.GarbageCommand;
import dev.assetmanagerd.cli.asset.ImageCommands;
import dev.assetmanagerd.cli.asset.OpenUploadCommands;
import dev.assetmanagerd.cli.asset.QuotaCommands;
import dev.assetmanagerd.cli.asset.RetentionCommands;
import dev.assetmanagerd.cli.backup.BackupCommands;
import dev.assetmanagerd.cli.backup.BackupFileReader;
import dev.assetmanagerd.cli.base.AssetNameResolver;
import dev.assetmanagerd.cli.base.EnteredCommandLine;
import dev.assetmanagerd.cli.base.ExitCodes;
import dev.assetmanagerd.cli.base.OptionConverters;
import dev.assetmanagerd.cli.base.SafeWriter;
import dev.assetmanagerd.cli.base.TextTable;
import dev.assetmanagerd.cli.cluster.AuditCommands;
import dev.assetmanagerd.cli.cluster.CertificateCommands;
import dev.assetmanagerd.cli.cluster.ClusterCommands;
import dev.assetmanagerd.cli.cluster.ContextCommands;
import dev.assetmanagerd.cli.help.CommandHelp;
import dev.assetmanagerd.cli.help.CommandSuggestions;
import dev.assetmanagerd.cli.importer.ImportCommand;
import dev.assetmanagerd.cli.lease.LeaseCommands;
import dev.assetmanagerd.cli.lease.SessionCommands;
import dev.assetmanagerd.cli.set.SetCommands;
import dev.assetmanagerd.cli.store.StoreCommands;
import dev.assetmanagerd.cli.vm.VmCommands;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.stream.Stream;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.UnmatchedArgumentException;

/** Adds the client commands to the program's command line. */
public final class CliCommands {
  private static final ImmutableMap<String, Class<?>> NOUNS =
      ImmutableMap.<String, Class<?>>builder()
          .put("asset", AssetCommands.class)
          .put("vm", VmCommands.class)
          .put("set", SetCommands.class)
          .put("image", ImageCommands.class)
          .put("channel", ChannelCommands.class)
          .put("host", AgentCommands.class)
          .put("lease", LeaseCommands.class)
          .put("session", SessionCommands.class)
          .put("upload", OpenUploadCommands.class)
          .put("build", BuildCommands.class)
          .put("gc", GarbageCommand.class)
          .put("retention", RetentionCommands.class)
          .put("quota", QuotaCommands.class)
          .put("cluster", ClusterCommands.class)
          .put("store", StoreCommands.class)
          .put("certificate", CertificateCommands.class)
          .put("audit", AuditCommands.class)
          .put("context", ContextCommands.class)
          .put("import", ImportCommand.class)
          .buildOrThrow();

  private CliCommands() {}

  /**
   * Adds all commands but {@code backup}. They print errors to the error stream of the command line
   * and return {@link ExitCodes}.
   */
  public static void addTo(CommandLine root) {
    NOUNS.forEach((name, type) -> root.addSubcommand(type));
  }

  /**
   * Adds only the command that the arguments begin with, because reading the options of all takes
   * longer than a call.
   *
   * @return false if it is none of these commands
   */
  public static boolean addNamedTo(CommandLine root, String... arguments) {
    Class<?> noun = arguments.length == 0 ? null : NOUNS.get(arguments[0]);
    if (noun == null) {
      return false;
    }
    for (Class<?> verb : noun.getAnnotation(Command.class).subcommands()) {
      if (arguments.length > 1 && verb.getAnnotation(Command.class).name().equals(arguments[1])) {
        root.addSubcommand(
            new CommandLine(CommandSpec.create().name(arguments[0])).addSubcommand(verb));
        return true;
      }
    }
    root.addSubcommand(noun);
    return true;
  }

  /**
   * Lets the commands that were added take names for ids and choices in any case, parse durations
   * and labels, and report wrong usage in one line.
   */
  public static CommandLine configure(CommandLine root) {
    addPreprocessors(root);
    CommandHelp.configure(root);
    return root.setCaseInsensitiveEnumValuesAllowed(true)
        .registerConverter(Path.class, new OptionConverters.FileNames())
        .registerConverter(Duration.class, new OptionConverters.Durations())
        .registerConverter(OptionConverters.Label.class, new OptionConverters.Labels())
        .setParameterExceptionHandler(CliCommands::wrongUsage);
  }

  private static void addPreprocessors(CommandLine command) {
    if (command.getSubcommands().isEmpty()) {
      AssetNameResolver.addOption(command.getCommandSpec());
    } else if (command.getCommandSpec().options().stream()
        .anyMatch(option -> !option.usageHelp() && !option.versionHelp())) {
      // Other groups reject every option that stands before their subcommands.
      OptionReordering.passToSubcommands(command.getCommandSpec());
    }
    command.getSubcommands().values().forEach(CliCommands::addPreprocessors);
  }

  private static int wrongUsage(ParameterException failure, String[] arguments) {
    CommandLine command = failure.getCommandLine();
    String message = String.valueOf(failure.getMessage()).replaceFirst("^Error: ", "");
    if (failure instanceof UnmatchedArgumentException unknown
        && !unknown.getUnmatched().isEmpty()) {
      String word = unknown.getUnmatched().getFirst();
      List<String> meant = unknown.getSuggestions();
      List<String> rest = Stream.of(arguments).dropWhile(other -> !other.equals(word)).toList();
      if (!word.startsWith("-") && !command.getSubcommands().isEmpty() && !rest.isEmpty()) {
        message = "there is no command \"" + word + '"';
        meant =
            CommandSuggestions.suggestions(command, rest).stream()
                .map(line -> '"' + line + '"')
                .toList();
      }
      message += meant.isEmpty() ? "" : " (did you mean " + String.join(" or ", meant) + "?)";
      if (command.getCommandSpec().qualifiedName().matches(".* vm (create|update)")) {
        // Only the command that was typed has been loaded.
        CommandLine prepare = new CommandLine(VmCommands.class).getSubcommands().get("prepare");
        message = CommandSuggestions.misplacedOption(word, requireNonNull(prepare)).orElse(message);
      }
    }
    SafeWriter.err(command)
        .println(
            "error: %s; see \"%s --help\""
                .formatted(
                    TextTable.shown(EnteredCommandLine.withoutSecrets(message, List.of(arguments))),
                    command.getCommandSpec().qualifiedName()));
    return ExitCodes.USAGE;
  }

  /**
   * Adds {@code backup}.
   *
   * @param files reads backups from files
   * @return the {@code backup} command, to which others may be added
   */
  public static CommandLine addBackupsTo(CommandLine root, BackupFileReader files) {
    CommandLine group = BackupCommands.commandLine(files);
    root.addSubcommand(group);
    return group;
  }
}
