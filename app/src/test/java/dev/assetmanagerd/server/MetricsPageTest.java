package dev.assetmanagerd.server;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.common.base.Splitter;
import com.google.common.collect.Maps;
import com.google.common.collect.Sets;
import com.google.gson.Gson;
import dev.assetmanagerd.process.ProgramVersion;
import java.io.IOException;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;
import java.util.stream.Stream;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Isolated;
import org.opentest4j.TestAbortedException;

/** Compares the metrics that nodes and agents show with the page that documents them. */
@Tag("slow")
@Isolated
class MetricsPageTest {
  private static final String ASSETS = "asset.v1.AssetManagerService/";
  private static final Path DOCUMENTATION = Path.of("..", "docs", "operations", "metrics.md");
  private static final Pattern NAME = Pattern.compile("`(assetmanager_\\w+)");

  /** Needs another member or TLS. Other tests cover these metrics. */
  private static final Set<String> NOT_ON_A_PLAIN_NODE_ALONE =
      Set.of(
          "assetmanager_vm_pending_age_seconds",
          "assetmanager_vms_pending",
          "assetmanager_credential_expiry_timestamp_seconds",
          "assetmanager_raft_follower_lag_entries",
          "assetmanager_tls_certificate_expiry_timestamp_seconds",
          "assetmanager_tls_certificate_lifetime_seconds");

  private static final String OF_AGENTS = "assetmanager_agent_";
  private static final int BEFORE = 5;
  private static final int MORE = 200;
  private static final int WAVE = 40;

  @RegisterExtension final Servers servers = new Servers();
  @TempDir Path directory;

  @Test
  void exactlyTheDocumentedMetricsAreShownAndTheirSeriesDoNotGrowWithAssets() throws Exception {
    TestNode node = servers.node(directory);
    node.unset("SCRUB_RATE");
    node.set("SNAPSHOT_THRESHOLD", "10");
    node.set("HTTP_SOURCE_HOSTS", "images.example.com"); // needs a cache
    Path jails = Files.createDirectories(directory.resolve("jails"));
    node.start();
    register(node, 0, BEFORE);
    Awaitility.await("the format level is raised")
        .atMost(Duration.ofSeconds(60))
        .untilAsserted(() ->
            node.run(
                "channel",
                "move",
                "os/stable",
                node.run("asset", "list", "--page-size=1", "-o", "name").strip()));
    Awaitility.await("the first look at the clock")
        .atMost(Duration.ofSeconds(60))
        .until(() -> MetricsPage.of(node).own().contains("assetmanager_clock_skew_seconds"));
    MetricsPage few = MetricsPage.of(node);
    register(node, BEFORE, MORE);

    Map<String, String> documented = documented();
    Map<String, String> ofAgents =
        new TreeMap<>(Maps.filterKeys(documented, name -> name.startsWith(OF_AGENTS)));
    documented.keySet().removeAll(ofAgents.keySet());
    Awaitility.await("snapshot and disks")
        .atMost(Duration.ofSeconds(60))
        .untilAsserted(() ->
            assertThat(MetricsPage.of(node).own())
                .containsExactlyInAnyOrderElementsOf(documented.keySet()));
    MetricsPage many = MetricsPage.of(node);
    assertThat(many.types()).containsAllEntriesOf(documented);
    assertThat(many.value("assetmanager_assets_total{status=\"available\",type=\"kernel\"}"))
        .isEqualTo(BEFORE + MORE);
    assertThat(grown(few, many)).isEmpty();
    for (String metric : List.of("free_bytes", "free_inodes", "inodes")) {
      assertThat(many.value("assetmanager_disk_" + metric + "{volume=\"prepare:" + jails + "\"}"))
          .as(metric)
          .isNotNaN()
          .isPositive();
    }
    assertTheSixPromisedMetricsExist(node);
    assertAnAgentShows(ofAgents, documented.keySet(), node);
  }

  private void assertAnAgentShows(Map<String, String> own, Set<String> ofNodes, TestNode node)
      throws Exception {
    TestAgent agent = servers.agent(directory, "a1", node).start();
    MetricsPage page = MetricsPage.of(agent);
    assertThat(page.types()).containsAllEntriesOf(own);
    assertThat(page.value("assetmanager_build_info{version=\"" + ProgramVersion.text() + "\"}"))
        .isEqualTo(1);
    assertThat(page.own()).isSubsetOf(Sets.union(own.keySet(), ofNodes));
    agent.stop();
    Pattern name = Pattern.compile(OF_AGENTS + "\\w+");
    for (String folder : List.of("deploy/prometheus", "deploy/grafana", "docs/runbooks")) {
      try (Stream<Path> files = Files.list(Path.of("..", folder))) {
        for (Path file : files.filter(Files::isRegularFile).toList()) {
          assertThat(name.matcher(Files.readString(file)).results().map(MatchResult::group))
              .as("%s", file)
              .isSubsetOf(own.keySet());
        }
      }
    }
  }

  /** Returns the new series, except those that appear for other reasons: snapshots, first calls. */
  private static Set<String> grown(MetricsPage few, MetricsPage many) {
    Set<String> grown = new TreeSet<>(many.series().keySet());
    grown.removeAll(few.series().keySet());
    grown.removeIf(series -> series.matches("assetmanager_(raft_snapshot|disk|blob_operation)_.*"));
    grown.removeIf(series -> series.matches("(ratis|jvm_gc)_.*"));
    return grown;
  }

