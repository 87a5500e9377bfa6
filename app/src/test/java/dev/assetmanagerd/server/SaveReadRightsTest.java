package dev.assetmanagerd.server;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.common.collect.Iterables;
import com.google.common.collect.Maps;
import com.google.protobuf.Message;
import dev.assetmanagerd.access.AccessTokens;
import dev.assetmanagerd.access.MethodAccessRule;
import dev.assetmanagerd.access.Role;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetManagerServiceGrpc;
import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.api.v1.ListAssetsRequest;
import dev.assetmanagerd.api.v1.PrepareAssetsRequest;
import dev.assetmanagerd.api.v1.UploadAssetMetadata;
import dev.assetmanagerd.api.v1.UploadAssetRequest;
import dev.assetmanagerd.api.v1.UploadAssetResponse;
import dev.assetmanagerd.client.NodeClient;
import dev.assetmanagerd.packing.v1.PackedChunk;
import dev.assetmanagerd.transfer.v1.DownloadAssetRequest;
import dev.assetmanagerd.transfer.v1.TransferServiceGrpc;
import dev.assetmanagerd.vm.v1.GetVmRequest;
import dev.assetmanagerd.vm.v1.VmServiceGrpc;
import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ManagedChannel;
import io.grpc.MethodDescriptor;
import io.grpc.netty.NettyChannelBuilder;
import io.grpc.stub.BlockingClientCall;
import io.grpc.stub.ClientCalls;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse.BodyHandlers;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/** With default options, only those who may prepare a VM get the bytes of its saves. */
@Tag("slow")
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
class SaveReadRightsTest {
  private static final String ROLES = "reader+consumer+producer+host+scheduler";
  private static final String REFUSAL = "holds the secrets of a VM";

  @RegisterExtension final Servers servers = new Servers();
  private final String outsider = AccessTokens.generate(new SecureRandom());
  private final String entitled = AccessTokens.generate(new SecureRandom());

  /** Random, so that a pack has these bytes as they are. */
  private final byte[] memory = SetFixture.bytes(1, 8 * SavesFixture.PAGE);

  private final String secret = new String(memory, 0, 24, ISO_8859_1);
  private TestNode node;
  private TestAgent agent;
  private Asset file;
  private String head;
  private int directories;

  /** The methods that gave out the secret, and those that refused it, as "PLACE METHOD". */
  private record Outcome(Set<String> gave, Set<String> refused) {}

  @BeforeAll
  void saveAVm(@TempDir Path directory) throws Exception {
    Path tokens =
        Files.write(
            directory.resolve("tokens"),
            List.of(
                AccessTokens.line("outsider", outsider, ROLES, Optional.empty()),
                AccessTokens.line("entitled", entitled, ROLES + "+snapshotter", Optional.empty())));
    node = servers.node(directory.resolve("node")).set("ACCESS_TOKENS_FILE", tokens);
    node.set("PULL_HOSTS", node.address()).start(); // no name becomes a public image
    agent = servers.agent(directory, "host", node).set("ACCESS_TOKENS_FILE", tokens).start();
    Path image = Files.createDirectory(directory.resolve("image"));
    Files.writeString(image.resolve("vmlinux"), "a kernel");
    node.run("set", "upload", "--shared", "vmlinux", "--id", "image", image.toString());
    HostFixture.soon(() -> node.run("vm", "create", "web", "--from", "image"));
    HostFixture.soon(
        () -> agent.run("vm", "prepare", "web", "--target", agent.lastVm().toString()));
    Files.write(agent.lastVm().resolve("disk"), memory);
    agent.run("vm", "save", "web", "disk", "--release");
    agent.run("vm", "wait", "web");
    Channel channel = as(entitled, node.port);
    var files = ListAssetsRequest.newBuilder().setType(AssetType.ASSET_TYPE_SNAPSHOT_FILE).build();
    file =
        Iterables.getOnlyElement(
            AssetManagerServiceGrpc.newBlockingStub(channel).listAssets(files).getAssetsList());
    var vm = GetVmRequest.newBuilder().setName("web").build();
    head = VmServiceGrpc.newBlockingStub(channel).getVm(vm).getVm().getHead().getId();
  }

