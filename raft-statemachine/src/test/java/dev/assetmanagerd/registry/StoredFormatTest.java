package dev.assetmanagerd.registry;

import static java.nio.charset.StandardCharsets.UTF_8;
import static java.util.stream.Collectors.joining;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.common.collect.Sets;
import com.google.common.io.Resources;
import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.Descriptors.EnumValueDescriptor;
import com.google.protobuf.Descriptors.FieldDescriptor;
import dev.assetmanagerd.agent.v1.AgentState;
import dev.assetmanagerd.agent.v1.AnsweredCall;
import dev.assetmanagerd.agent.v1.Claim;
import dev.assetmanagerd.agent.v1.FollowedOrders;
import dev.assetmanagerd.agent.v1.PausedGuest;
import dev.assetmanagerd.agent.v1.PendingLease;
import dev.assetmanagerd.agent.v1.SaveEntry;
import dev.assetmanagerd.agent.v1.SnapshotRecords;
import dev.assetmanagerd.channel.v1.Channel;
import dev.assetmanagerd.log.v1.AuditedEntries;
import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.log.v1.DeletedRecord;
import dev.assetmanagerd.log.v1.LogEntry;
import dev.assetmanagerd.log.v1.Outcome;
import dev.assetmanagerd.log.v1.PullOrder;
import dev.assetmanagerd.log.v1.VmRecord;
import dev.assetmanagerd.registry.command.RegistryFeatures;
import dev.assetmanagerd.registry.sql.Sql;
import dev.assetmanagerd.registry.table.TableDefinition;
import dev.assetmanagerd.set.v1.Manifest;
import dev.assetmanagerd.vm.v1.ExportedVm;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.HashSet;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/**
 * Pins every field and enum value that can reach the log, the registry, a manifest, an agent's disk
 * or an export. Messages of the API, such as {@code Asset}, are among them, so a change of the API
 * can change the stored format.
 */
class StoredFormatTest {
  private static final String FILE = "stored-format.txt";

  /** {@code LegacyFieldLevels} has the rules up to this level. */
  private static final int LAST_UNDECLARED_LEVEL = 12;

  /** Counts, copies of other columns, keys that only order rows, and the applied position. */
  private static final String NOT_HASHED =
      String.join(
          "|",
          "(label_counts|type_counts|deleted_labels)\\..*",
          "deleted_assets\\.(id|backend|location|checksum|size_bytes|owner)",
          "asset_labels\\.(created_at|type)",
          "asset_texts.number",
          "asset_trigrams\\w*\\..*",
          "sessions.lease_count",
          "progress\\.(id|applied_term|applied_index)",
          "audit_policy.id",
          "channel_moves.revision",
          "asset_signatures.number");

  @Test
  void everyStoredFieldIsListedWithItsLevel() throws IOException {
    assertThat(Sets.difference(stored(), levels().keySet()))
        .as("add these lines to %s, each after the newest level", FILE)
        .isEmpty();
    assertThat(Sets.difference(levels().keySet(), stored()))
        .as("these fields are stored format, and must not change")
        .isEmpty();
    assertThat(levels().values()).allMatch(level -> level >= 3 && level <= FormatLevels.HIGHEST);
  }

  @Test
  void everyCommandNeedsTheLevelThatBroughtIt() throws IOException {
    Map<String, Integer> levels = levels();
    for (FieldDescriptor kind : Command.getDescriptor().getRealOneofs().getFirst().getFields()) {
      Command.Builder command = Command.newBuilder();
      command.setField(kind, command.newBuilderForField(kind).build());

      assertThat(FormatLevels.isKnown(command.build()))
          .as("RegistryFeatures lists a handler that declares " + kind.getName())
          .isTrue();
      assertThat(Math.max(3, FormatLevels.neededBy(command.build())))
          .as(kind.getName())
          .isEqualTo(levels.get(line(kind)));
    }
  }

  /** Without the declaration, a leader could append an entry that halts the older nodes. */
  @Test
  void everyNewFieldOfAnOlderCommandDeclaresItsLevel() throws IOException {
    Map<String, Integer> levels = levels();
    Set<String> visited = new HashSet<>();
    for (FieldDescriptor field : Command.getDescriptor().getFields()) {
      // The handler of a command declares its level.
      int implied = field.getRealContainingOneof() == null ? 0 : levels.get(line(field));
      checkDeclarations(field, Math.max(LAST_UNDECLARED_LEVEL, implied), levels, visited);
    }
  }

  private static void checkDeclarations(
      FieldDescriptor field, int implied, Map<String, Integer> levels, Set<String> visited) {
    if (!visited.add(field.getFullName() + " " + implied)) {
      return;
    }
    int level = checkDeclaration(line(field), DeclaredLevels.since(field), implied, levels);
    if (field.getType() == FieldDescriptor.Type.MESSAGE) {
      for (FieldDescriptor inner : field.getMessageType().getFields()) {
        checkDeclarations(inner, level, levels, visited);
      }
    } else if (field.getType() == FieldDescriptor.Type.ENUM) {
      for (EnumValueDescriptor value : field.getEnumType().getValues()) {
        checkDeclaration(line(value), DeclaredLevels.since(value), level, levels);
      }
    }
  }

