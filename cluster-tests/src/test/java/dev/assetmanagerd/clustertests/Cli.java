package dev.assetmanagerd.clustertests;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.common.collect.ObjectArrays;
import com.google.errorprone.annotations.CanIgnoreReturnValue;
import dev.assetmanagerd.cli.CliCommands;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.util.List;
import java.util.stream.Collectors;
import picocli.CommandLine;
import picocli.CommandLine.Model.CommandSpec;

/** Runs client commands within this JVM. */
final class Cli {
  private Cli() {}

  /** Runs a command against the first of these nodes that answers. */
  static CommandResult run(List<Node> nodes, String... arguments) {
    return run(endpoints(nodes), arguments);
  }

  static CommandResult run(String endpoints, String... arguments) {
    CommandLine program = new CommandLine(CommandSpec.create().name("assetmanagerd"));
    if (!CliCommands.addNamedTo(program, arguments)) {
      CliCommands.addTo(program);
    }
    StringWriter printed = new StringWriter();
    CliCommands.configure(program)
        .setOut(new PrintWriter(printed))
        .setErr(new PrintWriter(printed));
    int exitCode = program.execute(ObjectArrays.concat(arguments, "--endpoint=" + endpoints));
    return new CommandResult(exitCode, printed.toString());
  }

  /** Returns the output of a command that must succeed, and whose arguments have no spaces. */
  @CanIgnoreReturnValue
  static String ok(List<Node> nodes, String line) {
    return ok(endpoints(nodes), line);
  }

  @CanIgnoreReturnValue
  static String ok(String endpoints, String line) {
    CommandResult ran = run(endpoints, line.split(" ", -1));
    assertThat(ran.exitCode()).as("%s: %s", line, ran.output()).isZero();
    return ran.output().strip();
  }

  static String endpoints(List<Node> nodes) {
    return nodes.stream().map(Node::apiAddress).collect(Collectors.joining(","));
  }
}
