package dev.assetmanagerd.server;

import static dev.assetmanagerd.server.ApiProbes.prototype;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.Descriptors.Descriptor;
import com.google.protobuf.Descriptors.FieldDescriptor;
import com.google.protobuf.Message;
import dev.assetmanagerd.access.MethodAccessRule;
import dev.assetmanagerd.access.Role;
import dev.assetmanagerd.process.RecentLogBuffer;
import io.grpc.CallOptions;
import io.grpc.ManagedChannel;
import io.grpc.MethodDescriptor;
import io.grpc.StatusRuntimeException;
import io.grpc.netty.NettyChannelBuilder;
import io.grpc.protobuf.StatusProto;
import io.grpc.stub.ClientCalls;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.net.http.HttpResponse;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Isolated;
import org.slf4j.LoggerFactory;
import picocli.CommandLine;
import picocli.CommandLine.Model.OptionSpec;

/** Puts a secret wherever a caller can, and searches errors and logs for it. */
@Tag("slow")
@Isolated
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class MistypedSecretsTest {
  private static final String SECRET = "hunter2";

  /** Their values are secret, whatever they look like. */
  private static final Set<String> SECRET_FIELDS =
      Set.of("env", "command", "entrypoint", "password");

  @RegisterExtension final Servers servers = new Servers();
  private RecentLogBuffer log;
  private TestNode node;
  private TestAgent agent;

  /** Its password is longer than what an error shows of a value. */
  private String url;

  @BeforeAll
  void start(@TempDir Path directory) throws Exception {
    node = servers.node(directory.resolve("node")).start();
    agent = servers.agent(directory, "host", node).start();
    log = LogCapture.start(servers);
    url = "https://anna:%s@%s/disk?sig=%s".formatted(SECRET.repeat(20), node.address(), SECRET);
  }

  @AfterEach
  void searchTheLog() {
    LoggerFactory.getLogger(getClass()).error("planted {}", url, new IllegalStateException(url));
    assertThat(log.text().lines().filter(line -> line.contains("planted") || line.contains(SECRET)))
        .isNotEmpty()
        .noneMatch(line -> line.contains(SECRET));
  }

  @Test
  void noFieldOfAnyRequestGivesAPasswordOrASignatureBack() throws Exception {
    List<String> errors = new ArrayList<>();
    for (TestServer<?> server : List.of(node, agent)) {
      ManagedChannel channel =
          NettyChannelBuilder.forAddress("127.0.0.1", server.port).usePlaintext().build();
      servers.add(channel::shutdownNow);
      for (var method : ApiProbes.methods()) {
        // Nodes call each other only with values that they have checked, and an agent passes on
        // most calls.
        if (MethodAccessRule.of(method).roles().equals(Set.of(Role.NODE))
            || (server == agent
                && !method.getFullMethodName().matches(".*(Prepare|Vm|Snapshot).*"))) {
          continue;
        }
        for (Message request : ApiProbes.withText(prototype(method), url, 2)) {
          String error = error(channel, method, request);
          assertThat(error)
              .as("%s of %s", method.getFullMethodName(), request)
              .doesNotContain(SECRET);
          errors.add(error);
        }
      }
    }
    assertThat(errors).filteredOn(error -> error.contains("anna:***")).hasSizeGreaterThan(50);
    assertThat(node.get(node.port, "/assets/" + url.replace("?", "%3F")).body())
        .doesNotContain(SECRET);
  }

  /** The message with all details; empty if the call succeeds. */
  private static String error(
      ManagedChannel channel, MethodDescriptor<Message, Message> method, Message request) {
    long millis = method.getFullMethodName().matches(".*(Watch|Report).*") ? 300 : 20_000;
    try {
      ClientCalls.blockingServerStreamingCall(
              channel,
              method,
              CallOptions.DEFAULT.withDeadlineAfter(millis, TimeUnit.MILLISECONDS),
              request)
          .forEachRemaining(answer -> {});
      return "";
    } catch (StatusRuntimeException e) {
      return e.getMessage()
          + StatusProto.fromThrowable(e).toByteString().toString(StandardCharsets.ISO_8859_1);
    }
  }

  @Test
  void jsonOfTheWrongShapeIsNotRepeated() throws Exception {
    int refused = 0;
    for (var method : ApiProbes.methods()) {
      if (method.getType() == MethodDescriptor.MethodType.UNARY) {
        for (String json : misshapen(prototype(method).getDescriptorForType(), 3)) {
          HttpResponse<String> answer = agent.call(method.getFullMethodName(), json);
          assertThat(answer.body() + answer.headers())
              .as("%s of %s", method.getFullMethodName(), json)
              .doesNotContain(SECRET);
          refused += answer.body().contains(" must be ") ? 1 : 0;
        }
      }
    }
    assertThat(refused).isGreaterThan(20);
  }

  /** Values of every shape, for each secret field and for each message that leads to one. */
  private static List<String> misshapen(Descriptor type, int depth) {
    List<String> shapes =
        List.of(
                "\"A=%s\"",
                "[\"A=%s\", 1]", "{\"A\": [\"%s\", 1]}", "[{\"A\": \"%s\"}]", "{\"A=%s\": \"\"}")
            .stream()
            .map(shape -> shape.formatted(SECRET))
            .toList();
    List<String> all = new ArrayList<>();
    for (FieldDescriptor field : type.getFields()) {
      List<String> values =
          SECRET_FIELDS.contains(field.getName())
                  && (field.isMapField() || field.getType() == FieldDescriptor.Type.STRING)
              ? shapes
              : field.getType() == FieldDescriptor.Type.MESSAGE && depth > 0
                  ? misshapen(field.getMessageType(), depth - 1)
                  : List.of();
      values.forEach(value -> all.add("{\"%s\": %s}".formatted(field.getJsonName(), value)));
    }
    if (!all.isEmpty()) {
      all.addAll(shapes);
    }
    return all;
  }

  @Test
  void noCommandRepeatsASecretInAMistypedLine() {
    StringWriter text = new StringWriter();
    CommandLine program =
        Main.commandLine().setOut(new PrintWriter(text)).setErr(new PrintWriter(text));
    program.setExecutionStrategy(parsed -> 0);
    mistype(program, List.of(), text);
  }

  private void mistype(CommandLine command, List<String> path, StringWriter text) {
    List<String> mistakes =
        new ArrayList<>(
            List.of(
                "-e A=" + SECRET,
                "--env=A=" + SECRET,
                "--password " + SECRET,
                "--command sh " + SECRET,
                url));
    for (OptionSpec option : command.getCommandSpec().options()) {
      if (option.arity().max() > 0
          && !List.of(String.class, Path.class).contains(option.auxiliaryTypes()[0])) {
        mistakes.add(option.longestName() + " " + url);
      }
    }
    for (String mistake : command.getSubcommands().isEmpty() ? mistakes : List.<String>of()) {
      List<String> words = new ArrayList<>(path);
      words.addAll(List.of(mistake.split(" ", -1)));
      text.getBuffer().setLength(0);
      var _ = command.getCommandSpec().root().commandLine().execute(words.toArray(String[]::new));
      assertThat(text.toString()).as("%s", words).doesNotContain(SECRET);
    }
    command
        .getSubcommands()
        .forEach((name, below) -> {
          List<String> longer = new ArrayList<>(path);
          longer.add(name);
          mistype(below, longer, text);
        });
  }
}