  /** This shows that the requests of the next test would find a leak. */
  @Test
  @Order(1)
  void snapshotterGetsTheBytes() throws Exception {
    Outcome outcome =
        call(
            entitled,
            ApiProbes.methods().stream()
                .filter(method ->
                    Set.of("DownloadAsset", "PrepareAssets", "ReadBlob")
                        .contains(method.getBareMethodName()))
                .toList());

    assertThat(outcome.gave())
        .containsExactly(
            "agent DownloadAsset",
            "agent PrepareAssets",
            "node DownloadAsset",
            "node PrepareAssets",
            "node ReadBlob",
            "peer ReadBlob");
  }

  @Test
  void saveIsOpenOnlyWhileAChannelPointsToIt() throws Exception {
    var download =
        ApiProbes.methods().stream()
            .filter(method -> "DownloadAsset".equals(method.getBareMethodName()))
            .toList();
    node.run("channel", "move", "web/template", head);
    assertThat(call(outsider, download).gave()).contains("node DownloadAsset");

    node.run("channel", "move", "web/template", "image");

    assertThat(call(outsider, download).gave()).isEmpty();
    node.run("channel", "delete", "web/template");
  }

  @Test
  @Order(Order.DEFAULT + 1) // it ends by deleting the VM
  void noMethodGivesTheBytesToAllOtherRolesTogether() throws Exception {
    Outcome outcome =
        call(
            outsider,
            ApiProbes.methods().stream()
                .sorted(Comparator.comparingInt(SaveReadRightsTest::mayEndTheVm))
                .toList());

    assertThat(outcome.gave()).isEmpty();
    assertThat(outcome.refused())
        .as("also those that would give out a URL, digests of blocks, or a set with the file")
        .contains(
            "node SignDownload",
            "node FindBase",
            "agent FindBase",
            "node CreateSet",
            "node UploadSet");
    Channel channel = as(outsider, node.port);
    for (Asset asset :
        AssetManagerServiceGrpc.newBlockingStub(channel)
            .listAssets(ListAssetsRequest.getDefaultInstance())
            .getAssetsList()) {
      assertThat(download(channel, asset.getId())).as(asset.getId()).doesNotContain(secret);
    }
  }

  @Test
  void plainHttpNeedsTheSameRole() throws Exception {
    try (HttpClient http = HttpClient.newHttpClient()) {
      for (int port : List.of(node.port, agent.port)) {
        for (var caller : Map.of(outsider, 403, entitled, 200).entrySet()) {
          var request =
              HttpRequest.newBuilder(
                      URI.create("http://127.0.0.1:" + port + "/assets/" + file.getId()))
                  .header("authorization", "Bearer " + caller.getKey());
          assertThat(http.send(request.build(), BodyHandlers.discarding()).statusCode())
              .isEqualTo(caller.getValue());
        }
      }
    }
  }

  @Test
  void uploadCannotCopyFromASave() {
    Channel channel =
        NodeClient.withHeader(as(outsider, node.port), "assetmanager-checksum", file.getChecksum());
    BlockingClientCall<UploadAssetRequest, UploadAssetResponse> upload =
        ClientCalls.blockingClientStreamingCall(
            channel, AssetManagerServiceGrpc.getUploadAssetMethod(), CallOptions.DEFAULT);
    var metadata =
        UploadAssetMetadata.newBuilder().setName("copy").setType(AssetType.ASSET_TYPE_DISK_IMAGE);
    var copy =
        PackedChunk.newBuilder()
            .setBaseId(file.getId())
            .addRuns(PackedChunk.Run.newBuilder().setBaseOffset(0).setLength(file.getSizeBytes()));

    assertThatThrownBy(
            () -> {
              upload.write(UploadAssetRequest.newBuilder().setMetadata(metadata).build());
              upload.write(UploadAssetRequest.newBuilder().setPacked(copy).build());
              upload.halfClose();
              upload.read();
            })
        .hasMessageContaining(REFUSAL);
  }

  @Test
  void channelMakesASaveATemplateThatConsumersMayUse() throws Exception {
    node.run("channel", "move", "web/template", head);

    try {
      Path target = newDirectory(agent.port);
      var _ =
          AssetManagerServiceGrpc.newBlockingStub(as(outsider, agent.port))
              .prepareAssets(
                  PrepareAssetsRequest.newBuilder()
                      .addAssetIds("web/template")
                      .setTargetPath(target.toString())
                      .build());
      assertThat(target.resolve("disk")).hasBinaryContent(memory);
      assertThat(download(as(outsider, node.port), file.getId())).contains(secret);
    } finally {
      node.run("channel", "delete", "web/template");
    }

    HostFixture.soon(() ->
        assertThat(
                call(outsider, List.of(method(AssetManagerServiceGrpc.getPrepareAssetsMethod())))
                    .gave())
            .isEmpty());
  }