  /** Returns the level that a command with this field or value needs at least. */
  private static int checkDeclaration(
      String line, int declared, int implied, Map<String, Integer> levels) {
    int level = levels.getOrDefault(line, FormatLevels.HIGHEST);
    if (level > implied || declared != 0) {
      assertThat(declared)
          .as("the option (since) or (value_since) of %s", line)
          .isEqualTo(level)
          .isGreaterThan(LAST_UNDECLARED_LEVEL);
    }
    return Math.max(level, implied);
  }

  @Test
  void aDeclaredLevelCountsAtAnyDepthIfItsFieldIsSet() {
    Command.Builder command = Command.newBuilder();
    command.getAdvanceBuildBuilder().getFailBuilder().setError("lost");
    assertThat(FormatLevels.neededBy(command.build())).isLessThanOrEqualTo(3);

    command.getAdvanceBuildBuilder().getFailBuilder().setUnanswered(true);
    assertThat(FormatLevels.neededBy(command.build())).isEqualTo(13);

    command.getRegisterAssetBuilder().getArrivalBuilder();
    assertThat(FormatLevels.neededBy(command.build())).as("an empty message").isEqualTo(13);
  }

  private static Map<String, Integer> levels() throws IOException {
    Map<String, Integer> levels = new HashMap<>();
    for (String line : Resources.readLines(Resources.getResource(FILE), UTF_8)) {
      if (!line.startsWith("#")) {
        String[] parts = line.split(" ", 2);
        levels.put(parts[1], Integer.parseInt(parts[0]));
      }
    }
    return levels;
  }

  private static Set<String> stored() {
    Set<String> lines = new LinkedHashSet<>();
    Stream.of(
            LogEntry.getDescriptor(),
            Outcome.getDescriptor(),
            AuditedEntries.getDescriptor(),
            DeletedRecord.getDescriptor(),
            VmRecord.getDescriptor(),
            PullOrder.getDescriptor(),
            Channel.getDescriptor(),
            Manifest.getDescriptor(),
            ExportedVm.getDescriptor(),
            AgentState.getDescriptor(),
            SnapshotRecords.getDescriptor(),
            FollowedOrders.getDescriptor(),
            PendingLease.getDescriptor(),
            SaveEntry.getDescriptor(),
            SaveEntry.EarlierDiff.getDescriptor(),
            Claim.getDescriptor(),
            PausedGuest.getDescriptor(),
            AnsweredCall.getDescriptor())
        .forEach(message -> collect(message, lines));
    return lines;
  }

  private static void collect(Descriptor message, Set<String> lines) {
    for (FieldDescriptor field : message.getFields()) {
      if (!lines.add(line(field))) {
        return;
      }
      if (field.getType() == FieldDescriptor.Type.MESSAGE) {
        collect(field.getMessageType(), lines);
      } else if (field.getType() == FieldDescriptor.Type.ENUM) {
        field.getEnumType().getValues().forEach(value -> lines.add(line(value)));
      }
    }
  }

  private static String line(EnumValueDescriptor value) {
    return value.getFullName() + " = " + value.getNumber();
  }

  private static String line(FieldDescriptor field) {
    String type =
        switch (field.getType()) {
          case MESSAGE -> field.getMessageType().getName();
          case ENUM -> field.getEnumType().getName();
          default -> field.getType().name().toLowerCase(Locale.ROOT);
        };
    return "%s = %d %s%s"
        .formatted(
            field.getFullName(), field.getNumber(), field.isRepeated() ? "repeated " : "", type);
  }

  /** Replicas that differ in a column outside the hash would never notice. */
  @Test
  void everyColumnIsInTheStateHashUnlessItIsDerived(@TempDir Path directory) {
    List<String> notHashed = new ArrayList<>();
    try (Sql sql = SqliteConnections.writer(directory.resolve("registry.db"))) {
      Command raise = Commands.raiseFormatLevel(FormatLevels.HIGHEST);
      var _ = new LogEntryApplier(sql).apply(Commands.entry(0, 0, List.of(raise)), 0, 1);
      for (String table :
          sql.list("SELECT name FROM sqlite_schema WHERE type = 'table'", row -> row.text(1))) {
        String queries =
            RegistryFeatures.TABLES.stream()
                .map(TableDefinition::hashQuery)
                .filter(query -> query.matches("(?s).* FROM " + table + "\\b.*"))
                .map(query -> query.substring(0, query.indexOf(" FROM ")))
                .collect(joining(" "));
        for (String column :
            sql.list("SELECT name FROM pragma_table_info(?)", row -> row.text(1), table)) {
          if (!queries.matches("(?s).*\\b" + column + "\\b.*")) {
            notHashed.add(table + "." + column);
          }
        }
      }
      for (TableDefinition table : RegistryFeatures.TABLES) {
        sql.execute("CREATE TEMP VIEW hashed AS " + table.hashQuery());
        assertThat(table.hashColumns())
            .as("one letter for each column that the hash query of %s selects", table.name())
            .hasSize((int) sql.integer("SELECT count(*) FROM pragma_table_info('hashed')"));
        sql.execute("DROP VIEW hashed");
      }
    }
    assertThat(notHashed)
        .filteredOn(column -> !column.matches(NOT_HASHED))
        .as("columns that no Table hashes")
        .isEmpty();
  }
}
