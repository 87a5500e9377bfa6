package dev.assetmanagerd.clustertests;

import static dev.assetmanagerd.clustertests.CacheProbe.stub;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.assetmanagerd.api.v1.AcquireAssetRequest;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetManagerServiceGrpc;
import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.api.v1.DeleteAssetRequest;
import dev.assetmanagerd.api.v1.GarbageCollectRequest;
import dev.assetmanagerd.api.v1.GetAssetRequest;
import dev.assetmanagerd.api.v1.ListAssetsRequest;
import dev.assetmanagerd.api.v1.PrepareAssetsRequest;
import dev.assetmanagerd.api.v1.RegisterAssetRequest;
import dev.assetmanagerd.api.v1.ReleaseAssetRequest;
import dev.assetmanagerd.api.v1.StorageBackend;
import dev.assetmanagerd.clustertests.chaos.agent.AgentProcess;
import dev.assetmanagerd.clustertests.client.RandomContent;
import dev.assetmanagerd.clustertests.client.Sha256Sum;
import dev.assetmanagerd.clustertests.observe.StoreAudit;
import dev.assetmanagerd.prefetch.v1.ListHostsRequest;
import dev.assetmanagerd.prefetch.v1.PrefetchServiceGrpc;
import dev.assetmanagerd.set.v1.CreateSetRequest;
import dev.assetmanagerd.set.v1.ListSetsRequest;
import dev.assetmanagerd.set.v1.SetServiceGrpc;
import dev.assetmanagerd.testsupport.FakeFirecracker;
import dev.assetmanagerd.vm.v1.AwaitVmRequest;
import dev.assetmanagerd.vm.v1.CreateVmRequest;
import dev.assetmanagerd.vm.v1.DeleteVmRequest;
import dev.assetmanagerd.vm.v1.PrepareVmRequest;
import dev.assetmanagerd.vm.v1.SaveRunningVmRequest;
import dev.assetmanagerd.vm.v1.VmServiceGrpc;
import io.grpc.ManagedChannel;
import io.grpc.StatusRuntimeException;
import io.grpc.netty.NettyChannelBuilder;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;

/** The main job on three real nodes and an agent. */
@Tag("slow")
@Tag("operations")
@Timeout(300)
final class MainJobTest {
  private static final Duration COLLECTED_MAX = Duration.ofSeconds(60);

  @RegisterExtension final Clusters clusters = new Clusters();

  @Test
  void assetsAreServedAndVmsArePausedWhileTheLeaderDies() throws Exception {
    TestCluster cluster = clusters.start(3);
    Node leader = cluster.leader();
    List<Node> followers = cluster.nodes().stream().filter(node -> node != leader).toList();
    Node one = followers.getFirst();
    Node other = followers.get(1);

    RandomContent content = new RandomContent(1, 3 << 20);
    Asset image = CacheProbe.upload(one, "image", content);
    assertThat(image.getChecksum()).isEqualTo(content.sha256());
    Asset copy = register(leader, "copy", image);
    assertThat(find(other, "of", "image")).containsExactly(copy);

    String lease = acquire(other, "image");
    Path prepared = prepare(stub(one), cluster.jailerDirectory().resolve("vm-1"), "image");
    assertThat(Sha256Sum.of(prepared)).isEqualTo(content.sha256());
    assertThat(delete(leader, "image")).as("deleted although it is leased").isFalse();

    Path vm = cluster.jailerDirectory().resolve("vm-2");
    try (AgentProcess agent =
        AgentProcess.unsupervised(cluster, cluster.jailerDirectory().resolveSibling("agent"))) {
      agent.awaitListening();
      ManagedChannel channel =
          NettyChannelBuilder.forTarget(agent.uri().getAuthority()).usePlaintext().build();
      try {
        var host = AssetManagerServiceGrpc.newBlockingStub(channel);
        assertThat(host.listAssets(ListAssetsRequest.getDefaultInstance()).getAssetsList())
            .hasSize(2);
        // The agent is told of one node. It leaves a leader once it has learned the others.
        await("the agent reports to a follower")
            .atMost(COLLECTED_MAX)
            .until(() -> hasAgentElsewhere(leader));
        cluster.kill(leader);
        assertThat(Sha256Sum.of(prepare(host, vm, "image"))).isEqualTo(content.sha256());
        cluster.awaitLeader();
        pauseAndResume(channel, one, cluster.jailerDirectory());
      } finally {
        channel.shutdownNow();
      }
    }

    assertThat(leasesOn(one, "image")).as("the lease survives").isEqualTo(1);
    assertThat(delete(other, "image")).as("deleted although it is leased").isFalse();
    release(other, acquire(one, "copy"));

    release(one, lease);
    assertThat(delete(other, "image")).isTrue();
    await("the copy is collected")
        .atMost(COLLECTED_MAX)
        .until(() -> collect(one), ids -> ids.contains("copy"));
    await("the blob is gone with the last asset")
        .atMost(COLLECTED_MAX)
        .untilAsserted(
            () -> assertThat(StoreAudit.check(cluster.blobDirectory(), List.of())).isEmpty());

    cluster.start(leader);
    cluster.awaitReady();
    cluster.assertReplicasEqual();
  }