  private static int mayEndTheVm(MethodDescriptor<Message, Message> method) {
    MethodAccessRule rule = MethodAccessRule.of(method);
    return "DeleteVm".equals(method.getBareMethodName())
        ? 2
        : rule.changes() && rule.roles().contains(Role.SCHEDULER) ? 1 : 0;
  }

  /** Puts each name of the save into each text field of each method, at each port. */
  private Outcome call(String token, List<MethodDescriptor<Message, Message>> methods)
      throws Exception {
    Outcome outcome = new Outcome(new TreeSet<>(), new TreeSet<>());
    Map<String, Integer> ports =
        Map.of("node", node.port, "agent", agent.port, "peer", agent.raftPort);
    Map<String, Channel> channels =
        Map.copyOf(Maps.transformValues(ports, port -> as(token, port)));
    for (var method : methods) {
      for (var place : ports.entrySet()) {
        String name = place.getKey() + " " + method.getBareMethodName();
        for (Message named : requests(method)) {
          Path target = newDirectory(place.getValue());
          String answer =
              ApiProbes.call(channels.get(place.getKey()), method, completed(named, target));
          if (answer.contains(secret) || hasSecret(target)) {
            outcome.gave().add(name);
          } else if (answer.contains(REFUSAL)) {
            outcome.refused().add(name);
          } else if (answer.startsWith("UNIMPLEMENTED") || answer.contains("; the caller, ")) {
            break; // the method is not served here, or needs another role
          }
        }
      }
    }
    return outcome;
  }

  private List<Message> requests(MethodDescriptor<Message, Message> method) {
    Message empty = ApiProbes.prototype(method);
    List<Message> requests = new ArrayList<>(List.of(empty));
    if (!method.getFullMethodName().contains("Watch")) { // each call would last until its deadline
      Stream.of("web", "vm:web", head, file.getId(), file.getChecksum(), file.getLocation())
          .forEach(name -> requests.addAll(ApiProbes.withText(empty, name, 4)));
    }
    return requests;
  }

  /** Adds what a request needs besides the name of the save, at any depth that it already has. */
  private Message completed(Message request, Path target) {
    Map<String, Object> values =
        Map.of(
            "checksum",
            file.getChecksum(),
            "length",
            file.getSizeBytes(),
            "urgent",
            true,
            "ensure_local",
            true,
            "name",
            "copy",
            "target_path",
            target.toString());
    Message.Builder full = request.toBuilder();
    for (var field : request.getDescriptorForType().getFields()) {
      Object present = request.getAllFields().get(field);
      Object value = values.get(field.getName());
      if (present instanceof Message part) {
        full.setField(field, completed(part, target));
      } else if (present instanceof List<?> list && list.getFirst() instanceof Message part) {
        full.setRepeatedField(field, 0, completed(part, target));
      } else if (present == null
          && value != null
          && !field.isRepeated()
          && field.getRealContainingOneof() == null) {
        full.setField(field, value);
      }
    }
    return full.build();
  }

  private Path newDirectory(int port) {
    Path jails = port == node.port ? node.directory.resolve("jails") : agent.lastVm().getParent();
    return jails.resolve("copy-" + directories++);
  }

  private boolean hasSecret(Path directory) throws Exception {
    for (Path one : Files.exists(directory) ? LiveStore.entries(directory) : List.<Path>of()) {
      if (Files.isRegularFile(one) && Files.readString(one, ISO_8859_1).contains(secret)) {
        return true;
      }
    }
    return false;
  }

  private static String download(Channel channel, String id) {
    return ApiProbes.call(
        channel,
        method(TransferServiceGrpc.getDownloadAssetMethod()),
        DownloadAssetRequest.newBuilder().setId(id).build());
  }

  @SuppressWarnings("unchecked") // all methods take and give messages
  private static MethodDescriptor<Message, Message> method(MethodDescriptor<?, ?> method) {
    return (MethodDescriptor<Message, Message>) method;
  }

  private Channel as(String token, int port) {
    ManagedChannel channel =
        NettyChannelBuilder.forAddress("127.0.0.1", port).usePlaintext().build();
    servers.add(channel::shutdownNow);
    return NodeClient.withHeader(channel, "authorization", "Bearer " + token);
  }
}
