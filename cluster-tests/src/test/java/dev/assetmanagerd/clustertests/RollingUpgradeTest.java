package dev.assetmanagerd.clustertests;

import static java.util.stream.Collectors.joining;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import com.google.common.hash.Hashing;
import dev.assetmanagerd.api.v1.AssetManagerServiceGrpc;
import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.api.v1.QueryAssetsRequest;
import dev.assetmanagerd.clustertests.client.LeaseAudit;
import dev.assetmanagerd.clustertests.client.LeaseLedger;
import dev.assetmanagerd.clustertests.client.LeaseLoops;
import dev.assetmanagerd.clustertests.client.SampleAssets;
import dev.assetmanagerd.node.v1.NodeStatus;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/** A cluster of the last release is upgraded node by node while clients call. */
@Tag("slow")
@Timeout(1200)
final class RollingUpgradeTest {
  private static final String OLD_TREE = "ASSETMANAGERD_TEST_OLD_TREE";
  private static final int LOOPS = 4;
  private static final int CONFLICT = 5;

  /** Texts that two versions of Java or of SQLite may treat differently. */
  private static final List<String> UNUSUAL =
      List.of(
          "\u2C2F\u2C5F\uA7C0\uA7DC\u019B", // their cases were paired in Unicode 14 and 16
          "\u0130\u0131\u00DF\u1E9E\u03A3\u03C2\u01C5\u212A", // odd case mappings
          "\uD801\uDD70\uD83E\uDEE8\uD884\uDF50", // new, in supplementary planes
          "\uFFFD\uD83E\uDEE0", // UTF-8 and UTF-16 order these differently
          "e\u0301\u0890\uD80D\uDC39"); // not normalised, and new formatting characters

  @RegisterExtension final Clusters clusters = new Clusters();
  private @Nullable UpgradedVms vms;
  private @Nullable MetaldLoop metald;

  @AfterEach
  void stopAgents() {
    if (metald != null) {
      metald.close();
    }
    if (vms != null) {
      vms.close();
    }
  }

  @Test
  void noAcknowledgedCallIsLostAndTheNewFeaturesWorkAfterwards(@TempDir Path directory)
      throws IOException {
    String old = System.getenv(OLD_TREE);
    assumeTrue(old != null, "needs " + OLD_TREE + "; see cluster-tests/fixtures/build-release");
    TestCluster cluster = clusters.prepare(3, options -> options.with("UNDELETE_WINDOW", "24h"));
    List<Node> nodes = cluster.nodes();
    for (Node node : nodes) {
      cluster.install(node, Optional.of(Path.of(old)));
      cluster.start(node);
    }
    cluster.awaitReady();
    int oldLevel = cluster.statuses(false).getFirst().getFormatLevelMax();
    awaitLevel(cluster, oldLevel);
    vms = new UpgradedVms(cluster, directory, Path.of(old));
    vms.storeWithTheOldRelease();
    vms.pauseOnBothReleases();
    metald = new MetaldLoop(cluster, vms.steadyAgents(), directory);
    Node leader = cluster.leader();
    List<Node> followers = nodes.stream().filter(node -> node != leader).toList();
    List<String> assets = SampleAssets.create(leader, "old", LOOPS + 3);
    String move = "channel move os/stable " + assets.get(LOOPS);

    Path signature = Files.write(directory.resolve("signature"), new byte[64]);
    String sign = "asset add-signature " + assets.get(LOOPS) + " " + signature;
    String unsign =
        "asset remove-signature %s %.16s"
            .formatted(assets.get(LOOPS), Hashing.sha256().hashBytes(new byte[64]));
    Cli.ok(nodes, sign);
    String createSet = "set create disk=" + assets.get(LOOPS);
    uploadWhatMetaldChoosesFrom(nodes, directory);
    List<String> chosenBefore = chosenByMetald(leader);
    List<LeaseLedger> ledgers;
    try (LeaseLoops loops = LeaseLoops.persistent(nodes, assets.subList(0, LOOPS))) {
      loops.startSlowly();
      Node first = followers.getFirst();
      upgrade(cluster, first, loops);
      // The old leader must understand what the new program sends it, and the old nodes what a new
      // leader logs.
      assertThat(Cli.ok(List.of(first), "asset delete " + assets.get(LOOPS + 1)))
          .contains("deleted", "can be undeleted");
      makeLeader(nodes, leader);
      assertLevelStays(cluster, first, oldLevel, "node " + leader.id() + " runs version");
      loops.throttleDuring(vms::pauseOnBothReleases);
      assertReplicasAgreeOnUnusualText(leader, signature);
      makeLeader(nodes, first);
      assertReplicasAgreeOnUnusualText(first, signature);

      assertLevelStays(cluster, first, oldLevel, "supports levels up to " + oldLevel);
      upgrade(cluster, followers.get(1), loops);
      assertThat(Cli.ok(List.of(first), "cluster check")).contains("equal");
      upgrade(cluster, leader, loops);
      loops.throttleDuring(vms::pauseOnBothReleases);
      loops.throttleDuring(vms::assertOldAgentResumesLayers);

      Cli.ok(nodes, "cluster upgrade");
      awaitLevel(cluster, cluster.statuses(false).getFirst().getFormatLevelMax());
      loops.awaitMore(LOOPS * 10L);
      ledgers = loops.stop();
    }
    assertThat(chosenByMetald(leader)).isEqualTo(chosenBefore);
    metald.stopAndAssertThatNoCallHasFailed();
    assertThat(LeaseAudit.check(cluster.leader(), ledgers)).as("broken promises").isEmpty();
    Cli.ok(nodes, move);
    Cli.ok(nodes, sign);
    Cli.ok(nodes, unsign);
    Cli.ok(nodes, createSet);
    Cli.ok(nodes, "asset acquire os/stable --by vm");
    Cli.ok(nodes, "asset delete " + assets.get(LOOPS + 2));
    Cli.ok(nodes, "asset undelete " + assets.get(LOOPS + 2));
    vms.pauseOnBothReleases();
    vms.upgradeAnAgent();
    vms.saveAcrossADowngrade();
    vms.assertBothReleasesShareLayers();
    cluster.assertAllRun();
    cluster.assertReplicasEqual();
  }

