package dev.assetmanagerd.cli.base;

import static dev.assetmanagerd.client.CallFailedException.NEEDS_TLS;

import com.google.errorprone.annotations.FormatMethod;
import com.google.gson.JsonParser;
import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.Message;
import com.google.protobuf.util.JsonFormat;
import dev.assetmanagerd.client.CallFailedException;
import dev.assetmanagerd.client.Endpoint;
import dev.assetmanagerd.client.NodeClient;
import dev.assetmanagerd.text.FileText;
import dev.assetmanagerd.tls.ChannelSecurity;
import java.io.IOException;
import java.io.PrintWriter;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Spec;

/** A command that calls nodes: which nodes, for how long, and how the result is printed. */
@Command(
    mixinStandardHelpOptions = true,
    sortOptions = false,
    showDefaultValues = false,
    usageHelpAutoWidth = true)
public abstract class RemoteCommand implements Callable<Integer> {

  /** The timeout of commands that run until they are interrupted. */
  protected static final Duration ENDLESS = Duration.ofDays(3650);

  @Spec private CommandSpec spec = CommandSpec.create();

  @Option(
      names = "--endpoint",
      paramLabel = "HOST:PORT",
      defaultValue = "${env:ASSETMANAGERD_ENDPOINTS:-127.0.0.1:8083}",
      description = {
        "API address or URL of a node. May be repeated, or list several, separated by commas. The"
            + " first node that answers is used.",
        "Default: the environment variable ASSETMANAGERD_ENDPOINTS, else 127.0.0.1:8083."
      })
  private List<String> endpoints = new ArrayList<>();

  @Mixin private TlsOptions tls = new TlsOptions();

  @Option(
      names = "--timeout",
      paramLabel = "DURATION",
      description = "How long the whole command may take, such as 30s or 5m.")
  private @Nullable Duration timeout;

  @Option(
      names = {"-o", "--output"},
      paramLabel = "FORMAT",
      defaultValue = "table",
      description = "table (the default), wide, json, yaml, csv or name. Tables may change.")
  private Output output = Output.table;

  /** Does the work, prints the result, and returns the exit code. */
  protected abstract int run(NodeClient client) throws IOException;

  /** How long the command may take without {@code --timeout}. */
  public Duration defaultTimeout() {
    return Duration.ofSeconds(30);
  }

  @Override
  public final Integer call() {
    OfflineNotice offline = new OfflineNotice();
    try (NodeClient client = newClient(offline)) {
      ShortIds.expand(spec, client);
      return run(client);
    } catch (CallFailedException e) {
      err().println(errorLine(e));
      return ExitCodes.of(e);
    } catch (BadFileException e) {
      err().println("error: data_loss: " + e.getMessage());
      return ExitCodes.INTEGRITY;
    } catch (IOException e) {
      err().println("error: " + FileText.describe(e));
      return ExitCodes.INTERNAL;
    } finally {
      out().flush();
      offline.warning().ifPresent(err()::println);
    }
  }

  private NodeClient newClient(OfflineNotice offline) {
    String addresses = String.join(",", endpoints);
    List<Endpoint> nodes;
    try {
      nodes = Endpoint.parseListOrDefault(addresses);
    } catch (IllegalArgumentException e) {
      throw usage("--endpoint: " + e.getMessage());
    }
    try {
      Duration limit = timeout == null ? defaultTimeout() : timeout;
      ChannelSecurity security = tls.read(nodes, Endpoint.wantsTls(addresses));
      return new NodeClient(nodes, limit, channel -> security.secure(channel).intercept(offline));
    } catch (IllegalArgumentException e) {
      throw usage(String.valueOf(e.getMessage()));
    }
  }

  /** Formats a failure as one line for standard error. */
  protected static String errorLine(CallFailedException failure) {
    String advice =
        "; use --tls-ca with --tls-cert and --tls-key or with --token-file, or use --spiffe-socket";
    String message = String.valueOf(failure.getMessage()).replace(NEEDS_TLS, NEEDS_TLS + advice);
    return "error: %s: %s"
        .formatted(failure.code().name().toLowerCase(Locale.ROOT), message.replace('\n', ' '));
  }

  /** To be thrown on wrong usage. */
  protected final ParameterException usage(String message) {
    return new ParameterException(spec.commandLine(), message);
  }

  /** Reports wrong usage unless the rule holds. */
  @FormatMethod
  protected final void require(boolean rule, String format, Object... arguments) {
    if (!rule) {
      throw usage(String.format(Locale.ROOT, format, arguments));
    }
  }

  /** Converts an option for a field of the API that holds whole seconds; 0 if it was not given. */
  protected final long seconds(String option, @Nullable Duration value) {
    long millis = value == null ? 0 : value.toMillis();
    require(millis % 1000 == 0, "%s: %dms is not a whole number of seconds", option, millis);
    return millis / 1000;
  }

  /** Like {@link #seconds}, for fields in which 0 means that the option was not given. */
  protected final long positiveSeconds(String option, @Nullable Duration value) {
    require(!Duration.ZERO.equals(value), "%s: must be at least 1s, or left out", option);
    return seconds(option, value);
  }

  protected final Output output() {
    return output;
  }

  /** Whether the result is printed as JSON or YAML. */
  protected final boolean structured() {
    return output == Output.json || output == Output.yaml;
  }

  /** Whether sentences may stand beside a table. */
  protected final boolean forPeople() {
    return output == Output.table || output == Output.wide;
  }

  protected final void printJson(String json) {
    out().println(output == Output.yaml ? Yaml.of(json) : json);
  }

  /** Prints an item of a stream: a line of JSON, or a document of YAML. */
  protected final void printOneOfMany(String json) {
    out().println(output == Output.yaml ? "---\n" + Yaml.of(json) : JsonParser.parseString(json));
  }

  /**
   * Flushes the output, and returns whether it has failed. The command should then stop as if it
   * were done: {@link StandardOutput} reports the failure.
   */
  protected final boolean outputIsClosed() {
    return out().checkError() || System.out.checkError();
  }

  protected final void print(Table table, boolean withHeader) {
    table.print(out(), output, withHeader);
  }

  /**
   * Prints a response as JSON or YAML, or else as this table. Returns the exit code for success.
   */
  protected final int print(Message response, Table table) {
    if (structured()) {
      printJson(toJson(response));
    } else {
      print(table, true);
    }
    return ExitCodes.OK;
  }

  /** Prints a response as JSON or YAML, or else this text. Returns the exit code for success. */
  protected final int print(Message response, String text) {
    if (structured()) {
      printJson(toJson(response));
    } else {
      out().println(text);
    }
    return ExitCodes.OK;
  }

  /** Prints every field, so that scripts need not know the defaults. */
  public static String toJson(Message message) {
    try {
      return JsonFormat.printer().alwaysPrintFieldsWithNoPresence().print(message);
    } catch (InvalidProtocolBufferException e) {
      throw new IllegalStateException("only messages with an Any can fail to print", e);
    }
  }

  protected final PrintWriter out() {
    return spec.commandLine().getOut();
  }

  protected final PrintWriter err() {
    return spec.commandLine().getErr();
  }
}
