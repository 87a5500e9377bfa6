package dev.assetmanagerd.dev;

import com.google.common.base.Splitter;
import com.google.gson.JsonParseException;
import com.google.gson.JsonParser;
import dev.assetmanagerd.base.Await;
import dev.assetmanagerd.config.ProcessEnvironment;
import java.io.IOException;
import java.io.RandomAccessFile;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

/** A node or an agent of a development cluster as a process. */
final class DevProcess {
  private static final Duration REQUEST_TIMEOUT = Duration.ofSeconds(2);
  private static final int LOG_TAIL_BYTES = 4000;

  /** The system property in which the launcher passes the JVM flags of nodes. */
  private static final String JVM_FLAGS = "assetmanagerd.node.jvm";

  private final DevServer server;
  private final Process process;

  private DevProcess(DevServer server, Process process) {
    this.server = server;
    this.process = process;
  }

  /**
   * Starts the server with the Java and the class path of this process, and ends it with this
   * process.
   *
   * @param all nodes of the cluster
   */
  static DevProcess start(DevServer server, List<DevNode> all, String mainClass)
      throws IOException {
    Files.createDirectories(server.directory());
    List<String> command = new ArrayList<>();
    command.add(Path.of(System.getProperty("java.home"), "bin", "java").toString());
    Splitter.on(' ')
        .omitEmptyStrings()
        .split(System.getProperty(JVM_FLAGS, ""))
        .forEach(command::add);
    command.addAll(
        List.of("-cp", System.getProperty("java.class.path"), mainClass, server.command()));
    command.addAll(List.of("--exit-with-parent", Long.toString(ProcessHandle.current().pid())));
    ProcessBuilder builder =
        new ProcessBuilder(command)
            .redirectErrorStream(true)
            .redirectOutput(ProcessBuilder.Redirect.appendTo(server.log().toFile()));
    Map<String, String> environment =
        ProcessEnvironment.with(ProcessEnvironment.variables(), server.settings(all));
    builder.environment().clear();
    builder.environment().putAll(environment);
    Process process = builder.start();
    process.getOutputStream().close();
    Path pid = Files.writeString(server.directory().resolve("pid"), process.pid() + "\n");
    pid.toFile().deleteOnExit();
    return new DevProcess(server, process);
  }

  DevServer server() {
    return server;
  }

  Process process() {
    return process;
  }

  /**
   * Returns why the server is not ready; empty if it is. Waits at most two seconds for the answer.
   */
  Optional<String> notReady(HttpClient http) throws InterruptedException {
    if (!process.isAlive()) {
      return Optional.of("has ended with exit code " + process.exitValue());
    }
    try {
      HttpResponse<String> answer = get(http, "/readyz");
      return answer.statusCode() == 200 ? Optional.empty() : Optional.of(answer.body().strip());
    } catch (IOException e) {
      return Optional.of("does not answer yet");
    }
  }

  /** The format level that the node has applied; 0 if it does not answer. */
  int formatLevel(HttpClient http) throws InterruptedException {
    try {
      return JsonParser.parseString(get(http, "/health").body())
          .getAsJsonObject()
          .get("format_level")
          .getAsInt();
    } catch (IOException | JsonParseException | IllegalStateException e) {
      return 0;
    }
  }

  private HttpResponse<String> get(HttpClient http, String path)
      throws IOException, InterruptedException {
    var request = HttpRequest.newBuilder(URI.create(server.apiUrl() + path)).build();
    var answer = http.sendAsync(request, BodyHandlers.ofString());
    try {
      return answer.get(REQUEST_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS);
    } catch (ExecutionException | TimeoutException e) {
      throw Await.asIo(Await.cause(e));
    } finally {
      answer.cancel(true);
    }
  }

  /** The last lines of its log. */
  String logTail() {
    try (RandomAccessFile log = new RandomAccessFile(server.log().toFile(), "r")) {
      log.seek(Math.max(0, log.length() - LOG_TAIL_BYTES));
      byte[] tail = new byte[Math.toIntExact(Math.min(LOG_TAIL_BYTES, log.length()))];
      log.readFully(tail);
      String text = new String(tail, StandardCharsets.UTF_8).stripTrailing();
      return tail.length < LOG_TAIL_BYTES ? text : text.substring(text.indexOf('\n') + 1);
    } catch (IOException e) {
      return "(" + server.log() + ": " + e.getMessage() + ")";
    }
  }
}
