package dev.assetmanagerd.admin;

import static java.util.stream.Collectors.joining;

import com.google.common.collect.Maps;
import com.google.gson.Gson;
import com.google.gson.JsonArray;
import com.google.gson.JsonObject;
import dev.assetmanagerd.cli.base.CheckResults;
import dev.assetmanagerd.cli.base.ExitCodes;
import dev.assetmanagerd.cli.base.Output;
import dev.assetmanagerd.cli.base.SafeWriter;
import dev.assetmanagerd.cli.base.TextTable;
import dev.assetmanagerd.config.AgentOptions;
import dev.assetmanagerd.config.ClusterOptions;
import dev.assetmanagerd.config.ConfigurationException;
import dev.assetmanagerd.config.EnvironmentFile;
import dev.assetmanagerd.config.OptionValues;
import dev.assetmanagerd.config.StorageOptions;
import dev.assetmanagerd.host.prepare.PreparedDirectories;
import dev.assetmanagerd.setup.node.EnvironmentFileOption;
import java.io.IOException;
import java.io.PrintWriter;
import java.nio.file.AccessDeniedException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.BasicFileAttributes;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SortedSet;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import java.util.function.Function;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.Spec;

/** {@code directories}. It is no call to the agent, which may not see other users' processes. */
@Command(
    name = "directories",
    mixinStandardHelpOptions = true,
    usageHelpAutoWidth = true,
    description = {
      "Lists the VM directories that were prepared on this host, the oldest first, and the processes that use them. Run it with sudo.",
      "A directory keeps its assets from garbage collection until you delete it. One that no process"
          + " uses may still belong to a VM that is stopped.",
      "Without variables or --env-file, it reads the settings of the agent and the node in /etc/assetmanagerd."
    })
final class DirectoriesCommand implements Callable<Integer> {
  private static final Path AGENT_SETTINGS = Path.of("/etc/assetmanagerd/agent.env");
  private static final Path NODE_SETTINGS = Path.of("/etc/assetmanagerd/assetmanagerd.env");

  enum Format {
    table,
    json
  }

  /**
   * @param processes empty if it is not known which use the directory
   */
  private record Row(
      Path path,
      Optional<Instant> created,
      Optional<SortedSet<Long>> processes,
      Map<String, String> assets) {}

  @Spec private CommandSpec spec = CommandSpec.create();
  @Mixin private EnvironmentFileOption variables = new EnvironmentFileOption();

  @Option(
      names = "--asset",
      paramLabel = "ID",
      description = "Lists only the directories that keep this asset.")
  private @Nullable String asset;

  @Option(
      names = {"-o", "--output"},
      paramLabel = "table|json",
      description =
          "How to print the result. Default: table. In json, \"processes\" is missing if they are unknown.")
  private Format format = Format.table;

  @Override
  public Integer call() throws IOException {
    PrintWriter err = SafeWriter.err(spec.commandLine());
    List<Row> rows;
    try {
      rows =
          rows(
              List.of(
                  journal(AGENT_SETTINGS, values -> values.get(AgentOptions.AGENT_DIR)),
                  journal(NODE_SETTINGS, ClusterOptions::dataDirectory)));
    } catch (ConfigurationException e) {
      e.problems().forEach(problem -> err.println("assetmanagerd: " + problem));
      return ExitCodes.USAGE;
    } catch (AccessDeniedException e) {
      err.println("error: cannot read " + e.getFile() + "; run: sudo assetmanagerd directories");
      return ExitCodes.USAGE;
    }
    PrintWriter out = SafeWriter.out(spec.commandLine());
    if (format == Format.json) {
      out.println(CheckResults.text(json(rows)));
    } else {
      table(rows).print(out, Output.table, true);
    }
    out.flush();
    if (rows.stream().anyMatch(row -> row.processes().isEmpty())) {
      err.println("warning: some processes or directories cannot be examined; only root sees all");
    }
    return ExitCodes.OK;
  }

  private Path journal(Path installed, Function<OptionValues, Path> directory)
      throws ConfigurationException {
    Map<String, String> settings =
        variables.isEmpty() && !Files.notExists(installed)
            ? EnvironmentFile.read(installed)
            : variables.read();
    // The other options may be incomplete, or for the other kind of service.
    OptionValues values =
        OptionValues.read(
            Maps.filterKeys(
                settings,
                name ->
                    Stream.of(
                            AgentOptions.AGENT_DIR,
                            ClusterOptions.DATA_DIR,
                            StorageOptions.DATABASE_PATH)
                        .anyMatch(option -> option.variables().contains(name))),
            List.of(AgentOptions.ALL, ClusterOptions.ALL, StorageOptions.ALL));
    values.requireValid();
    return directory.apply(values).resolve(PreparedDirectories.FILE_NAME);
  }

  private List<Row> rows(List<Path> journals) throws IOException {
    Map<Path, Map<String, String>> directories = new TreeMap<>();
    for (Path journal : journals) {
      PreparedDirectories.read(journal)
          .forEach((path, assets) ->
              directories.computeIfAbsent(path, _ -> new TreeMap<>()).putAll(assets));
    }
    OpenFiles open = OpenFiles.scan();
    List<Row> rows = new ArrayList<>();
    directories.forEach((path, assets) -> {
      if (asset == null || assets.containsValue(asset)) {
        rows.add(new Row(path, created(path), open.usersOf(path), assets));
      }
    });
    rows.sort(Comparator.comparing(row -> row.created().orElse(Instant.MAX)));
    return rows;
  }

  private static Optional<Instant> created(Path directory) {
    try {
      return Optional.of(
          Files.readAttributes(directory, BasicFileAttributes.class).creationTime().toInstant());
    } catch (IOException e) {
      return Optional.empty();
    }
  }

  private static TextTable table(List<Row> rows) {
    TextTable table = new TextTable("DIRECTORY", "AGE", "IN USE", "ASSETS");
    for (Row row : rows) {
      table.add(
          row.path(),
          row.created().map(time -> TextTable.age(time.getEpochSecond())).orElse("unknown"),
          row.processes().map(DirectoriesCommand::use).orElse("unknown"),
          String.join(", ", row.assets().values()));
    }
    return table;
  }

  private static String use(SortedSet<Long> processes) {
    return processes.isEmpty()
        ? "no"
        : processes.stream().map(String::valueOf).collect(joining(", ", "by process ", ""));
  }

  private static JsonObject json(List<Row> rows) {
    Gson gson = new Gson();
    JsonArray directories = new JsonArray();
    for (Row row : rows) {
      JsonObject one = new JsonObject();
      one.addProperty("path", row.path().toString());
      row.created().ifPresent(time -> one.addProperty("createdAt", time.getEpochSecond()));
      row.processes().ifPresent(all -> one.add("processes", gson.toJsonTree(all)));
      one.add("assetIds", gson.toJsonTree(List.copyOf(row.assets().values())));
      directories.add(one);
    }
    JsonObject json = new JsonObject();
    json.add("directories", directories);
    return json;
  }
}