  private static void assertTheSixPromisedMetricsExist(TestNode node) throws Exception {
    assertThat(node.get(node.metricsPort, "/metrics").body())
        .containsPattern("(?m)^assetmanager_assets_total\\{status=\"\\w+\",type=\"\\w+\"} ")
        .containsPattern("(?m)^assetmanager_leases_active ")
        .containsPattern("(?m)^assetmanager_storage_bytes_used\\{type=\"\\w+\"} ")
        .containsPattern("(?m)^assetmanager_gc_duration_seconds_count ")
        .containsPattern("(?m)^assetmanager_prepare_duration_seconds_count ")
        .containsPattern("(?m)^assetmanager_rpc_duration_seconds_count\\{.*method=\"\\w+\"} ");
  }

  @Test
  void onlyTheLeaderShowsTheLagOfTheOthers() throws Exception {
    List<TestNode> nodes = servers.cluster(directory, "n1", "n2");
    TestNode.launch(nodes);
    nodes.forEach(TestNode::awaitReady);
    TestNode one = nodes.getFirst();
    TestNode other = nodes.get(1);
    Awaitility.await()
        .atMost(Duration.ofSeconds(60))
        .untilAsserted(() -> {
          MetricsPage n1 = MetricsPage.of(one);
          MetricsPage n2 = MetricsPage.of(other);
          boolean firstLeads = n1.value("assetmanager_raft_leader") == 1;
          MetricsPage leader = firstLeads ? n1 : n2;
          MetricsPage follower = firstLeads ? n2 : n1;
          String followed = firstLeads ? "n2" : "n1";
          assertThat(leader.value("assetmanager_raft_leader")).isEqualTo(1);
          assertThat(leader.value("assetmanager_raft_members_reachable")).isEqualTo(2);
          assertThat(leader.value(lag(followed))).isZero();
          assertThat(leader.series())
              .containsKey("ratis_log_appender_match_index{peer=\"" + followed + "\"}");
          assertThat(follower.value("assetmanager_raft_role{role=\"follower\"}")).isEqualTo(1);
          assertThat(follower.value("assetmanager_raft_leader_known")).isEqualTo(1);
          assertThat(follower.types())
              .doesNotContainKeys(
                  "assetmanager_raft_members_reachable", "assetmanager_raft_follower_lag_entries");
        });
    assertPromtoolFindsNoProblem(one);
    assertPromtoolFindsNoProblem(other);
  }

  /** The last step of its test, which is skipped if promtool is not installed. */
  private void assertPromtoolFindsNoProblem(TestNode node) throws Exception {
    Path page = directory.resolve("page");
    Path said = directory.resolve("said");
    Files.writeString(page, node.get(node.metricsPort, "/metrics").body());
    Process promtool;
    try {
      promtool =
          new ProcessBuilder("promtool", "check", "metrics")
              .redirectInput(page.toFile())
              .redirectErrorStream(true)
              .redirectOutput(said.toFile())
              .start();
    } catch (IOException e) {
      throw new TestAbortedException("needs promtool; all before that was well", e);
    }
    assertThat(promtool.waitFor(60, TimeUnit.SECONDS)).isTrue();
    assertThat(said).isEmptyFile();
    assertThat(promtool.exitValue()).isZero();
  }

  private static String lag(String follower) {
    return "assetmanager_raft_follower_lag_entries{follower=\"" + follower + "\"}";
  }

  /** The documented types of the metrics, by name. */
  private static Map<String, String> documented() throws Exception {
    Map<String, String> documented = new TreeMap<>();
    for (String line : Files.readAllLines(DOCUMENTATION)) {
      if (line.startsWith("| `assetmanager_")) {
        String type = Splitter.on(" | ").splitToList(line).get(1);
        NAME.matcher(line)
            .results()
            .map(found -> found.group(1))
            .forEach(name -> documented.put(name, type));
      }
    }
    assertThat(documented.keySet()).containsAll(NOT_ON_A_PLAIN_NODE_ALONE);
    documented.keySet().removeAll(NOT_ON_A_PLAIN_NODE_ALONE);
    assertThat(documented).hasSizeGreaterThan(80);
    return documented;
  }

  /** Registers assets in waves, because a node limits how many files it reads at a time. */
  private static void register(TestNode node, int from, int count) throws Exception {
    Files.createDirectories(node.blobs().resolve("images"));
    for (int i = from; i < from + count; i += WAVE) {
      List<CompletableFuture<HttpResponse<String>>> answers = new ArrayList<>();
      for (int j = i; j < Math.min(i + WAVE, from + count); j++) {
        answers.add(register(node, j));
      }
      for (CompletableFuture<HttpResponse<String>> answer : answers) {
        assertThat(answer.get().statusCode()).as(answer.get().body()).isEqualTo(200);
      }
    }
  }

  /** Registers an asset with labels that no other asset has. */
  private static CompletableFuture<HttpResponse<String>> register(TestNode node, int number)
      throws IOException {
    String name = "kernel-" + number;
    Files.writeString(node.blobs().resolve("images").resolve(name), name);
    Map<String, Object> request =
        Map.of(
            "id",
            name,
            "name",
            name,
            "type",
            "ASSET_TYPE_KERNEL",
            "location",
            "images/" + name,
            "labels",
            Map.of("number", name, "label-" + number, "yes"));
    return node.callAsync(ASSETS + "RegisterAsset", new Gson().toJson(request));
  }
}
