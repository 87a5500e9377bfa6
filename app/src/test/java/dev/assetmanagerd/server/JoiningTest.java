package dev.assetmanagerd.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.catchThrowableOfType;

import com.google.gson.JsonElement;
import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import dev.assetmanagerd.server.node.ServeCommand;
import dev.assetmanagerd.setup.StartException;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import org.awaitility.Awaitility;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/** Node n2 joins n1, which has founded a cluster alone. */
@Tag("slow")
class JoiningTest {
  private static final String CLUSTER = "assetmanagerd.cluster.v1.ClusterService/";
  private static final Duration SOON = Duration.ofSeconds(60);

  @RegisterExtension final Servers servers = new Servers();
  @TempDir Path directory;

  @Test
  void nodeJoinsAFounderWithNewAddressesAndCanLead() throws Exception {
    TestNode before = servers.node(directory.resolve("n1"));
    before.launch().awaitReady();

    before.stop();
    TestNode founder = servers.node(directory.resolve("n1")); // on other ports
    TestNode joining = servers.joining(directory, "n2", founder);
    founder.set("CLUSTER_PEERS", founder.peer() + "," + joining.peer());
    founder.launch();
    joining.set("CLUSTER_JOIN_AS", "voter").launch().awaitReady();
    HttpResponse<String> missing =
        joining.call("asset.v1.AssetManagerService/GetAsset", "{\"id\":\"none\"}");
    assertThat(missing.statusCode()).as(missing.body()).isEqualTo(404);

    awaitRole(founder, "voter");
    awaitDone(founder, "TransferLeadership");
    assertThat(member(joining, "n1").get("raftAddress").getAsString())
        .isEqualTo("127.0.0.1:" + founder.raftPort);
  }

  @Test
  void removedNodeDoesNotStartAgainAndReportsThatAsFinal() throws Exception {
    TestNode founder = servers.node(directory.resolve("n1"));
    TestNode joining = servers.joining(directory, "n2", founder);
    founder.launch();
    joining.set("CLUSTER_JOIN_AS", "voter").launch();
    awaitRole(founder, "voter");
    awaitDone(founder, "RemoveMember");
    assertThat(joining.terminated()).succeedsWithin(SOON).asString().contains("n2 was removed");
    joining.stop();
    StartException refused = catchThrowableOfType(StartException.class, joining::launch);
    assertThat(refused).hasMessageContaining("n2 was removed");
    assertThat(new ServeCommand().isFinal(refused)).isTrue();
  }

  @Test
  void listenerStaysAListenerIfItsConfigurationChanges() throws Exception {
    TestNode founder = servers.node(directory.resolve("n1"));
    TestNode joining = servers.joining(directory, "n2", founder);
    founder.launch();
    joining.set("CLUSTER_JOIN_AS", "listener").launch().awaitReady();
    Awaitility.await()
        .atMost(SOON)
        .until(() -> !Files.exists(directory.resolve("n2/data/joining")));
    joining.stop();
    joining.set("CLUSTER_JOIN_AS", "voter").launch().awaitReady();
    Awaitility.await()
        .during(Duration.ofSeconds(3))
        .atMost(SOON)
        .ignoreExceptions()
        .until(() -> member(founder, "n2").get("role").getAsString().equals("listener"));
    joining.stop();

    Files.writeString(
        directory.resolve("n2/data/joining"), ""); // as if it had stopped while joining
    joining.set("CLUSTER_JOIN_AS", "voter").launch();
    awaitRole(founder, "voter");
  }

  /** Release 0.2.0 let a new cluster serve images from a lost one's store without a recovery. */
  @Test
  void nodeThatJoinsAClusterWithImagesDoesNotWaitForARestore() throws Exception {
    TestNode founder = servers.node(directory.resolve("n1"));
    TestNode joining = servers.joining(directory, "n2", founder);
    Path markers = Files.createDirectories(founder.blobs().resolve(".notes/owner"));
    Files.writeString(markers.resolve("000001-lost"), "a lost cluster");
    Files.writeString(founder.blobs().resolve("old"), "an image");
    String image = Files.writeString(directory.resolve("new"), "another image").toString();
    founder.launch().awaitReady();
    // Only an import gets an image into such a cluster. Earlier releases also took uploads.
    String old =
        """
        {"assets": [{"asset": {"id": "old", "name": "old", "location": "old", "sizeBytes": 8,
          "type": "ASSET_TYPE_DISK_IMAGE", "status": "ASSET_STATUS_AVAILABLE",
          "backend": "STORAGE_BACKEND_LOCAL",
          "checksum": "a5df3fde7b200c3fa2791144c7e05c5c2bced4c6ad863d3a4cf76c972c1712f9"}}]}
        """;
    assertThat(founder.call("assetmanagerd.importer.v1.ImportService/ImportAssets", old).body())
        .contains("VERDICT_IMPORTED");
    joining.set("CLUSTER_JOIN_AS", "listener").launch().awaitReady();
    Awaitility.await()
        .atMost(SOON)
        .untilAsserted(() -> joining.run("asset", "upload", image, "--type=disk-image"));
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
        .untilAsserted(() -> {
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
