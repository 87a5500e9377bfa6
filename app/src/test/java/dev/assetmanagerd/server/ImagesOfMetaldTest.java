package dev.assetmanagerd.server;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** An agent gives metald the same kernel and image during an outage as before it. */
@Tag("slow")
final class ImagesOfMetaldTest extends HostFixture {
  private static final String IMAGE =
      "{\"type\": \"ASSET_TYPE_ROOTFS\", \"labelSelector\": {\"docker_image\": \"app:1\"}}";
  private static final String KERNEL = "{\"type\": \"ASSET_TYPE_KERNEL\"}";
  private static final String[] NAMED = {"--type=rootfs", "--label=docker_image=app:1"};

  private static List<String> query(TestAgent agent, String request) throws Exception {
    return ok(agent.assets("QueryAssets", request)).getAsJsonArray("assets").asList().stream()
        .map(asset -> asset.getAsJsonObject().get("id").getAsString())
        .toList();
  }

  /** The stream is in order, so the agent has all earlier changes once it has a new one. */
  private void awaitChanges(TestAgent agent) throws Exception {
    String marker = "marker-" + UUID.randomUUID();
    upload(marker, 10, "--type=initrd");
    prepare(agent, marker);
    node.run("asset", "delete", "--yes", "--force", marker);
    soon(() -> assertThat(agent.savedIds()).doesNotContain(marker));
  }

  /** Also after a restart of the agent. */
  private void assertAnswerOutlastsOutage(TestAgent agent, String request, String... ids)
      throws Exception {
    soon(() -> assertThat(query(agent, request)).containsExactly(ids));
    awaitChanges(agent);

    cutOff(agent);
    assertThat(query(agent, request)).containsExactly(ids);
    assertThat(query(agent.start(), request)).containsExactly(ids);
    network.heal();
    soon(() -> assertThat(agent.metric("assetmanager_agent_connected")).isOne());
  }

  /** The header of an ELF file, which names no architecture in its labels. */
  private static byte[] kernelFor(int machine, int version) {
    ByteBuffer elf = ByteBuffer.allocate(4096).order(ByteOrder.LITTLE_ENDIAN);
    elf.put(new byte[] {0x7f, 'E', 'L', 'F', 2, 1, 1})
        .putShort(16, (short) 2)
        .putShort(18, (short) machine);
    return elf.putInt(4000, version).array();
  }

  @Test
  void repeatedUploadsAndRollbacksCountOffline() throws Exception {
    TestAgent agent = agent("images");
    byte[] first = upload("z-first", 100, NAMED);
    upload("a-second", 100, NAMED);
    prepare(agent, "z-first");
    prepare(agent, "a-second");
    assertThat(query(agent, IMAGE)).containsExactly("a-second", "z-first");

    upload("z-first", first, NAMED);
    assertAnswerOutlastsOutage(agent, IMAGE, "z-first", "a-second");
    node.run("image", "rollback", "app:1");
    assertAnswerOutlastsOutage(agent, IMAGE, "a-second");
  }

  @Test
  void earlierImageOnAHostDoesNotReplaceACollectedOne() throws Exception {
    TestAgent agent = agent("outdated");
    String[] named = {"--type=rootfs", "--label=docker_image=app:2"};
    upload("running", 100, named);
    prepare(agent, "running");
    acquire(agent, "running", "vm");
    upload("unused", 100, named);
    ok(
        node.call(
            "asset.v1.AssetManagerService/GarbageCollect",
            "{\"deleteUnreferenced\": true}",
            Map.of("Assetmanager-Any-Age", "true")));
    awaitChanges(agent);

    String request = IMAGE.replace("app:1", "app:2");
    assertThat(ok(agent.assets("QueryAssets", request)).has("assets")).isFalse();
    cutOff(agent);
    assertThat(agent.assets("QueryAssets", request).body())
        .contains("this host has no asset that matches");
  }

  @Test
  void hostGetsNeitherAKernelOfAnotherArchitectureNorOneOfBuilderdFirst() throws Exception {
    boolean arm = System.getProperty("os.arch").equals("aarch64");
    int own = arm ? 183 : 62;
    TestAgent agent = agent("kernels");
    upload("own", kernelFor(own, 1));
    upload("bundled-1", kernelFor(own, 2), "--type=kernel", "--created-by=builderd");
    upload("bundled-2", kernelFor(own, 3), "--type=kernel", "--created-by=builderd");
    upload("foreign", kernelFor(arm ? 62 : 183, 4));
    node.run("channel", "move", "metald/kernel", "foreign");
    for (String id : List.of("own", "bundled-1", "bundled-2", "foreign")) {
      prepare(agent, id);
    }

    assertAnswerOutlastsOutage(agent, KERNEL, "own", "bundled-1", "bundled-2");
    assertThat(
            node.call(
                    "assetmanagerd.channel.v1.ChannelService/MoveChannel",
                    "{\"name\": \"metald/kernel\", \"assetId\": \"own\"}")
                .body())
        .contains("failed_precondition", "metald/kernel/" + (arm ? "arm64" : "amd64"));
    assertThat(
            node.call(
                    "assetmanagerd.channel.v1.ChannelService/MoveChannel",
                    "{\"name\": \"metald/kernel/x86_64\", \"assetId\": \"own\"}")
                .body())
        .contains("invalid_argument", "metald/kernel/amd64");
    node.run("channel", "move", "metald/kernel/" + (arm ? "arm64" : "amd64"), "bundled-2");
    assertAnswerOutlastsOutage(agent, KERNEL, "bundled-2", "own", "bundled-1");
    assertThat(
            query(
                agent,
                KERNEL.replace("}", ", \"arch\": \"%s\"}".formatted(arm ? "x86_64" : "aarch64"))))
        .containsExactly("foreign");
  }
}
