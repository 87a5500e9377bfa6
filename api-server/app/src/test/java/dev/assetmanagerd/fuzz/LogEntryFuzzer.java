package dev.assetmanagerd.fuzz;

import com.code_intelligence.jazzer.api.FuzzedDataProvider;
import com.google.protobuf.Descriptors.FieldDescriptor;
import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.log.v1.LogEntry;
import dev.assetmanagerd.log.v1.Outcome;
import dev.assetmanagerd.registry.FormatLevels;
import dev.assetmanagerd.registry.RegistryDatabase;
import dev.assetmanagerd.registry.RegistryWriter;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;

/**
 * Entries that a leader could stamp, with commands of any content. Whatever throws while an entry
 * is applied stops every node of the cluster, one after the other; so nothing may, and applying the
 * same again must have the same outcomes.
 */
public final class LogEntryFuzzer {
  private static final int ENTRIES_MAX = 8;
  private static final int COMMANDS_MAX = 4;
  private static final long WALL_MILLIS = 1_700_000_000_000L;

  private static final RegistryWriter WRITER = open();

  private LogEntryFuzzer() {}

  private static RegistryWriter open() {
    try {
      Path directory = Files.createTempDirectory(Path.of("").toAbsolutePath(), "registry");
      return RegistryDatabase.open(directory.resolve("registry.db")).writer();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  /** Called by Jazzer at first: loads what is needed, so that no input is blamed for that. */
  public static void fuzzerInitialize() {
    for (FieldDescriptor kind : Command.getDescriptor().getRealOneofs().get(0).getFields()) {
      Command.Builder command = Command.newBuilder();
      command.setField(kind, command.newBuilderForField(kind).build());
      var unused = apply(List.of(entry(List.of(command.build()), 0)));
    }
  }

  /** Called by Jazzer, once for each input. */
  public static void fuzzerTestOneInput(FuzzedDataProvider data) {
    FuzzedMessages messages = new FuzzedMessages(data);
    List<LogEntry> entries = new ArrayList<>();
    long reading = 0;
    while (data.remainingBytes() > 0 && entries.size() < ENTRIES_MAX) {
      reading += data.consumeInt(0, 100_000);
      List<Command> commands = new ArrayList<>();
      for (int i = data.consumeInt(1, COMMANDS_MAX); i > 0; i--) {
        Command command = messages.fill(Command.newBuilder()).build();
        if (FormatLevels.refusal(command, WRITER.formatLevel()).isEmpty()) {
          commands.add(command); // no leader lets the others into its log
        }
      }
      entries.add(entry(commands, reading));
    }
    List<Outcome> first = apply(entries);
    List<Outcome> again = apply(entries);
    if (!first.equals(again)) {
      throw new IllegalStateException("other outcomes:\n" + first + "\nand\n" + again);
    }
  }

  private static LogEntry entry(List<Command> commands, long reading) {
    return LogEntry.newBuilder()
        .setFormatLevel(FormatLevels.neededBy(commands))
        .setTerm(1)
        .setWallTimeMillis(WALL_MILLIS + reading)
        .setClockReadingMillis(reading)
        .addAllCommands(commands)
        .build();
  }

  private static List<Outcome> apply(List<LogEntry> entries) {
    List<Outcome> outcomes = new ArrayList<>();
    WRITER.begin();
    try {
      for (int i = 0; i < entries.size(); i++) {
        outcomes.addAll(WRITER.apply(entries.get(i), i + 1L));
      }
    } finally {
      WRITER.rollback();
    }
    return outcomes;
  }
}
