package dev.assetmanagerd.server;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.google.common.collect.ObjectArrays;
import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import dev.assetmanagerd.config.ConfigText;
import dev.assetmanagerd.config.NodeConfig;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

@Tag("slow")
@Timeout(180)
class WatchTest {
  @TempDir private Path directory;
  private TestNode node;

  @Test
  void changesAreFilteredAndResumedUntilTheNodeRestarts() throws Exception {
    node = new TestNode(directory);
    String file = Files.writeString(directory.resolve("image"), "bytes").toString();
    CompletableFuture<String> open;
    try (NodeServer running = NodeServer.start(node.config())) {
      running.firstReady().join();
      node.run("asset", "upload", file, "--id=a", "--type=kernel", "--label=os=x");
      node.run("asset", "upload", file, "--id=b", "--type=rootfs");
      node.run("asset", "acquire", "a", "--by=vm");
      node.call("asset.v1.AssetManagerService/DeleteAsset", "{\"id\":\"a\",\"force\":true}");

      List<JsonObject> ofA = watch("--after=0", "--label=os=x");
      assertThat(ofA)
          .extracting(
              change -> change.get("kind").getAsString() + " " + change.get("action").getAsString())
          .containsExactly(
              "KIND_ASSET ACTION_ADDED",
              "KIND_LEASE ACTION_ADDED",
              "KIND_LEASE ACTION_REMOVED",
              "KIND_ASSET ACTION_REMOVED");
      assertThat(watch("--after=" + ofA.get(2).get("position").getAsString(), "--id=a"))
          .containsExactly(ofA.get(3));
      assertThat(watch("--after=0", "--kind=lease")).isEqualTo(ofA.subList(1, 3));
      assertThat(watch("--after=0", "--type=rootfs"))
          .singleElement()
          .asString()
          .contains("\"id\":\"b\"");
      assertThat(watch("--after=0.0", "--kind=members"))
          .isNotEmpty()
          .allSatisfy(
              change ->
                  assertThat(change.getAsJsonObject("members").getAsJsonArray("voters"))
                      .hasSize(1));
      assertThat(node.get(node.port, "/console/").headers().firstValue("content-security-policy"))
          .get()
          .asString()
          .startsWith("default-src 'none'; script-src 'self';");
      assertThat(follow("cluster", "status", "--watch")).hasLineCount(1).contains("leader");
      assertThat(refusal("999999")).contains("out_of_range", "not a position of this cluster");
      assertThat(refusal("-1")).contains("invalid_argument", "such as 120");

      awaitWatchers(0);
      open = CompletableFuture.supplyAsync(() -> refusal(""));
      awaitWatchers(1);
    }
    assertThat(open.join()).contains("stopping; resume after position");

    Map<String, String> environment = node.environment();
    environment.put(ConfigText.variable("CONSOLE_ENABLED"), "false");
    try (NodeServer running = NodeServer.start(NodeConfig.read(environment))) {
      running.firstReady().join();
      assertThat(refusal("0")).contains("out_of_range", "try another node");
      assertThat(node.get(node.port, "/console/").statusCode()).isEqualTo(404);
    }
  }

  private void awaitWatchers(int count) {
    await()
        .atMost(Duration.ofSeconds(30))
        .until(
            () ->
                node.get(node.metricsPort, "/metrics")
                    .body()
                    .contains("assetmanager_watchers " + count));
  }

  /** Runs a command for two seconds, and again if a busy machine left it no time to print. */
  private String follow(String... words) {
    String[] all =
        ObjectArrays.concat(words, new String[] {"--timeout=2s", "-o=json"}, String.class);
    return await()
        .atMost(Duration.ofSeconds(60))
        .ignoreException(AssertionError.class)
        .until(() -> node.run(all), printed -> !printed.isEmpty());
  }

  private List<JsonObject> watch(String after, String filter) {
    return follow("asset", "watch", after, filter)
        .lines()
        .map(line -> JsonParser.parseString(line).getAsJsonObject())
        .toList();
  }

  private String refusal(String after) {
    try {
      return new String(
          node.stream(
              "assetmanagerd.watch.v1.WatchService/WatchAssets", "{\"after\":\"" + after + "\"}"),
          UTF_8);
    } catch (Exception e) {
      throw new AssertionError(e);
    }
  }
}
