package dev.assetmanagerd.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.google.common.collect.ObjectArrays;
import com.google.errorprone.annotations.CanIgnoreReturnValue;
import dev.assetmanagerd.base.Scheduler;
import dev.assetmanagerd.config.ConfigPrinter;
import dev.assetmanagerd.process.FailPoints;
import dev.assetmanagerd.testsupport.FreePorts;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.net.InetAddress;
import java.net.Socket;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import org.slf4j.LoggerFactory;

/**
 * The options, ports and calls of a node or an agent. They stay the same across its restarts.
 *
 * @param <S> the subclass
 */
public abstract class TestServer<S extends TestServer<S>> implements AutoCloseable {
  /** Never closed, so that no other test gets the ports of a server while it is down. */
  static final FreePorts PORTS = new FreePorts();

  static {
    awaitLogback();
  }

  private final HttpClient http = HttpClient.newHttpClient();
  private final Map<String, String> options = new TreeMap<>();
  final Path directory;
  final String id;
  final int port = PORTS.next();

  /** An agent serves other agents here. */
  final int raftPort = PORTS.next();

  public final int metricsPort = PORTS.next();

  /** Takes effect at the next start. */
  public FailPoints failPoints = FailPoints.off();

  /** Outlives restarts, so that skipped time stays skipped. */
  public final Scheduler scheduler = new Scheduler();

  /** Variables that are no options, such as https_proxy. */
  public final Map<String, String> otherVariables = new HashMap<>();

  TestServer(Path directory, String id) {
    this.directory = directory;
    this.id = id;
  }

  /** While another thread sets Logback up, SLF4J hands out a substitute that no server can use. */
  @SuppressWarnings("LockOnNonEnclosingClassLiteral") // that thread holds this lock
  private static void awaitLogback() {
    synchronized (LoggerFactory.class) {
      var _ = LoggerFactory.getILoggerFactory();
    }
  }

  abstract void setDefaults();

  /** Does nothing unless the server runs. It can be started again. */
  public abstract void stop();

  @Override
  public void close() {
    stop();
  }

  /**
   * Runs a job and waits for it. First waits until it exists, as those of a leader do not at once.
   */
  public void runNow(String job) {
    await("the job " + job).pollDelay(Duration.ZERO).until(() -> scheduler.has(job));
    scheduler.runNow(job);
  }

  /** Forgets the options that the test has set. */
  @CanIgnoreReturnValue
  S resetOptions() {
    options.clear();
    setDefaults();
    return with("TLS_MODE=disabled", "OTEL_ENABLED=false")
        .set("OTEL_PROMETHEUS_PORT", metricsPort)
        .set("PREPARE_ROOTS", directory.resolve("jails"));
  }

  /** Sets an option, named without its prefix, for the next start. */
  @CanIgnoreReturnValue
  public S set(String option, Object value) {
    return set(Map.of(option, value));
  }

  @CanIgnoreReturnValue
  @SuppressWarnings("unchecked") // S is the class of this object
  S set(Map<String, ?> values) {
    values.forEach((option, value) -> options.put(option, value.toString()));
    return (S) this;
  }

  /** Sets options that are given as NAME=VALUE. */
  @CanIgnoreReturnValue
  public S with(String... settings) {
    Map<String, String> values = new HashMap<>();
    for (String setting : settings) {
      String[] parts = setting.split("=", 2);
      values.put(parts[0], parts[1]);
    }
    return set(values);
  }

  /** Gives an option the default of the product. */
  public void unset(String option) {
    options.remove(option);
  }

  /** Uses the files that a {@code TestAuthority} has written. */
  @CanIgnoreReturnValue
  S useTls(Path files) {
    return set("TLS_MODE", "file")
        .set("TLS_CERT_FILE", files.resolve("cert.pem"))
        .set("TLS_KEY_FILE", files.resolve("key.pem"))
        .set("TLS_CA_FILE", files.resolve("ca.pem"));
  }

  /** A copy of the options and other variables, as environment variables. */
  public Map<String, String> environment() {
    Map<String, String> environment = new HashMap<>(otherVariables);
    options.forEach((option, value) -> environment.put(ConfigPrinter.variable(option), value));
    return environment;
  }