  /** Pauses a VM in full, resumes it, pauses it as a diff, and resumes it again. */
  private static void pauseAndResume(ManagedChannel agent, Node elsewhere, Path jails)
      throws IOException {
    byte[] memory = new byte[1 << 20];
    new Random(2).nextBytes(memory);
    var set = CreateSetRequest.newBuilder().setId("boot");
    var files = set.getManifestBuilder().addVariantsBuilder();
    files.addFilesBuilder().setName("vmlinux").setAssetId("image").setShared(true);
    files.addFilesBuilder().setName("disk").setAssetId("image");
    var sets = SetServiceGrpc.newBlockingStub(agent);
    var vms = VmServiceGrpc.newBlockingStub(agent);
    var _ = sets.createSet(set.build());
    var _ = vms.createVm(CreateVmRequest.newBuilder().setName("web").setFrom("boot").build());
    Path booted = jails.resolve("booted");
    var _ = prepareVm(agent, booted);
    assertThat(pause(agent, booted, memory, 0)).as("a diff after a boot").isFalse();
    Path resumed = jails.resolve("resumed");
    assertThat(prepareVm(agent, resumed)).hasBinaryContent(memory);

    int changed = 64 << 10;
    Arrays.fill(memory, 0, changed, (byte) 7);
    // Other file systems do not show which pages were written.
    boolean asDiff = List.of("ext4", "xfs", "btrfs").contains(Files.getFileStore(resumed).type());
    assertThat(pause(agent, resumed, memory, changed)).as("a diff").isEqualTo(asDiff);
    assertThat(prepareVm(agent, jails.resolve("here"))).hasBinaryContent(memory);

    var _ = vms.deleteVm(DeleteVmRequest.newBuilder().setName("web").setForce(true).build());
    assertThat(delete(elsewhere, "boot")).isTrue();
    await("the saves are deleted")
        .atMost(COLLECTED_MAX)
        .until(() -> sets.listSets(ListSetsRequest.getDefaultInstance()).getSetsCount() == 0);
  }

  /** Returns the path of the memory. */
  private static Path prepareVm(ManagedChannel agent, Path target) {
    var _ =
        VmServiceGrpc.newBlockingStub(agent)
            .prepareVm(
                PrepareVmRequest.newBuilder()
                    .setName("web")
                    .setTargetPath(target.toString())
                    .build());
    return target.resolve("memory");
  }

  /** Saves and releases the VM, and returns whether its VMM was asked for a diff. */
  private static boolean pause(ManagedChannel agent, Path directory, byte[] memory, int changed)
      throws IOException {
    var vms = VmServiceGrpc.newBlockingStub(agent);
    var request = SaveRunningVmRequest.newBuilder().setName("web").setSocket("api.socket");
    boolean diff;
    byte[] first = changed == 0 ? memory : Files.readAllBytes(directory.resolve("memory"));
    try (var vmm = new FakeFirecracker(directory, "api.socket", first)) {
      vmm.attach("disk");
      vmm.write(0, Arrays.copyOf(memory, changed));
      diff = vms.saveRunningVm(request.setAllowDiff(true).setRelease(true).build()).getDiff();
    }
    await("the save is durable")
        .atMost(COLLECTED_MAX)
        .ignoreException(StatusRuntimeException.class)
        .until(() -> vms.awaitVm(AwaitVmRequest.newBuilder().setName("web").build()).hasVm());
    return diff;
  }

  /** Registers another asset with the same bytes. */
  private static Asset register(Node node, String id, Asset same) {
    return stub(node)
        .registerAsset(
            RegisterAssetRequest.newBuilder()
                .setId(id)
                .setName(id)
                .setType(AssetType.ASSET_TYPE_ROOTFS)
                .setBackend(StorageBackend.STORAGE_BACKEND_LOCAL)
                .setLocation(same.getLocation())
                .setSizeBytes(same.getSizeBytes())
                .setChecksum(same.getChecksum())
                .putLabels("of", same.getId())
                .build())
        .getAsset();
  }

  private static List<Asset> find(Node node, String label, String value) {
    return stub(node)
        .listAssets(ListAssetsRequest.newBuilder().putLabelSelector(label, value).build())
        .getAssetsList();
  }

  private static String acquire(Node node, String id) {
    return stub(node)
        .acquireAsset(AcquireAssetRequest.newBuilder().setAssetId(id).setAcquiredBy("vm-1").build())
        .getLeaseId();
  }

  private static void release(Node node, String lease) {
    var _ = stub(node).releaseAsset(ReleaseAssetRequest.newBuilder().setLeaseId(lease).build());
  }

  private static boolean hasAgentElsewhere(Node node) {
    return PrefetchServiceGrpc.newBlockingStub(node.channel())
        .listHosts(ListHostsRequest.newBuilder().setHosts("agent").build())
        .getAgentsList()
        .stream()
        .anyMatch(agent -> agent.getConnected() && !agent.getNodeId().equals(node.id()));
  }

  private static Path prepare(
      AssetManagerServiceGrpc.AssetManagerServiceBlockingStub host, Path directory, String id) {
    return Path.of(
        host.prepareAssets(
                PrepareAssetsRequest.newBuilder()
                    .addAssetIds(id)
                    .setTargetPath(directory.toString())
                    .setPreparedFor("vm-1")
                    .build())
            .getAssetPathsOrThrow(id));
  }

  private static int leasesOn(Node node, String id) {
    return stub(node)
        .getAsset(GetAssetRequest.newBuilder().setId(id).build())
        .getAsset()
        .getReferenceCount();
  }

  private static boolean delete(Node node, String id) {
    return stub(node).deleteAsset(DeleteAssetRequest.newBuilder().setId(id).build()).getDeleted();
  }

  /** Collects assets that were not used for a second. Returns their ids. */
  private static List<String> collect(Node node) {
    GarbageCollectRequest unused =
        GarbageCollectRequest.newBuilder().setMaxAgeSeconds(1).setDeleteUnreferenced(true).build();
    return stub(node).garbageCollect(unused).getDeletedAssetsList().stream()
        .map(Asset::getId)
        .toList();
  }
}
