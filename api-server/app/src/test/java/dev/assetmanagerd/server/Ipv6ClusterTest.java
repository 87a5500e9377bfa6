package dev.assetmanagerd.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import com.google.common.net.InetAddresses;
import dev.assetmanagerd.config.NodeConfig;
import dev.assetmanagerd.config.ProcessEnvironment;
import dev.assetmanagerd.server.node.NodeServer;
import java.net.NetworkInterface;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import java.util.concurrent.FutureTask;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Nodes that know each other by IPv6 literals alone. */
@Tag("slow")
class Ipv6ClusterTest {
  private static final Duration SOON = Duration.ofSeconds(60);

  @TempDir Path directory;

  @Test
  void clusterFormsAndGrowsInAnySpellingOfItsAddresses() throws Exception {
    assumeTrue(
        NetworkInterface.getByInetAddress(InetAddresses.forString("::1")) != null, "needs IPv6");
    TestNode one = new TestNode(directory.resolve("n1"));
    TestNode two = new TestNode(directory.resolve("n2"), one.blobs());
    TestNode three = new TestNode(directory.resolve("n3"), one.blobs());
    String founders = peer("n1", one) + "," + peer("n2", two);
    FutureTask<NodeServer> starting = new FutureTask<>(() -> start("n1", one, founders, ""));
    new Thread(starting).start();

    try (NodeServer second = start("n2", two, founders.replace("::1", "0:0:0:0:0:0:0:0001"), "");
        NodeServer first = starting.get();
        NodeServer third = start("n3", three, peer("n3", three), "[0::1]:" + one.port)) {
      assertThat(first.firstReady()).succeedsWithin(SOON);
      assertThat(second.firstReady()).succeedsWithin(SOON);
      String endpoint = "--endpoint=http://[::1]:" + two.port;

      awaitText("n3 is a voter", "cluster", "add", "[::0:1]:" + three.port, endpoint);
      assertThat(third.firstReady()).succeedsWithin(SOON);
      awaitText("not_found: n9 is not a member", "cluster", "remove", "n9", endpoint);
      Awaitility.await()
          .atMost(SOON)
          .until(
              () ->
                  ProgramRun.of("cluster", "status", "--check", endpoint).exitCode() == 0
                      && ProgramRun.of("cluster", "remove", "n9", "--if-member", endpoint)
                              .exitCode()
                          == 0);
    }
  }

  private static void awaitText(String text, Object... command) {
    Awaitility.await()
        .atMost(SOON)
        .untilAsserted(() -> assertThat(ProgramRun.of(command).text()).contains(text));
  }

  private static String peer(String id, TestNode node) {
    return "%s=[::1]:%d/[::1]:%d".formatted(id, node.raftPort, node.port);
  }

  private static NodeServer start(String id, TestNode node, String peers, String join)
      throws Exception {
    return NodeServer.start(
        NodeConfig.read(
            ProcessEnvironment.with(
                node.environment(),
                Map.of(
                    "NODE_ID",
                    id,
                    "ADDRESS",
                    "[::1]",
                    "CLUSTER_PEERS",
                    peers,
                    "CLUSTER_JOIN",
                    join,
                    "CLUSTER_JOIN_AS",
                    "none"))));
  }
}
