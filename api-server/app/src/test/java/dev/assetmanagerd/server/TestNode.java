package dev.assetmanagerd.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.google.common.collect.ObjectArrays;
import com.google.errorprone.annotations.CanIgnoreReturnValue;
import dev.assetmanagerd.config.NodeConfig;
import dev.assetmanagerd.s3server.FreePorts;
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
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;

/** The addresses and directories of a node in a test. Can also call the node. */
public final class TestNode {
  private static final String PREFIX = "UNKEY_ASSETMANAGERD_";

  /** Never closed, so that no other test gets the ports of a node while the node is down. */
  private static final FreePorts PORTS = new FreePorts();

  private final HttpClient http = HttpClient.newHttpClient();
  private final Path directory;
  private final Path store;
  final int port;
  final int raftPort;
  final int metricsPort;

  public TestNode(Path directory) {
    this(directory, directory.resolve("blobs"));
  }

  /** Members of one cluster need the same store. */
  TestNode(Path directory, Path store) {
    this.store = store;
    this.directory = directory;
    port = PORTS.next();
    raftPort = PORTS.next();
    metricsPort = PORTS.next();
  }

  /** The environment of a node that is the only one of its cluster. */
  public Map<String, String> environment() {
    Map<String, String> environment = new HashMap<>();
    environment.put(PREFIX + "TLS_MODE", "disabled");
    environment.put(PREFIX + "ADDRESS", "127.0.0.1");
    environment.put(PREFIX + "PORT", Integer.toString(port));
    environment.put(
        PREFIX + "CLUSTER_PEERS", "n1=127.0.0.1:%d/127.0.0.1:%d".formatted(raftPort, port));
    environment.put(PREFIX + "DATA_DIR", directory.resolve("data").toString());
    environment.put(PREFIX + "LOCAL_STORAGE_PATH", store.toString());
    environment.put(PREFIX + "CACHE_DIR", directory.resolve("cache").toString());
    environment.put(PREFIX + "PREPARE_ROOTS", directory.resolve("jails").toString());
    environment.put(PREFIX + "OTEL_ENABLED", "false");
    // Tests copy the store, and count its files and requests.
    environment.put(PREFIX + "BACKUP_IN_STORE", "false");
    // Scrubbing begins at a random time, and could find a test's damage before the test does.
    environment.put(PREFIX + "SCRUB_RATE", "0");
    environment.put(PREFIX + "OTEL_PROMETHEUS_PORT", Integer.toString(metricsPort));
    return environment;
  }

  public NodeConfig config() throws Exception {
    return NodeConfig.read(environment());
  }

  /** A new leader writes the store's marker, and then its log position, in the background. */
  void awaitMarkedStore() {
    await()
        .atMost(Duration.ofSeconds(60))
        .untilAsserted(() -> assertThat(blobs().resolve(".notes/position")).isNotEmptyDirectory());
  }

  Path blobs() {
    return store;
  }

  HttpResponse<String> get(int onPort, String path) throws Exception {
    return http.send(
        HttpRequest.newBuilder(URI.create("http://127.0.0.1:" + onPort + path))
            .version(HttpClient.Version.HTTP_1_1) // as Prometheus and probes do
            .timeout(Duration.ofSeconds(20))
            .build(),
        BodyHandlers.ofString());
  }

  /** Whether the node accepts a new connection. */
  boolean accepts(int onPort) {
    try (Socket socket = new Socket(InetAddress.getLoopbackAddress(), onPort)) {
      return socket.isConnected();
    } catch (IOException e) {
      return false;
    }
  }

  /** Calls a method with Connect and JSON. */
  HttpResponse<String> call(String method, String json) throws Exception {
    return callAsync(method, json).get();
  }

  /** Does the same with additional headers. */
  HttpResponse<String> call(String method, String json, Map<String, String> headers)
      throws Exception {
    return callAsync(method, json, headers).get();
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

  void deleteBlobs(long size) throws IOException {
    for (Path blob : filesOfSize(blobs(), size)) {
      Files.delete(blob);
    }
  }

  static List<Path> filesOfSize(Path directory, long size) throws IOException {
    List<Path> files =
        LiveStore.entries(directory).stream()
            .filter(file -> file.toFile().length() == size)
            .toList();
    assertThat(files).isNotEmpty();
    return files;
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
