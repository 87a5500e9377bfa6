package dev.assetmanagerd.fuzz;

import com.code_intelligence.jazzer.api.FuzzedDataProvider;
import com.google.common.collect.Iterables;
import com.google.protobuf.Descriptors.FieldDescriptor;
import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.log.v1.LogEntry;
import dev.assetmanagerd.log.v1.Outcome;
import dev.assetmanagerd.log.v1.RecoveryRecord;
import dev.assetmanagerd.registry.FormatLevels;
import dev.assetmanagerd.registry.RegistryWriter;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;

/**
 * Entries that a leader could stamp, with commands of any content. Whatever throws while an entry
 * is applied stops every node of the cluster, one after the other; so nothing may, and applying the
 * same again must have the same outcomes.
 *
 * <p>Each input picks a registry: an empty one at the first format level, or one with VMs at one of
 * the last two. Few random commands about VMs are valid, so half of the commands are valid ones
 * with some fields replaced.
 */
public final class LogEntryFuzzer {
  private static final int ENTRIES_MAX = 8;
  private static final int COMMANDS_MAX = 4;
  private static final int MUTATIONS_MAX = 3;
  private static final long WALL_MILLIS = 1_700_000_000_000L;

  private static final List<FuzzedRegistry> REGISTRIES =
      Stream.of(FormatLevels.BASE, FormatLevels.HIGHEST - 1, FormatLevels.HIGHEST)
          .map(FuzzedRegistry::new)
          .toList();

  private LogEntryFuzzer() {}

  /** Called by Jazzer at first: loads what is needed, so that no input is blamed for that. */
  public static void fuzzerInitialize() {
    FuzzedRegistry newest = Iterables.getLast(REGISTRIES);
    for (FieldDescriptor kind : Command.getDescriptor().getRealOneofs().getFirst().getFields()) {
      Command.Builder command = Command.newBuilder();
      command.setField(kind, command.newBuilderForField(kind).build());
      var _ = apply(newest.writer, List.of(entry(List.of(command.build()), 0)));
    }
    for (Command valid : newest.validCommands) {
      Outcome outcome = apply(newest.writer, List.of(entry(List.of(valid), 0))).getFirst();
      if (outcome.hasRejection()) {
        throw new IllegalStateException("not valid:\n" + valid + outcome);
      }
    }
  }

  /** Called by Jazzer, once for each input. */
  public static void fuzzerTestOneInput(FuzzedDataProvider data) {
    FuzzedRegistry registry = data.pickValue(REGISTRIES);
    FuzzedMessages messages = new FuzzedMessages(data, registry.texts);
    List<LogEntry> entries = new ArrayList<>();
    long reading = 0;
    while (data.remainingBytes() > 0 && entries.size() < ENTRIES_MAX) {
      reading += data.consumeInt(0, 100_000);
      List<Command> commands = new ArrayList<>();
      for (int i = data.consumeInt(1, COMMANDS_MAX); i > 0; i--) {
        Command command = command(data, messages, registry);
        if (FormatLevels.refusal(command, registry.writer.formatLevel()).isEmpty()) {
          commands.add(command); // no leader lets the others into its log
        }
      }
      entries.add(entry(commands, reading));
    }
    List<Outcome> first = apply(registry.writer, entries);
    List<Outcome> again = apply(registry.writer, entries);
    if (!first.equals(again)) {
      throw new IllegalStateException("other outcomes:\n" + first + "\nand\n" + again);
    }
  }

  private static Command command(
      FuzzedDataProvider data, FuzzedMessages messages, FuzzedRegistry registry) {
    if (registry.validCommands.isEmpty() || data.consumeBoolean()) {
      Command.Builder command = messages.fill(Command.newBuilder());
      // Most values of these fields stop a command before its handler.
      return (data.consumeInt(0, 3) == 0 ? command : command.clearIdempotency().clearOnlyInTerm())
          .build();
    }
    Command.Builder command = data.pickValue(registry.validCommands).toBuilder();
    for (int i = data.consumeInt(0, MUTATIONS_MAX); i > 0; i--) {
      if (command.hasMergeVm()) {
        RecoveryRecord.Builder record = registry.record().toBuilder();
        messages.mutate(record);
        FuzzedRegistry.putRecord(command.getMergeVmBuilder(), record.build());
      } else {
        messages.mutate(
            command.getFieldBuilder(
                Command.getDescriptor().findFieldByNumber(command.getKindCase().getNumber())));
      }
    }
    return command.build();
  }

  static LogEntry entry(List<Command> commands, long reading) {
    return LogEntry.newBuilder()
        .setFormatLevel(FormatLevels.neededBy(commands))
        .setTerm(1)
        .setWallTimeMillis(WALL_MILLIS + reading)
        .setClockReadingMillis(reading)
        .addAllCommands(commands)
        .build();
  }

  private static List<Outcome> apply(RegistryWriter writer, List<LogEntry> entries) {
    List<Outcome> outcomes = new ArrayList<>();
    writer.begin();
    try {
      for (int i = 0; i < entries.size(); i++) {
        outcomes.addAll(writer.apply(entries.get(i), writer.applied().index() + 1 + i));
      }
    } finally {
      writer.rollback();
    }
    return outcomes;
  }
}
