package dev.assetmanagerd.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.common.collect.Iterables;
import dev.assetmanagerd.access.AccessTokens;
import dev.assetmanagerd.agent.v1.BlobServiceGrpc;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetManagerServiceGrpc;
import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.api.v1.ListAssetsRequest;
import dev.assetmanagerd.api.v1.PrepareAssetsRequest;
import dev.assetmanagerd.api.v1.RegisterAssetRequest;
import dev.assetmanagerd.client.NodeClient;
import dev.assetmanagerd.node.v1.ReadCachedBlobRequest;
import dev.assetmanagerd.process.RecentLogBuffer;
import dev.assetmanagerd.set.v1.CreateSetRequest;
import dev.assetmanagerd.set.v1.SetServiceGrpc;
import io.grpc.Channel;
import io.grpc.ManagedChannel;
import io.grpc.netty.NettyChannelBuilder;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.util.Optional;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.api.parallel.Isolated;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Nobody gets the bytes of a VM without a record. */
@Tag("slow")
@Isolated
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
class VmReadsTest {
  @RegisterExtension final Servers servers = new Servers();
  private final String producer = AccessTokens.generate(new SecureRandom());
  private final String thief = AccessTokens.generate(new SecureRandom());
  private final String orchestrator = AccessTokens.generate(new SecureRandom());
  private TestNode node;
  private TestAgent agent;
  private ManagedChannel toNode;
  private Asset file;

  @BeforeAll
  void saveAVm(@TempDir Path directory) throws Exception {
    Path tokens =
        Files.writeString(
            directory.resolve("tokens"),
            AccessTokens.line("builder", producer, "producer", Optional.empty())
                + "\n"
                + AccessTokens.line("local", orchestrator, "consumer+snapshotter", Optional.empty())
                + "\n"
                + AccessTokens.line("thief", thief, "host+snapshotter", Optional.empty()));
    node = servers.node(directory.resolve("node")).set("ACCESS_TOKENS_FILE", tokens).start();
    agent = servers.agent(directory, "host", node).set("ACCESS_TOKENS_FILE", tokens).start();
    toNode = channel(node.port);
    Path image = Files.createDirectory(directory.resolve("image"));
    Files.writeString(image.resolve("vmlinux"), "a kernel");
    node.run("set", "upload", "--shared", "vmlinux", "--id", "image", image.toString());
    file = save("web");
  }

  private Asset save(String vm) throws Exception {
    Path jail = agent.lastVm().resolveSibling(vm);
    HostFixture.soon(() -> node.run("vm", "create", vm, "--from", "image"));
    HostFixture.soon(() -> agent.run("vm", "prepare", vm, "--target", jail.toString()));
    Files.writeString(jail.resolve("disk"), "the disk of " + vm);
    agent.run("vm", "save", vm, "disk", "--release");
    var files = ListAssetsRequest.newBuilder().setType(AssetType.ASSET_TYPE_SNAPSHOT_FILE).build();
    return Iterables.find(
        AssetManagerServiceGrpc.newBlockingStub(toNode).listAssets(files).getAssetsList(),
        one -> file == null || !one.getId().equals(file.getId()));
  }

  private ManagedChannel channel(int port) {
    ManagedChannel channel =
        NettyChannelBuilder.forAddress("127.0.0.1", port).usePlaintext().build();
    servers.add(channel::shutdownNow);
    return channel;
  }

  private String trail(String method) {
    return node.run("audit", "list", "--id", "web", "--method", method, "-o", "json");
  }

  @Test
  void prepareOfASaveIsInTheTrail() {
    node.run(
        "asset",
        "prepare",
        file.getId(),
        "--target",
        node.directory.resolve("jails/copy").toString());
    assertThat(trail("PrepareAssets")).contains("\"caller\": \"anonymous\",");

    agent.run("asset", "prepare", "vm:web", "--target", agent.lastVm().toString());
    HostFixture.soon(() -> assertThat(trail("PrepareAssets")).contains("anonymous via "));
  }

