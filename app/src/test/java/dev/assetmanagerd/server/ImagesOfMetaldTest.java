package dev.assetmanagerd.server;

import static org.assertj.core.api.Assertions.assertThat;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.List;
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

  /** Also after a restart of the agent. */
  private void assertAnswerOutlastsOutage(TestAgent agent, String request, String... ids)
      throws Exception {
    soon(() -> assertThat(query(agent, request)).containsExactly(ids));
    // The stream is in order, so the agent has all earlier changes once it has this one.
    String marker = "marker-" + UUID.randomUUID();
    upload(marker, 10, "--type=initrd");
    prepare(agent, marker);
    node.run("asset", "delete", "--yes", "--force", marker);
    soon(() -> assertThat(agent.savedIds()).doesNotContain(marker));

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
            query(
                agent,
                KERNEL.replace("}", ", \"arch\": \"%s\"}".formatted(arm ? "x86_64" : "aarch64"))))
        .containsExactly("foreign");
  }
}
