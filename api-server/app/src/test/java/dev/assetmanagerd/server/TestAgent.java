package dev.assetmanagerd.server;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import dev.assetmanagerd.agent.catalog.CatalogStateFile;
import dev.assetmanagerd.agent.v1.AgentState;
import dev.assetmanagerd.config.AgentConfig;
import dev.assetmanagerd.process.FailPoints;
import dev.assetmanagerd.server.agent.AgentServer;
import dev.assetmanagerd.storage.cache.BlobCache;
import java.io.IOException;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Clock;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import org.jspecify.annotations.Nullable;

/** An agent in the test's process. It can be stopped and started again on the same directory. */
final class TestAgent implements AutoCloseable {
  private static final String PREFIX = "UNKEY_ASSETMANAGERD_";

  /** Has the agent's ports, and calls them. */
  final TestNode api;

  final Path directory;
  private final Map<String, String> environment = new HashMap<>();
  private @Nullable AgentServer server;
  private int vms;

  /** Takes effect at the next start. */
  FailPoints failPoints = FailPoints.off();

  TestAgent(Path parent, String id, TestNode node) {
    this.directory = parent.resolve(id);
    this.api = new TestNode(directory);
    set("AGENT_NODES", "127.0.0.1:" + node.port);
    set("HOST_ID", id);
    set("AGENT_PORT", Integer.toString(api.port));
    set("AGENT_PEER_ADDRESS", "127.0.0.1:" + api.raftPort);
    set("AGENT_DIR", directory.toString());
    set("PREPARE_ROOTS", directory.resolve("jails").toString());
    set("TLS_MODE", "disabled");
    set("OTEL_ENABLED", "false");
    set("OTEL_PROMETHEUS_PORT", Integer.toString(api.metricsPort));
  }

  @CanIgnoreReturnValue
  TestAgent set(String option, String value) {
    environment.put(PREFIX + option, value);
    return this;
  }

  /** Starts the agent, after stopping it if it runs. */
  @CanIgnoreReturnValue
  TestAgent start() throws Exception {
    close();
    server = AgentServer.start(AgentConfig.read(environment), false, failPoints);
    return this;
  }

  HttpResponse<String> call(String method, String json, String... headers) throws Exception {
    Map<String, String> byName = new HashMap<>();
    for (int i = 0; i < headers.length; i += 2) {
      byName.put(headers[i], headers[i + 1]);
    }
    return api.call("asset.v1.AssetManagerService/" + method, json, byName);
  }

  /** Prepares an id or a channel for a new VM. */
  HttpResponse<String> prepare(String reference, String... headers) throws Exception {
    vms++;
    return call(
        "PrepareAssets",
        "{\"assetIds\": [\"%s\"], \"targetPath\": \"%s\", \"preparedFor\": \"vm\"}"
            .formatted(reference, lastVm()),
        headers);
  }

  Path lastVm() {
    return directory.resolve("jails/vm" + vms);
  }

  /** Prepares a kernel, and returns its bytes. */
  byte[] kernel(String reference) throws Exception {
    HttpResponse<String> response = prepare(reference);
    assertThat(response.statusCode()).as(response.body()).isEqualTo(200);
    return Files.readAllBytes(lastVm().resolve("vmlinux"));
  }

  /** What the state file has; nothing if there is none. */
  AgentState saved() throws IOException {
    return new CatalogStateFile(directory, "assetmanagerd", Clock.systemUTC())
        .read()
        .orElse(AgentState.getDefaultInstance());
  }

  List<String> savedIds() throws IOException {
    return saved().getAssetsList().stream().map(known -> known.getAsset().getId()).toList();
  }

  double metric(String series) throws Exception {
    return api.get(api.metricsPort, "/metrics")
        .body()
        .lines()
        .filter(line -> line.startsWith(series + " "))
        .mapToDouble(line -> Double.parseDouble(line.substring(series.length())))
        .findAny()
        .orElseThrow();
  }

  BlobCache cache() {
    return Objects.requireNonNull(server).cache();
  }

  @Override
  public void close() {
    if (server != null) {
      server.close();
      server = null;
    }
  }
}
