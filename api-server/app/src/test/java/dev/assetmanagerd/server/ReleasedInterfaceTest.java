package dev.assetmanagerd.server;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.Descriptors;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import picocli.CommandLine.Model.CommandSpec;

/**
 * Fails when something that a release has offered disappears or changes its type. At a release,
 * copy target/released-interface.txt over the resource of that name.
 */
class ReleasedInterfaceTest {
  private static final Path ROOT = Path.of("../..");
  private static final String BASELINE = "released-interface.txt";

  private final Set<String> offered = new TreeSet<>();

  @Test
  void allThatWasReleasedIsStillOffered() throws Exception {
    addProtos();
    addCommand("command", Main.commandLine().getCommandSpec());
    // Other tests keep these pages equal to the program.
    addMatches("variable", "docs/configuration.md", "\\w*ASSETMANAGERD_\\w+");
    addMatches("variable", "docs/api/commands.md", "\\w*ASSETMANAGERD_\\w+");
    addMatches(
        "metric",
        "docs/operations/metrics.md",
        "assetmanager_\\w+(?=.*\\| (counter|gauge|histogram|untyped) \\|)");
    Files.write(Path.of("target", BASELINE), offered);

    List<String> released = Files.readAllLines(Path.of("src/test/resources", BASELINE));

    assertThat(released).isNotEmpty().filteredOn(line -> !offered.contains(line)).isEmpty();
  }

  private void addMatches(String kind, String page, String pattern) throws IOException {
    Pattern.compile(pattern)
        .matcher(Files.readString(ROOT.resolve(page)))
        .results()
        .forEach(match -> offered.add(kind + " " + match.group()));
  }

  private void addCommand(String name, CommandSpec command) {
    offered.add(name);
    command.optionsMap().keySet().forEach(flag -> offered.add(name + " " + flag));
    command
        .subcommands()
        .forEach((word, below) -> addCommand(name + " " + word, below.getCommandSpec()));
  }

  /** Covers the API, the log, and the agent's journal. */
  private void addProtos() throws Exception {
    Path generated = ROOT.resolve("proto/target/generated-sources/protobuf");
    try (Stream<Path> files = Files.walk(generated)) {
      for (Path source : files.filter(Files::isRegularFile).toList()) {
        if (Files.readString(source).contains("registerAllExtensions")) {
          String name =
              generated.relativize(source).toString().replace(".java", "").replace('/', '.');
          addFile(
              (Descriptors.FileDescriptor)
                  Class.forName(name).getMethod("getDescriptor").invoke(null));
        }
      }
    }
  }

  private void addFile(Descriptors.FileDescriptor file) {
    file.getMessageTypes().forEach(this::addMessage);
    file.getEnumTypes().forEach(this::addEnum);
    for (var service : file.getServices()) {
      for (var method : service.getMethods()) {
        offered.add(
            "rpc %s(%s%s) %s%s"
                .formatted(
                    method.getFullName(),
                    method.isClientStreaming() ? "stream " : "",
                    method.getInputType().getName(),
                    method.isServerStreaming() ? "stream " : "",
                    method.getOutputType().getName()));
      }
    }
  }

  private void addMessage(Descriptors.Descriptor message) {
    message.getNestedTypes().forEach(this::addMessage);
    message.getEnumTypes().forEach(this::addEnum);
    for (var field : message.getFields()) {
      offered.add(
          "field %s = %d %s%s"
              .formatted(
                  field.getFullName(),
                  field.getNumber(),
                  field.isRepeated() ? "repeated " : "",
                  field.toProto().hasTypeName() ? field.toProto().getTypeName() : field.getType()));
    }
  }

  private void addEnum(Descriptors.EnumDescriptor type) {
    type.getValues()
        .forEach(value -> offered.add("value " + value.getFullName() + " = " + value.getNumber()));
  }
}
