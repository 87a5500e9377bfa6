package dev.assetmanagerd.cli.cluster;

import com.google.common.base.Strings;
import com.google.protobuf.Struct;
import com.google.protobuf.Value;
import dev.assetmanagerd.cli.base.ConnectionContexts;
import dev.assetmanagerd.cli.base.ExitCodes;
import dev.assetmanagerd.cli.base.JsonStructs;
import dev.assetmanagerd.cli.base.PrintingCommand;
import dev.assetmanagerd.cli.base.TextTable;
import dev.assetmanagerd.cli.base.UserEnvironment;
import dev.assetmanagerd.text.FileText;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code context}: remembers how to connect to clusters. It calls no node. */
@Command(
    name = "context",
    mixinStandardHelpOptions = true,
    description = "Remembers how to connect to each of your clusters.",
    subcommands = {
      ContextCommands.SetCommand.class,
      ContextCommands.UseCommand.class,
      ContextCommands.ListCommand.class,
      ContextCommands.DeleteCommand.class
    })
public final class ContextCommands {
  abstract static class FileCommand extends PrintingCommand {
    @Mixin private ConnectionContexts.Location location = new ConnectionContexts.Location();

    abstract int run(ConnectionContexts.Location file) throws IOException;

    @Override
    public final Integer call() {
      try {
        return run(location);
      } catch (IllegalArgumentException e) {
        throw usage(String.valueOf(e.getMessage()));
      } catch (IOException e) {
        err().println("error: " + FileText.describe(e));
        return ExitCodes.INTERNAL;
      }
    }

    static Struct json(ConnectionContexts contexts) {
      Struct.Builder all = Struct.newBuilder();
      for (String name : contexts.names()) {
        all.putFields(name, JsonStructs.of(contexts.get(name)));
      }
      return Struct.newBuilder()
          .putFields(
              "currentContext", Value.newBuilder().setStringValue(contexts.current()).build())
          .putFields("contexts", Value.newBuilder().setStructValue(all).build())
          .build();
    }
  }

  @Command(
      name = "set",
      description = "Adds a context, or changes it. An empty value removes a setting.")
  static final class SetCommand extends FileCommand {
    @Parameters(paramLabel = "CONTEXT", description = "Name of the context.")
    private String name = "";

    @Option(
        names = "--endpoint",
        paramLabel = "HOST:PORT",
        description = "Nodes or agents, separated by commas.")
    private List<String> endpoints = new ArrayList<>();

    @Option(
        names = "--tls-ca",
        paramLabel = "FILE",
        description = "Authorities that sign the nodes' certificates.")
    private @Nullable String authorities;

    @Option(names = "--tls-cert", paramLabel = "FILE", description = "Client certificate.")
    private @Nullable String certificate;

    @Option(
        names = "--tls-key",
        paramLabel = "FILE",
        description = "Private key of the certificate.")
    private @Nullable String key;

    @Option(
        names = "--spiffe-socket",
        paramLabel = "FILE",
        description = "Socket of the SPIFFE Workload API.")
    private @Nullable String socket;

    @Option(
        names = "--spiffe-server-ids",
        paramLabel = "IDS",
        description = "The SPIFFE IDs of the nodes and agents, separated by commas.")
    private @Nullable String serverIds;

    @Option(names = "--token-file", paramLabel = "FILE", description = "File with an access token.")
    private @Nullable String token;

    @Override
    int run(ConnectionContexts.Location file) throws IOException {
      ConnectionContexts contexts = file.update(this::change);
      return print(
          json(contexts),
          "saved in "
              + contexts.file()
              + (contexts.current().equals(name)
                  ? ""
                  : "; use it with --context " + name + ", or with \"context use " + name + "\""));
    }

    private void change(ConnectionContexts contexts) {
      Map<String, String> settings =
          new LinkedHashMap<>(contexts.names().contains(name) ? contexts.get(name) : Map.of());
      if (!endpoints.isEmpty()) {
        settings.put(ConnectionContexts.ENDPOINT, String.join(",", endpoints));
      }
      if (serverIds != null) {
        settings.put(ConnectionContexts.SERVER_IDS, serverIds);
        settings.remove(ConnectionContexts.SERVER_IDS, "");
      }
      setFile(settings, "tls-ca", authorities);
      setFile(settings, "tls-cert", certificate);
      setFile(settings, "tls-key", key);
      setFile(settings, "spiffe-socket", socket);
      setFile(settings, "token-file", token);
      contexts.put(name, settings);
    }

    private static void setFile(Map<String, String> settings, String key, @Nullable String file) {
      if (file != null && file.isEmpty()) {
        settings.remove(key);
      } else if (file != null) {
        settings.put(key, file.startsWith("~/") ? file : Path.of(file).toAbsolutePath().toString());
      }
    }
  }

  @Command(
      name = "use",
      description = "Sets the default context, for commands without --context or --endpoint.")
  static final class UseCommand extends FileCommand {
    @Parameters(arity = "0..1", paramLabel = "CONTEXT", description = "Name of the context.")
    private String name = "";

    @Option(names = "--none", description = "Clears the default context.")
    private boolean none;

    @Override
    int run(ConnectionContexts.Location file) throws IOException {
      require(none == name.isEmpty(), "give either CONTEXT or --none");
      ConnectionContexts contexts = file.update(all -> all.use(name));
      for (String variable : List.of("ASSETMANAGERD_CONTEXT", "ASSETMANAGERD_ENDPOINTS")) {
        if (!UserEnvironment.get(variable).isEmpty()) {
          err().println("warning: " + variable + " is set, and overrides the current context");
        }
      }
      return print(json(contexts), none ? "no context is current" : "commands go to " + name);
    }
  }

  @Command(name = "list", description = "Lists the contexts.")
  static final class ListCommand extends FileCommand {
    @Override
    int run(ConnectionContexts.Location file) {
      ConnectionContexts contexts = file.read();
      TextTable table = new TextTable("NAME", "CURRENT", "ENDPOINTS", "FILES").wideOnly("FILES");
      for (String name : contexts.names()) {
        Map<String, String> files = new HashMap<>(contexts.get(name));
        String endpoints = Strings.nullToEmpty(files.remove(ConnectionContexts.ENDPOINT));
        table.add(
            name, name.equals(contexts.current()) ? "yes" : "", endpoints, TextTable.labels(files));
      }
      return print(json(contexts), table);
    }
  }

  @Command(name = "delete", description = "Removes a context from the file.")
  static final class DeleteCommand extends FileCommand {
    @Parameters(paramLabel = "CONTEXT", description = "Name of the context.")
    private String name = "";

    @Override
    int run(ConnectionContexts.Location file) throws IOException {
      return print(json(file.update(all -> all.remove(name))), "deleted: " + name);
    }
  }
}
