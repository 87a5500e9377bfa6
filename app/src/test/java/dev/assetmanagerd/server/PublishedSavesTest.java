package dev.assetmanagerd.server;

import static dev.assetmanagerd.server.HostFixture.ok;
import static dev.assetmanagerd.server.HostFixture.soon;
import static dev.assetmanagerd.server.SetFixture.vm;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;

import dev.assetmanagerd.rootfs.TestShell;
import dev.assetmanagerd.testsupport.FakeFirecracker;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/** What PublishSnapshot of 0.4.0 has written still uploads and resumes. See make-published.sh. */
@Tag("slow")
class PublishedSavesTest {
  @RegisterExtension final Servers servers = new Servers();
  @TempDir Path directory;
  private TestNode node;
  private TestAgent agent;

  @BeforeEach
  void unpack() throws Exception {
    try (InputStream tar = ReleasedData.open("level-11-published.tar.gz")) {
      Files.copy(tar, directory.resolve("fixture.tar.gz"));
    }
    var _ = TestShell.run(directory, "tar -xzf fixture.tar.gz");
    node = servers.node(directory).with("CLUSTER_ID=fixture", "GC_ENABLED=false");
    agent =
        servers
            .agent(directory, "agent", node)
            .set("HOST_ID", "h1")
            .set("CLUSTER_ID", "fixture")
            .set("CACHE_DIR", directory.resolve("agent-cache").toString());
  }

  @Test
  void pendingSnapshotsOutliveTheirParentsAndResumeElsewhere() throws Exception {
    node.launch().awaitReady();
    for (String one : List.of("packed-false", "packed-true")) {
      for (String id : List.of(one + "-1", one + ".set", one + ".kernel")) {
        node.run("asset", "delete", id, "--force");
        node.run("asset", "purge", id);
      }
    }
    agent.start();
    soon(() -> assertThat(pending()).containsExactly("loser"));

    TestAgent other =
        servers.agent(directory, "other", node).set("CLUSTER_ID", "fixture").start().awaitState();
    for (String one : List.of("packed-false", "packed-true")) {
      ok(other.prepare(one + "-2"));
      assertMemory(other.lastVm(), one + "-2", one + "-1");
      assertThat(other.lastVm().resolve("vmlinux")).hasContent("kernel of " + one);
    }
    other.run("vm", "create", "adopted", "--from=packed-false-2");
    ok(VmFixture.prepareVm(other, "adopted", "adopted", ""));
    assertMemory(vm(other, "adopted"), "packed-false-2", "packed-false-1");

    assertThat(node.run("vm", "get", "web")).contains("published");
    ok(VmFixture.prepareVm(other, "web", "web", ""));
    assertMemory(vm(other, "web"), "web-3", "web-1");
    byte[] memory = Files.readAllBytes(vm(other, "web/memory"));
    try (var vmm = new FakeFirecracker(vm(other, "web"), "api.socket", memory)) {
      vmm.write(4096, page("web-4").getBytes(UTF_8));
      other.run("vm", "save", "web", "--socket=api.socket", "--allow-diff", "--release");
    }
    ok(VmFixture.prepareVm(agent, "web", "web", ""));
    assertMemory(vm(agent, "web"), "web-3", "web-4");
    assertThat(VmFixture.get(agent, "web").toString()).contains("\"keep\":3", "\"team\":\"a\"");
  }

  @Test
  void pendingSnapshotResumesInAnOutageAndItsLeaseCanBeReleased() throws Exception {
    node.launch().awaitReady();
    node.stop();
    agent.set("OFFLINE_STARTS", "3650d").start(); // its last contact was when the fixture was made

    ok(agent.prepare("vm:web"));
    assertMemory(agent.lastVm(), "web-3", "web-1");
    // The agent records the release at once, though it cannot confirm it without the cluster.
    var _ =
        agent.call(
            "assetmanagerd.lease.v1.LeaseService/ReleaseHolder",
            "{\"acquiredBy\": \"released\"}",
            Map.of("Connect-Timeout-Ms", "2000"));

    node.launch().awaitReady();
    soon(() -> assertThat(pending()).containsExactly("loser"));
    assertThat(node.run("gc", "explain", "kept")).contains("1 lease holds it");
    assertThat(node.run("gc", "explain", "released")).doesNotContain("lease holds it");
  }

  @Test
  void rejectedSnapshotsStayOnTheirHostAndDoubtsAreRepeated() throws Exception {
    node.launch().awaitReady();
    node.run("vm", "delete", "ended");
    agent.start();
    soon(() -> assertThat(pending()).containsExactlyInAnyOrder("loser", "ended-2"));
    soon(() ->
        assertThat(agent.run("vm", "pending", "-o", "json")).contains("split-2", "was deleted"));

    String target = vm(agent, "rescued").toString();
    agent.run("asset", "prepare", "loser", "--target=" + target);
    agent.run("vm", "create", "rescued", "--directory=" + target);
    agent.run("vm", "save", "rescued", "memory", "--assume-consistent", "--release");
    agent.run("vm", "discard", "loser");
    ok(VmFixture.prepareVm(agent, "rescued", "again", ""));
    assertMemory(vm(agent, "again"), "loser", "split-1");

    assertThat(VmFixture.warnings(VmFixture.prepareVm(agent, "doubtful", "doubtful", "")))
        .contains("SAVE_DOUBTFUL");
  }

  private List<String> pending() {
    return agent.run("vm", "pending", "-o", "name").lines().toList();
  }

  private static String page(String text) {
    return "%-4096s".formatted(text);
  }

  private static void assertMemory(Path vm, String first, String second) {
    assertThat(vm.resolve("memory")).hasContent(page(first) + page(second));
  }
}
