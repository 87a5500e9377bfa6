package dev.assetmanagerd.clustertests;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assumptions.assumeThat;
import static org.awaitility.Awaitility.await;

import dev.assetmanagerd.clustertests.client.LeaseLoops;
import dev.assetmanagerd.clustertests.client.SampleAssets;
import dev.assetmanagerd.clustertests.network.Namespaces;
import dev.assetmanagerd.clustertests.network.Shell;
import java.time.Duration;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;

/** Hosts that lose power. Unlike after the death of a process, nobody closes their connections. */
@Tag("slow")
@Tag("failures")
@Timeout(600)
final class LostHostTest {
  private static final int LOOPS = 8;
  private static final String TABLES = "cat /proc/net/tcp /proc/net/tcp6";
  private static final Duration FLOW_MAX = Duration.ofSeconds(90);

  @RegisterExtension final Clusters clusters = new Clusters();

  @Test
  void memberFindsALeaderAfterItsHostWasLostDuringASnapshot() {
    assumeThat(Namespaces.missing()).as("what this machine lacks").isEmpty();
    Namespaces network = Namespaces.create();
    TestCluster cluster =
        clusters.start(
            3, options -> options.withNetwork(network).with("SNAPSHOT_THRESHOLD", "100"));
    Node victim = cluster.follower();
    List<Node> others = cluster.nodes().stream().filter(node -> !node.equals(victim)).toList();
    List<String> assets = SampleAssets.create(cluster.leader(), "lost", LOOPS);
    try (LeaseLoops loops = new LeaseLoops(cluster.nodes(), assets)) {
      loops.start();
      cluster.kill(victim);
      awaitPurged(cluster, others);
      loops.throttleDuring(() -> {
        hang(cluster, victim);
        lose(cluster, network, victim, others);
        cluster.start(victim);
        await(victim + " is back")
            .atMost(FLOW_MAX)
            .pollInterval(Duration.ofMillis(200))
            .until(victim::isReady);
      });
      var _ = loops.stop();
    }
    cluster.awaitCaughtUp();
    cluster.assertReplicasEqual();
  }

  /**
   * Starts the node and pauses it while it receives a snapshot: its kernel accepts data, but nobody
   * answers.
   */
  private static void hang(TestCluster cluster, Node victim) {
    cluster.start(victim);
    await(victim + " is sent a snapshot")
        .atMost(FLOW_MAX)
        .pollInterval(Duration.ofMillis(2))
        .until(new NodeFiles(victim)::receivesSnapshot);
    cluster.pause(victim);
    awaitConnected(cluster.leader(), victim);
  }

  /** Waits until the others have the entries that the stopped node lacks only in snapshots. */
  private static void awaitPurged(TestCluster cluster, List<Node> others) {
    long index =
        cluster.statuses(false).stream()
            .mapToLong(status -> status.getCommitIndex())
            .max()
            .orElseThrow();
    await("the others have purged their logs up to " + index)
        .atMost(FLOW_MAX)
        .until(() -> others.stream().allMatch(n -> new NodeFiles(n).firstIndex() > index + 1));
  }

  private static void awaitConnected(Node from, Node to) {
    await(from + " is connected to " + to)
        .atMost(FLOW_MAX)
        .until(() -> connections(from, to.host().raftPort()) > 0);
  }

  /** Counts the established connections in the table that proc(5) describes. */
  private static long connections(Node node, int port) {
    String remote = ":%04X 01 ".formatted(port);
    return inHost(node, TABLES).lines().filter(row -> row.contains(remote)).count();
  }

  /**
   * Kills the node after cutting its links, so that none of its packets gets out, and its kernel
   * forgets the connections.
   */
  private static void lose(
      TestCluster cluster, Namespaces network, Node victim, List<Node> others) {
    network.part(List.of(victim.id()), others.stream().map(Node::id).toList());
    inHost(victim, "sysctl -qw net.ipv4.tcp_orphan_retries=1");
    assertThat(connectionsTo(others, victim)).isNotEmpty();
    cluster.kill(victim);
    await("the host of " + victim + " has forgotten its connections to the others")
        .atMost(FLOW_MAX)
        .untilAsserted(() -> assertThat(connectionsTo(others, victim)).isEmpty());
    network.heal();
  }

  private static String inHost(Node node, String command) {
    return Shell.run(
        Stream.concat(node.host().enter().stream(), Stream.of(command.split(" "))).toList());
  }

  /** Lists the connections that can still send. Those to this test's clients do not matter. */
  private static List<String> connectionsTo(List<Node> others, Node node) {
    return others.stream()
        .map(other -> "ss -Htn state connected exclude time-wait dst " + other.host().raftHost())
        .flatMap(command -> inHost(node, command).lines())
        .toList();
  }
}