  /** Staging may have given the files' owner copies of the save by then. */
  @Test
  void prepareThatFailsWhileStagingIsRecorded() throws Exception {
    Path target = agent.lastVm().resolveSibling("blocked");
    RecentLogBuffer log = LogCapture.start(servers);
    var request =
        PrepareAssetsRequest.newBuilder().addAssetIds("vm:web").setTargetPath(target.toString());
    Files.createDirectories(target.resolve("disk"));
    var asOrchestrator =
        AssetManagerServiceGrpc.newBlockingStub(
            NodeClient.withHeader(channel(agent.port), "authorization", "Bearer " + orchestrator));

    assertThatThrownBy(() -> asOrchestrator.prepareAssets(request.build()))
        .hasMessageContaining("is a directory");

    assertThat(log.text().lines())
        .anyMatch(line -> line.contains("token:local") && line.contains("checksum"));
  }

  @ParameterizedTest
  @ValueSource(booleans = {false, true})
  void hostThatReadsAnyRangeOfASaveIsInTheLog(boolean fromPeer) {
    RecentLogBuffer log = LogCapture.start(servers);
    var range =
        ReadCachedBlobRequest.newBuilder()
            .setAssetId(file.getId())
            .setChecksum(file.getChecksum())
            .setOffset(1)
            .setLength(2)
            .setUrgent(true)
            .build();
    Channel host =
        NodeClient.withHeader(
            fromPeer ? channel(agent.raftPort) : toNode, "authorization", "Bearer " + thief);

    for (int i = 0; i < 2; i++) {
      BlobServiceGrpc.newBlockingStub(host)
          .withDeadlineAfter(1, TimeUnit.MINUTES)
          .readBlob(range)
          .forEachRemaining(chunk -> {});
    }

    assertThat(log.text().lines().filter(line -> line.contains("token:thief")))
        .singleElement()
        .asString()
        .contains("ReadBlob", file.getChecksum());
  }

  @Test
  void uploadThatCopiesFromASaveIsInTheTrail() throws Exception {
    Path copy = node.directory.resolve("copy");
    node.run("asset", "download", file.getId(), "--to", copy.toString());

    node.run(
        "asset",
        "upload",
        copy.toString(),
        "--type",
        "disk-image",
        "--id",
        "copy",
        "--base",
        file.getId());

    assertThat(trail("UploadAsset")).contains(file.getId());
    node.run("asset", "delete", "copy", "--force");
  }

  @Test
  void setThatTakesAFileOfASaveIsInTheTrail() {
    var request = CreateSetRequest.newBuilder().setId("borrowed");
    request
        .getManifestBuilder()
        .addVariantsBuilder()
        .addFilesBuilder()
        .setName("disk")
        .setAssetId(file.getId());

    var _ = SetServiceGrpc.newBlockingStub(toNode).createSet(request.build());

    assertThat(trail("CreateSet")).contains(file.getId());
    node.run("asset", "delete", "borrowed", "--force");
  }

  @Test
  void producerCannotRegisterTheBlobOfASaveEvenAfterItsDeletion() throws Exception {
    var request =
        RegisterAssetRequest.newBuilder()
            .setName("copy")
            .setType(AssetType.ASSET_TYPE_DISK_IMAGE)
            .setLocation(save("other").getLocation())
            .build();
    var asProducer =
        AssetManagerServiceGrpc.newBlockingStub(
            NodeClient.withHeader(toNode, "authorization", "Bearer " + producer));

    assertThatThrownBy(() -> asProducer.registerAsset(request))
        .hasMessageContaining("secrets of a VM");
    node.run("vm", "delete", "other");
    assertThatThrownBy(() -> asProducer.registerAsset(request))
        .hasMessageContaining("secrets of a VM");
  }
}
