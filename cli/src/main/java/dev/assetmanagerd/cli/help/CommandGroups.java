package dev.assetmanagerd.cli.help;

import com.google.common.collect.ImmutableListMultimap;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.stream.Stream;
import picocli.CommandLine.Help;
import picocli.CommandLine.Help.Column;
import picocli.CommandLine.Help.TextTable;

/** Lists the program's commands in groups, the everyday ones first. */
final class CommandGroups {
  private static final int NAME_WIDTH = 14;

  private static final ImmutableListMultimap<String, String> GROUPS =
      ImmutableListMultimap.<String, String>builder()
          .putAll(
              "Images and VMs",
              "vm",
              "asset",
              "image",
              "channel",
              "set",
              "host",
              "lease",
              "session",
              "build",
              "upload")
          .putAll(
              "The cluster",
              "cluster",
              "backup",
              "store",
              "gc",
              "retention",
              "quota",
              "audit",
              "token",
              "certificate",
              "import")
          .putAll("This host", "dev", "doctor", "directories", "serve", "agent", "config", "node")
          .build();

  private CommandGroups() {}

  static String list(Help program) {
    Map<String, Help> left = new LinkedHashMap<>(program.subcommands());
    StringBuilder text = new StringBuilder();
    for (String title : GROUPS.keySet()) {
      Map<String, Help> group = new LinkedHashMap<>();
      GROUPS.get(title).stream()
          .filter(left::containsKey)
          .forEach(name -> group.put(name, left.remove(name)));
      text.append(section(program, title, group));
    }
    return text + section(program, "Other", left);
  }

  private static String section(Help program, String title, Map<String, Help> commands) {
    TextTable table =
        TextTable.forColumns(
            program.colorScheme(),
            new Column(NAME_WIDTH, 2, Column.Overflow.SPAN),
            new Column(
                program.commandSpec().usageMessage().width() - NAME_WIDTH,
                0,
                Column.Overflow.WRAP));
    commands.forEach((name, command) ->
        table.addRowValues(
            name,
            Stream.of(command.commandSpec().usageMessage().description()).findFirst().orElse("")));
    return commands.isEmpty() ? "" : "\n" + title + ":\n" + table;
  }
}