  private static void uploadWhatMetaldChoosesFrom(List<Node> nodes, Path directory)
      throws IOException {
    for (String version : List.of("1", "2")) {
      Path kernel = Files.writeString(directory.resolve("kernel"), "kernel " + version);
      Path image = Files.writeString(directory.resolve("web"), "web " + version);
      Cli.ok(nodes, "asset upload --type kernel " + kernel);
      Cli.ok(nodes, "asset upload --type rootfs --label docker_image=web:latest " + image);
    }
  }

  /** The first match of its queries: for a kernel, for a named image, and for any image. */
  private static List<String> chosenByMetald(Node node) {
    var assets = AssetManagerServiceGrpc.newBlockingStub(node.channel());
    var images = QueryAssetsRequest.newBuilder().setType(AssetType.ASSET_TYPE_ROOTFS);
    return Stream.of(
            QueryAssetsRequest.newBuilder().setType(AssetType.ASSET_TYPE_KERNEL),
            images.clone().putLabelSelector("docker_image", "web:latest"),
            images)
        .map(query -> assets.queryAssets(query.setPageSize(1000).build()).getAssets(0).getId())
        .toList();
  }

  private static void assertReplicasAgreeOnUnusualText(Node leader, Path file) {
    List<Node> at = List.of(leader);
    String labels =
        UNUSUAL.stream().map(text -> " --label " + text + "=" + text).collect(joining());
    for (int i = 0; i < UNUSUAL.size(); i++) {
      String id = "unusual-" + leader.id() + "-" + i;
      String text = UNUSUAL.get(i);
      Cli.ok(
          at,
          "asset upload %s --type disk-image --id %s --name %s%s"
              .formatted(file, id, text, labels));
      Cli.ok(at, "asset label %s %s=%s".formatted(id, text, text.repeat(2)));
      assertThat(Cli.ok(at, "asset list -o name --label %s=%s".formatted(text, text.repeat(2))))
          .contains(id);
    }
    assertThat(Cli.ok(at, "cluster check")).contains("equal");
  }

  private static void upgrade(TestCluster cluster, Node node, LeaseLoops loops) {
    loops.awaitMore(LOOPS * 10L);
    cluster.stop(node);
    cluster.install(node, Optional.empty());
    cluster.start(node);
    loops.throttleDuring(cluster::awaitReady);
    loops.awaitMore(LOOPS * 10L);
  }

  /** A transfer starts an election, which another node can win on a busy machine. */
  private static void makeLeader(List<Node> nodes, Node next) {
    await(next.id() + " leads")
        .atMost(Duration.ofMinutes(2))
        .untilAsserted(() -> Cli.ok(nodes, "cluster transfer --to " + next.id()));
  }

  /** While a node runs the old release. Not every release has a new level to refuse. */
  private static void assertLevelStays(
      TestCluster cluster, Node node, int oldLevel, String reason) {
    CommandResult ran = Cli.run(List.of(node), "cluster", "upgrade");
    if (cluster.statuses(false).stream()
        .anyMatch(status -> status.getFormatLevelMax() > oldLevel)) {
      assertRefused(ran, reason);
    } else {
      assertThat(ran.output()).contains("already");
      assertThat(ran.exitCode()).isZero();
    }
  }

  private static void assertRefused(CommandResult ran, String reason) {
    assertThat(ran.output()).contains(reason);
    assertThat(ran.exitCode()).isEqualTo(CONFLICT);
  }

  private static void awaitLevel(TestCluster cluster, int level) {
    await("all nodes are at format level " + level)
        .atMost(Duration.ofSeconds(60))
        .untilAsserted(() ->
            assertThat(cluster.statuses(false))
                .extracting(NodeStatus::getFormatLevel)
                .containsExactly(level, level, level));
  }
}
