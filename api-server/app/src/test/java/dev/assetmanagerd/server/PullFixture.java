package dev.assetmanagerd.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import dev.assetmanagerd.config.NodeConfig;
import dev.assetmanagerd.registry.FormatLevels;
import dev.assetmanagerd.rootfs.TestShell;
import dev.assetmanagerd.server.node.NodeServer;
import java.io.IOException;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HexFormat;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.io.TempDir;

/** A node, and two servers that behave as a test wants. */
@Tag("slow")
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
abstract class PullFixture {
  static final int MAX_ASSET_SIZE = 30 << 20;

  private final Random random = new Random(1);
  Path directory;
  TestWeb web;
  TestWeb other;
  TestNode node;
  private @Nullable NodeServer server;
  private boolean changed;

  @BeforeAll
  void start(@TempDir Path temporary) throws Exception {
    directory = temporary;
    web = new TestWeb();
    other = new TestWeb();
    node = new TestNode(directory.resolve("node"));
    Files.writeString(
        directory.resolve("auth.json"),
        "{\"auths\": {\"%s\": {\"auth\": \"bWU6cHc=\"}}}".formatted(web.host()));
    startNode();
  }

  /** Starts the node again, with further options as NAME=VALUE. */
  void startNode(String... options) throws Exception {
    if (server != null) {
      server.close();
    }
    Map<String, String> environment = node.environment();
    Map.of(
            "PULL_HOSTS",
            web.host() + "," + other.host(),
            "HTTP_SOURCE_ALLOW_PRIVATE",
            "true",
            "HTTP_SOURCE_ALLOW_PLAIN",
            "true",
            "REGISTRY_AUTH_FILE",
            directory.resolve("auth.json").toString(),
            "REGISTRY_MIRRORS",
            "docker.io=%s/hub,%s=%s/empty".formatted(web.host(), other.host(), web.host()),
            "BUILDER",
            "builtin",
            "BUILDER_FREE_SPACE",
            "1MiB",
            "MAX_ASSET_SIZE",
            Integer.toString(MAX_ASSET_SIZE),
            "REGISTRY_CREDENTIAL_HELPERS",
            directory.resolve("docker-credential-allowed").toString())
        .forEach((option, value) -> environment.put("UNKEY_ASSETMANAGERD_" + option, value));
    for (String option : options) {
      String[] parts = option.split("=", 2);
      environment.put("UNKEY_ASSETMANAGERD_" + parts[0], parts[1]);
    }
    changed = options.length > 0;
    server = NodeServer.start(NodeConfig.read(environment));
    server.firstReady().get(60, TimeUnit.SECONDS);
    await()
        .atMost(Duration.ofSeconds(30))
        .until(
            () ->
                node.get(node.port, "/health")
                    .body()
                    .contains("\"format_level\":" + FormatLevels.HIGHEST));
  }

  @AfterEach
  void nothingIsLeftBehind() {
    await()
        .untilAsserted(
            () -> {
              assertThat(node.blobs().resolve(".staging")).isEmptyDirectory();
              assertThat(directory.resolve("node/cache/builds").toFile().list()).isNullOrEmpty();
            });
  }

  @BeforeEach
  void useTheUsualOptions() throws Exception {
    if (changed) {
      startNode();
    }
  }

  @AfterAll
  void stop() throws IOException {
    server.close();
    web.close();
    other.close();
  }

  /** Returns all output of a command, which must end with this exit code. */
  @CanIgnoreReturnValue
  String run(int exitCode, String line) {
    String[] arguments = (line + " --endpoint=127.0.0.1:" + node.port).split(" +", -1);
    StringWriter all = new StringWriter();
    int found =
        Main.commandLineFor(arguments)
            .setOut(new PrintWriter(all))
            .setErr(new PrintWriter(all))
            .execute(arguments);
    assertThat(found).as("%s: %s", line, all).isEqualTo(exitCode);
    return all.toString();
  }

  byte[] kernel() {
    byte[] bytes = new byte[100_000];
    random.nextBytes(bytes);
    return ByteBuffer.wrap(bytes)
        .put(HexFormat.of().parseHex("7f454c4602010100000000000000000002003e00"))
        .array();
  }

  /** Returns the answer to metald's query, which has a missing image built. */
  String query(String image) throws Exception {
    return node.call(
            "asset.v1.AssetManagerService/QueryAssets",
            """
     {"label_selector": {"docker_image": "%s", "team": "web"}, "page_size": 1,
      "build_options": {"enable_auto_build": true, "wait_for_completion": true}}
     """
                .formatted(image))
        .body();
  }

  /** Returns the output of a script that succeeds. Skips the test if a program is missing. */
  @CanIgnoreReturnValue
  String shell(String script) throws Exception {
    return TestShell.run(directory, script);
  }
}
