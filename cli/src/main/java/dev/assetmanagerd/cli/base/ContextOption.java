package dev.assetmanagerd.cli.base;

import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Model.OptionSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParseResult;

/** Chooses a context, and gives its settings to the options of a command. */
final class ContextOption {
  @Option(
      names = "--context",
      paramLabel = "CONTEXT",
      defaultValue = "${env:ASSETMANAGERD_CONTEXT:-}",
      description =
          "The cluster, from \"context list\". Default: ASSETMANAGERD_CONTEXT, else the current context,"
              + " unless endpoints are given.")
  private String name = "";

  @Mixin private ConnectionContexts.Location location = new ConnectionContexts.Location();

  /**
   * A context replaces all environment variables, and is not used with other endpoints unless the
   * command names both. So a token never goes to the wrong cluster by accident.
   *
   * @throws IllegalArgumentException if the file is wrong, or lacks the context
   */
  void applyTo(CommandSpec command) {
    ParseResult typed = command.commandLine().getParseResult();
    // An unset variable in a script must not choose the default cluster.
    for (String option : List.of("--context", "--endpoint")) {
      OptionSpec given = typed.matchedOption(option);
      if (given != null && given.originalStringValues().stream().anyMatch(String::isBlank)) {
        throw new IllegalArgumentException(option + ": must not be empty");
      }
    }
    boolean hasVariable = !UserEnvironment.get("ASSETMANAGERD_ENDPOINTS").isBlank();
    if (typed.hasMatchedOption("--endpoint")
        ? !typed.hasMatchedOption("--context")
        : hasVariable && name.isEmpty()) {
      return;
    }
    ConnectionContexts contexts = location.read();
    String chosen = name.isEmpty() ? contexts.current() : name;
    if (chosen.isEmpty()) {
      return;
    }
    Map<String, String> settings = contexts.get(chosen);
    for (String key : ConnectionContexts.KEYS) {
      String value = settings.getOrDefault(key, "");
      if (!typed.hasMatchedOption("--" + key)) {
        command
            .findOption("--" + key)
            .setValue(
                switch (key) {
                  case ConnectionContexts.ENDPOINT -> List.of(value);
                  case ConnectionContexts.SERVER_IDS -> value;
                  default -> value.isEmpty() ? Path.of("") : contexts.resolve(value);
                });
      }
    }
  }
}