  public String address() {
    return "127.0.0.1:" + port;
  }

  /** The value of a series, which must exist. */
  double metric(String series) throws Exception {
    return get(metricsPort, "/metrics")
        .body()
        .lines()
        .filter(line -> line.startsWith(series + " "))
        .mapToDouble(line -> Double.parseDouble(line.substring(series.length())))
        .findAny()
        .orElseThrow();
  }

  HttpResponse<String> get(int onPort, String path) throws Exception {
    return http.send(
        HttpRequest.newBuilder(URI.create("http://127.0.0.1:" + onPort + path))
            .version(HttpClient.Version.HTTP_1_1) // as Prometheus and probes do
            .timeout(Duration.ofSeconds(20))
            .build(),
        BodyHandlers.ofString());
  }

  /** Whether the server accepts a new connection. */
  boolean accepts(int onPort) {
    try (Socket socket = new Socket(InetAddress.getLoopbackAddress(), onPort)) {
      return socket.isConnected();
    } catch (IOException e) {
      return false;
    }
  }

  /** Calls a method with Connect and JSON. */
  HttpResponse<String> call(String method, String json) throws Exception {
    return call(method, json, Map.of());
  }

  /**
   * Does the same with additional headers. A busy machine may not finish a prepare within the
   * default timeout, so a call without a timeout of its own is repeated if the server asks for it.
   */
  HttpResponse<String> call(String method, String json, Map<String, String> headers)
      throws Exception {
    HttpResponse<String> answer = callAsync(method, json, headers).get();
    int repeats =
        headers.keySet().stream().anyMatch("Connect-Timeout-Ms"::equalsIgnoreCase) ? 0 : 10;
    while (repeats-- > 0 && answer.body().contains("the work continues in the background")) {
      answer = callAsync(method, json, headers).get();
    }
    return answer;
  }

  CompletableFuture<HttpResponse<String>> callAsync(String method, String json) {
    return callAsync(method, json, Map.of());
  }

  private CompletableFuture<HttpResponse<String>> callAsync(
      String method, String json, Map<String, String> headers) {
    HttpRequest.Builder request =
        HttpRequest.newBuilder(URI.create("http://127.0.0.1:" + port + "/" + method))
            .version(HttpClient.Version.HTTP_1_1)
            .timeout(Duration.ofMinutes(5)) // longer than the deadline of any call
            .header("content-type", "application/json")
            .POST(HttpRequest.BodyPublishers.ofString(json));
    headers.forEach(request::header);
    return http.sendAsync(request.build(), BodyHandlers.ofString());
  }

  /** Calls a streaming method with Connect and JSON. Returns all messages as they were received. */
  byte[] stream(String method, String json) throws Exception {
    byte[] message = json.getBytes(StandardCharsets.UTF_8);
    ByteBuffer envelope =
        ByteBuffer.allocate(5 + message.length).put((byte) 0).putInt(message.length).put(message);
    HttpRequest request =
        HttpRequest.newBuilder(URI.create("http://127.0.0.1:" + port + "/" + method))
            .timeout(Duration.ofSeconds(60))
            .header("content-type", "application/connect+json")
            .POST(HttpRequest.BodyPublishers.ofByteArray(envelope.array()))
            .build();
    return http.send(request, BodyHandlers.ofByteArray()).body();
  }

  /** Runs a client command that must succeed, and returns its output. */
  @CanIgnoreReturnValue
  String run(String... words) {
    return run(new StringWriter(), words);
  }

  @CanIgnoreReturnValue
  String run(StringWriter err, String... words) {
    String[] arguments = ObjectArrays.concat(words, "--endpoint=127.0.0.1:" + port);
    StringWriter out = new StringWriter();
    int exitCode =
        Main.commandLineFor(arguments)
            .setOut(new PrintWriter(out))
            .setErr(new PrintWriter(err))
            .execute(arguments);
    assertThat(exitCode).as("%s: %s", List.of(words), err).isZero();
    return out.toString();
  }
}
