package dev.assetmanagerd.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import dev.assetmanagerd.config.NodeConfig;
import dev.assetmanagerd.server.node.NodeServer;
import dev.assetmanagerd.server.node.ServeCommand;
import dev.assetmanagerd.setup.StartException;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Map;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Node n2 joins n1, which has founded a cluster alone. */
@Tag("slow")
class JoiningTest {
  private static final String PREFIX = "UNKEY_ASSETMANAGERD_";
  private static final String CLUSTER = "assetmanagerd.cluster.v1.ClusterService/";
  private static final Duration SOON = Duration.ofSeconds(60);

  @TempDir Path directory;

  @Test
  void nodeJoinsAFounderWithNewAddressesAndCanLead() throws Exception {
    TestNode before = new TestNode(directory.resolve("n1"));
    try (NodeServer founder = NodeServer.start(before.config())) {
      awaitReady(before);
      assertThat(founder.terminated()).isNotDone();
    }
    TestNode founder = new TestNode(directory.resolve("n1")); // on other ports
    TestNode joining = new TestNode(directory.resolve("n2"), founder.blobs());
    Map<String, String> configured = founder.environment();
    configured.merge(
        PREFIX + "CLUSTER_PEERS", peer("n2", joining), (one, other) -> one + "," + other);
    try (NodeServer first = NodeServer.start(NodeConfig.read(configured));
        NodeServer second = NodeServer.start(joining(joining, founder, "voter"))) {
      awaitReady(joining);
      HttpResponse<String> missing =
          joining.call("asset.v1.AssetManagerService/GetAsset", "{\"id\":\"none\"}");
      assertThat(missing.statusCode()).as(missing.body()).isEqualTo(404);

      awaitRole(founder, "voter");
      awaitDone(founder, "TransferLeadership");
      assertThat(member(joining, "n1").get("raftAddress").getAsString())
          .isEqualTo("127.0.0.1:" + founder.raftPort);
      assertThat(first.terminated()).isNotDone();
      assertThat(second.terminated()).isNotDone();
    }
  }

  @Test
  void removedNodeDoesNotStartAgainAndReportsThatAsFinal() throws Exception {
    TestNode founder = new TestNode(directory.resolve("n1"));
    TestNode joining = new TestNode(directory.resolve("n2"), founder.blobs());
    try (NodeServer first = NodeServer.start(founder.config())) {
      try (NodeServer second = NodeServer.start(joining(joining, founder, "voter"))) {
        awaitRole(founder, "voter");
        awaitDone(founder, "RemoveMember");
        assertThat(second.terminated()).succeedsWithin(SOON).asString().contains("n2 was removed");
      }
      StartException refused =
          catchThrowableOfType(
              StartException.class,
              () -> NodeServer.start(joining(joining, founder, "voter")).close());
      assertThat(refused).hasMessageContaining("n2 was removed");
      assertThat(new ServeCommand().isFinal(refused)).isTrue();
      assertThat(first.terminated()).isNotDone();
    }
  }

  @Test
  void listenerStaysAListenerIfItsConfigurationChanges() throws Exception {
    TestNode founder = new TestNode(directory.resolve("n1"));
    TestNode joining = new TestNode(directory.resolve("n2"), founder.blobs());
    try (NodeServer first = NodeServer.start(founder.config())) {
      try (NodeServer second = NodeServer.start(joining(joining, founder, "listener"))) {
        awaitReady(joining);
        Awaitility.await()
            .atMost(SOON)
            .until(() -> !Files.exists(directory.resolve("n2/data/joining")));
        assertThat(second.terminated()).isNotDone();
      }
      try (NodeServer second = NodeServer.start(joining(joining, founder, "voter"))) {
        awaitReady(joining);
        Awaitility.await()
            .during(Duration.ofSeconds(3))
            .atMost(SOON)
            .ignoreExceptions()
            .until(() -> member(founder, "n2").get("role").getAsString().equals("listener"));
        assertThat(second.terminated()).isNotDone();
      }

      Files.writeString(
          directory.resolve("n2/data/joining"), ""); // as if it had stopped while joining
      try (NodeServer second = NodeServer.start(joining(joining, founder, "voter"))) {
        awaitRole(founder, "voter");
        assertThat(second.terminated()).isNotDone();
      }
      assertThat(first.terminated()).isNotDone();
    }
  }

