package dev.assetmanagerd.clustertests;

import static dev.assetmanagerd.process.FailPoint.BUILD_AFTER_STARTED;
import static dev.assetmanagerd.process.FailPoint.UPLOAD_AFTER_RESERVE;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import com.google.common.io.Closer;
import dev.assetmanagerd.clustertests.builderd.BuilderdStandIn;
import dev.assetmanagerd.clustertests.chaos.agent.AgentProcess;
import dev.assetmanagerd.clustertests.chaos.nemesis.MachineSlowdown;
import dev.assetmanagerd.clustertests.metald.Guest;
import dev.assetmanagerd.clustertests.metald.MetaldConnection;
import dev.assetmanagerd.clustertests.metald.MetaldStandIn;
import dev.assetmanagerd.clustertests.metald.MetaldStandIn.Vm;
import dev.assetmanagerd.clustertests.network.Shell;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.MethodOrderer;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestMethodOrder;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/**
 * metald asks its agent for a container image, builderd builds it, and a guest under QEMU serves
 * it. Both programs are stand-ins. Neither repeats a call.
 */
@Tag("slow")
@Timeout(420)
@TestMethodOrder(MethodOrderer.OrderAnnotation.class)
final class ContainerVmsTest {
  private static final String KERNEL =
      Objects.requireNonNullElse(System.getenv("ASSETMANAGERD_TEST_KERNEL"), "");

  /** Enough for a slow machine, but not for waiting five minutes for a lost upload. */
  private static final Duration PATIENCE = Duration.ofMinutes(2);

  /** Gives each of metald's calls that long. */
  private static final MachineSlowdown PACE = new MachineSlowdown(24);

  @RegisterExtension static final Clusters CLUSTERS = new Clusters();

  private static final Closer PROCESSES = Closer.create();
  private static Path work;
  private static BuilderdStandIn builderd;
  private static TestCluster cluster;
  private static MetaldStandIn metald;

  @BeforeAll
  static void start(@TempDir Path directory) throws IOException {
    work = directory;
    assumeTrue(!KERNEL.isEmpty(), "needs QEMU, busybox and ASSETMANAGERD_TEST_KERNEL");
    Path logs = Path.of("target", "clusters");
    builderd = BuilderdStandIn.start(logs.resolve("ContainerVmsTest-builderd.log"));
    PROCESSES.register(builderd::close);
    cluster =
        CLUSTERS.start(
            3,
            options ->
                options
                    .withFailPoints()
                    .with("BUILDERD_ENABLED", "true")
                    .with("BUILDERD_ENDPOINT", builderd.endpoint()));
    AgentProcess agent =
        AgentProcess.unsupervised(cluster, cluster.jailerDirectory().resolveSibling("agent"));
    PROCESSES.register(agent::close);
    Cli.ok(cluster.nodes(), "asset upload --type kernel " + KERNEL);
    metald = new MetaldConnection(agent.uri(), PACE).standIn(cluster.jailerDirectory());
    await("the agent answers")
        .atMost(PATIENCE)
        .ignoreExceptions()
        .until(() -> !metald.findKernel().isEmpty());

    // builderd's kernels are newer than the operator's, and a VM that got one would not boot.
    builderd.behave(now -> now.addUploadTo(agent.uri().getAuthority()).setBundlesKernel(true));
    builderd.uploadSamples();
    assertThat(Cli.ok(cluster.nodes(), "asset list")).contains("rootfs.ext4");
  }

  @AfterAll
  static void stop() throws IOException {
    PROCESSES.close();
  }

  @Test
  @Order(1)
  void missingImageIsBuiltAndItsContainerAnswers() throws IOException {
    nextBuildsServe("first");

    assertContainerServes(metald.create("web:1"), "first");
  }

  @Test
  @Order(2)
  void rebuiltImageIsServedUntilItIsRolledBack() throws IOException {
    String first = metald.findImage("web:1");
    nextBuildsServe("second");

    Cli.ok(cluster.nodes(), "image rebuild web:1");
    await("VMs get the new build")
        .atMost(PATIENCE)
        .until(() -> !metald.findImage("web:1").equals(first));
    assertContainerServes(metald.create("web:1"), "second");

    Cli.ok(cluster.nodes(), "image rollback web:1");
    assertContainerServes(metald.create("web:1"), "first");
  }

  @Test
  @Order(3)
  void containerAnswersThoughTheLeaderDiesDuringItsBuild() throws Exception {
    nextBuildsServe("without the leader");
    Node leader = cluster.leader();
    cluster.failAt(leader, BUILD_AFTER_STARTED, FailAction.HALT);

    Future<Vm> vm = createMeanwhile("leader:1");
    cluster.awaitHalt(leader, BUILD_AFTER_STARTED);
    cluster.clearFailPoint(leader, BUILD_AFTER_STARTED);

    assertThat(vm).succeedsWithin(PATIENCE);
    cluster.start(leader);
    assertContainerServes(vm.get(), "without the leader");
  }

  @Test
  @Order(4)
  void containerAnswersThoughAFollowerDiesDuringItsUpload() throws Exception {
    nextBuildsServe("without a follower");
    cluster.awaitReady();
    List<Node> nodes = cluster.nodes();
    nodes.forEach(node -> cluster.failAt(node, UPLOAD_AFTER_RESERVE, FailAction.PAUSE));

    Future<Vm> vm = createMeanwhile("follower:1");
    Node receiver =
        await("a node receives the upload")
            .atMost(PATIENCE)
            .until(
                () ->
                    nodes.stream()
                        .filter(one -> cluster.isHit(one, UPLOAD_AFTER_RESERVE))
                        .findAny(),
                Optional::isPresent)
            .orElseThrow();
    List<Node> others = nodes.stream().filter(node -> node != receiver).toList();
    others.forEach(node -> cluster.clearFailPoint(node, UPLOAD_AFTER_RESERVE));
    await("it is a follower")
        .atMost(PATIENCE)
        .untilAsserted(() -> Cli.ok(others, "cluster transfer --to " + others.getFirst().id()));
    cluster.kill(receiver);

    assertThat(vm).succeedsWithin(PATIENCE);
    assertContainerServes(vm.get(), "without a follower");
  }

  private static void nextBuildsServe(String page) {
    String image = work.resolve(page + ".ext4").toString();
    var _ = Shell.run(List.of("pull/make-web-image", image, page, KERNEL));
    builderd.behave(now -> now.setArtifactFile(image));
  }

  private static Future<Vm> createMeanwhile(String image) {
    FutureTask<Vm> vm = new FutureTask<>(() -> metald.create(image));
    Thread.startVirtualThread(vm);
    return vm;
  }

  /** Boots the VM, visits its container, and deletes it. */
  private static void assertContainerServes(Vm vm, String page) throws IOException {
    List<String> leases;
    try (Guest guest = new Guest(vm)) {
      leases = metald.lease(vm);
      assertThat(guest.get("/cgi-bin/show")).isEqualTo(page + " MODE=production in /www");
    }
    metald.delete(vm, leases);
  }
}
