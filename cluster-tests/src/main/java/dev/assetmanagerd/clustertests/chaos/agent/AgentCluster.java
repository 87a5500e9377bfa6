package dev.assetmanagerd.clustertests.chaos.agent;

import static org.awaitility.Awaitility.await;

import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.api.v1.UploadAssetMetadata;
import dev.assetmanagerd.clustertests.ClusterOptions;
import dev.assetmanagerd.clustertests.Node;
import dev.assetmanagerd.clustertests.TestCluster;
import dev.assetmanagerd.clustertests.chaos.nemesis.MachineSlowdown;
import dev.assetmanagerd.clustertests.client.CallFailedException;
import dev.assetmanagerd.clustertests.client.RandomContent;
import dev.assetmanagerd.clustertests.client.Uploads;
import dev.assetmanagerd.clustertests.metald.MetaldConnection;
import dev.assetmanagerd.prefetch.v1.ListHostsRequest;
import dev.assetmanagerd.prefetch.v1.PrefetchServiceGrpc;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.TimeUnit;

/**
 * Nodes with two images, and an agent. Scenarios use it one after the other.
 *
 * @param pace extends the client's timeouts if the nodes were slow to start
 * @param checksums of the images, by their ids
 */
record AgentCluster(
    Path directory,
    TestCluster nodes,
    AgentProcess agent,
    MachineSlowdown pace,
    Map<String, String> checksums,
    VmLeases leases)
    implements AutoCloseable {
  /**
   * Leaves time for a restart. It is also longer than the agent repeats a call, so that a refusal
   * comes at once and has a readable reason.
   */
  static final Duration OFFLINE_STARTS = Duration.ofSeconds(35);

  static AgentCluster start(int size, Path directory) throws IOException, CallFailedException {
    TestCluster nodes = TestCluster.start(ClusterOptions.of(size, directory));
    try {
      MachineSlowdown pace = MachineSlowdown.of(nodes.firstStart());
      Map<String, String> checksums = new HashMap<>();
      for (AssetType type : List.of(AssetType.ASSET_TYPE_KERNEL, AssetType.ASSET_TYPE_ROOTFS)) {
        RandomContent content = new RandomContent(type.getNumber(), 1 << 20);
        UploadAssetMetadata metadata =
            UploadAssetMetadata.newBuilder()
                .setName("image-" + type.getNumber())
                .setType(type)
                .putAllLabels(VmLifecycleLoad.IMAGE_LABELS)
                .build();
        String id =
            Uploads.overGrpc(
                    nodes.leader().channel(), metadata, content.open(), Duration.ofMinutes(2))
                .getId();
        checksums.put(id, content.sha256());
      }
      AgentProcess agent =
          new AgentProcess(
              nodes,
              directory.resolve("agent"),
              Map.of("OFFLINE_STARTS", pace.stretch(OFFLINE_STARTS).toSeconds() + "s"));
      return new AgentCluster(directory, nodes, agent, pace, checksums, new VmLeases());
    } catch (IOException | CallFailedException | RuntimeException e) {
      nodes.close();
      throw e;
    }
  }

  VmLifecycleLoad newVms() {
    return new VmLifecycleLoad(
        new MetaldConnection(agent.uri(), pace), leases, nodes.jailerDirectory(), checksums);
  }

  /** Waits until the agent has reported, and returns its node. */
  Node nodeInUse() {
    return await("the agent reports")
        .atMost(Duration.ofMinutes(2))
        .ignoreException(StatusRuntimeException.class)
        .until(this::reportedNode, Optional::isPresent)
        .orElseThrow();
  }

  private Optional<Node> reportedNode() {
    List<String> ids =
        PrefetchServiceGrpc.newBlockingStub(nodes.leader().channel())
            .withDeadlineAfter(10, TimeUnit.SECONDS)
            .listHosts(ListHostsRequest.newBuilder().setHosts("agent").build())
            .getAgentsList()
            .stream()
            .map(host -> host.getNodeId())
            .toList();
    return nodes.nodes().stream().filter(node -> ids.contains(node.id())).findAny();
  }

  /** Kills all nodes, and moves the store away. */
  void takeAway() throws IOException {
    nodes.nodes().forEach(nodes::kill);
    Files.move(nodes.blobDirectory(), movedStore());
  }

  private Path movedStore() {
    return directory.resolve("blobs-away");
  }

  /** Ends all faults, and waits until the nodes have caught up. */
  void heal() throws IOException {
    if (Files.exists(movedStore())) {
      Files.move(movedStore(), nodes.blobDirectory());
    }
    for (Node node : nodes.nodes()) {
      if (!node.isRunning()) {
        nodes.start(node);
      } else if (!node.isResponsive()) {
        nodes.resume(node);
      }
    }
    nodes.awaitReady();
    nodes.awaitCaughtUp();
  }

  @Override
  public void close() {
    try (nodes) {
      agent.close();
    }
  }
}