  /** Release 0.2.0 let a new cluster serve images from a lost one's store without a recovery. */
  @Test
  void nodeThatJoinsAClusterWithImagesDoesNotWaitForARestore() throws Exception {
    TestNode founder = new TestNode(directory.resolve("n1"));
    TestNode joining = new TestNode(directory.resolve("n2"), founder.blobs());
    Path markers = Files.createDirectories(founder.blobs().resolve(".notes/owner"));
    Files.writeString(markers.resolve("000001-lost"), "a lost cluster");
    Files.writeString(founder.blobs().resolve("old"), "an image");
    String image = Files.writeString(directory.resolve("new"), "another image").toString();
    try (NodeServer first = NodeServer.start(founder.config())) {
      awaitReady(founder);
      founder.run("asset", "register", "old", "--name=old", "--type=disk-image");
      try (NodeServer second = NodeServer.start(joining(joining, founder, "listener"))) {
        awaitReady(joining);
        Awaitility.await()
            .atMost(SOON)
            .untilAsserted(() -> joining.run("asset", "upload", image, "--type=disk-image"));
        assertThat(second.terminated()).isNotDone();
      }
      assertThat(first.terminated()).isNotDone();
    }
  }

  private static NodeConfig joining(TestNode node, TestNode member, String as) throws Exception {
    Map<String, String> environment = node.environment();
    environment.put(PREFIX + "NODE_ID", "n2");
    environment.put(PREFIX + "CLUSTER_PEERS", peer("n2", node));
    environment.put(PREFIX + "CLUSTER_JOIN", "127.0.0.1:" + member.port);
    environment.put(PREFIX + "CLUSTER_JOIN_AS", as);
    return NodeConfig.read(environment);
  }

  private static String peer(String id, TestNode node) {
    return "%s=127.0.0.1:%d/127.0.0.1:%d".formatted(id, node.raftPort, node.port);
  }

  private static void awaitReady(TestNode node) {
    Awaitility.await()
        .atMost(SOON)
        .ignoreExceptions()
        .untilAsserted(
            () -> {
              HttpResponse<String> answer = node.get(node.port, "/readyz");
              assertThat(answer.statusCode()).as(answer.body()).isEqualTo(200);
            });
  }

  private static void awaitRole(TestNode asked, String role) {
    Awaitility.await()
        .atMost(SOON)
        .ignoreExceptions()
        .untilAsserted(
            () -> assertThat(member(asked, "n2").get("role").getAsString()).isEqualTo(role));
  }

  /**
   * Repeats a change to n2 until it is accepted. An earlier change may still be under way, although
   * its result is shown already.
   */
  private static void awaitDone(TestNode asked, String change) {
    Awaitility.await()
        .atMost(SOON)
        .ignoreExceptions()
        .untilAsserted(
            () -> {
              HttpResponse<String> answer = asked.call(CLUSTER + change, "{\"nodeId\":\"n2\"}");
              assertThat(answer.statusCode()).as(answer.body()).isEqualTo(200);
            });
  }

  /** A member, as the leader reports it. */
  private static JsonObject member(TestNode asked, String id) throws Exception {
    HttpResponse<String> answer = asked.call(CLUSTER + "ListMembers", "{}");
    assertThat(answer.statusCode()).as(answer.body()).isEqualTo(200);
    for (JsonElement member :
        JsonParser.parseString(answer.body()).getAsJsonObject().getAsJsonArray("members")) {
      if (member.getAsJsonObject().get("nodeId").getAsString().equals(id)) {
        return member.getAsJsonObject();
      }
    }
    throw new AssertionError(id + " is not in " + answer.body());
  }
}
