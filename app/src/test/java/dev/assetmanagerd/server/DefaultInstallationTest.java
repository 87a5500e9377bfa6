package dev.assetmanagerd.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import dev.assetmanagerd.base.DurableFiles;
import dev.assetmanagerd.testsupport.Fault;
import dev.assetmanagerd.testsupport.FaultProxy;
import dev.assetmanagerd.testsupport.ProxiedRequest;
import dev.assetmanagerd.testsupport.RealServer;
import dev.assetmanagerd.testsupport.TestJvm;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.regex.Pattern;
import org.assertj.core.api.ThrowingConsumer;
import org.awaitility.core.ThrowingRunnable;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;
import org.junit.jupiter.api.io.TempDir;

/** Three nodes on S3, with no backup configured, survive a mistyped store and their own loss. */
@Tag("slow")
@Timeout(900)
class DefaultInstallationTest {

  @RegisterExtension final Servers servers = new Servers();
  @TempDir Path directory;
  private List<TestNode> nodes;
  private FaultProxy store;
  private TestAgent host;

  @BeforeEach
  void configure() throws IOException {

    store = servers.add(FaultProxy.start(RealServer.MINIO.shared().endpoint()));
    String bucket = RealServer.MINIO.shared().newBucket();
    nodes = servers.cluster(directory, "n0", "n1", "n2");
    for (TestNode node : nodes) {
      node.storePoll = Duration.ofSeconds(1);
      node.useBucket(store.endpoint(), bucket)
          .with("S3_PREFIX=prod", "BUILDERD_ENABLED=false", "SHUTDOWN_TIMEOUT=100ms")
          .with("ELECTION_TIMEOUT_MIN=4s", "ELECTION_TIMEOUT_MAX=8s")
          .unset("BACKUP_IN_STORE");
    }
    host = servers.agent(directory, "host", nodes.getFirst());
  }

  @AfterEach
  void stopAll() throws Exception {

    host.stop();
    onAllNodes(TestNode::stop);
  }

  @Test
  void imagesChannelsAndVmsSurviveAnOutageAWrongStoreAndTheLossOfAllNodes() throws Exception {
    startCluster();
    fill();
    interruptTheStore();
    mistypeThePrefixOf(nodes.get(2));
    loseAllNodes();
    followTheGuide();

    soon(() -> assertThat(VmFixture.begin(host, "web", "two")).isEqualTo("resume saved"));
    assertThat(run("asset get linux/stable -o json")).contains("payments");
    TestAgent fresh = servers.agent(directory, "fresh", nodes.get(1)).start();
    soon(() -> assertThat(fresh.kernel("linux/stable")).asString().isEqualTo("a kernel"));
  }

  private void fill() throws Exception {
    Path image = Files.createDirectories(directory.resolve("image"));
    Path kernel = Files.writeString(image.resolve("vmlinux"), "a kernel");
    Files.writeString(image.resolve("disk"), "a disk");
    run("asset upload --id linux --type kernel --label team=payments " + kernel);
    run("channel move linux/stable linux");
    run("set upload --shared vmlinux --id image " + image);
    double changed = (double) Instant.now().getEpochSecond();
    run("vm create web --from image");
    host.start();
    soon(() -> HostFixture.ok(host.prepare("linux/stable")));
    soon(() -> assertThat(host.savedIds()).contains("linux"));
    soon(() ->
        assertThat(nodes)
            .anySatisfy(node ->
                assertThat(
                        MetricsPage.of(node)
                            .value("assetmanager_backup_last_success_timestamp_seconds"))
                    .isGreaterThan(changed)));
  }

  private void interruptTheStore() {
    store.inject(request -> true, 1, new Fault.Status(403));
    soon(() ->
        assertThat(upgradeCheck()).contains("n0: ", "n1: ", "n2: ", "3 answer and are ready"));
    store.heal();
    soon(() -> run("cluster upgrade-check"));
  }

  private void mistypeThePrefixOf(TestNode wrong) throws Exception {
    wrong.set("S3_PREFIX", "prdo");
    assertThat(runOnHostOf(wrong, "node check-store --own", 5)).contains("wrong store");
    wrong.launch();
    wrong.set("S3_PREFIX", "prod");

    soon(() -> assertThat(upgradeCheck()).contains(wrong.id + ": wrong store"));
    assertThat(wrong.get(wrong.port, "/readyz").body()).contains("wrong store");
    String file = Files.writeString(directory.resolve("new"), "new bytes").toString();
    for (String way : List.of("--name=streamed", "--direct")) {
      assertThatThrownBy(() -> wrong.run("asset", "upload", "--type=kernel", way, file))
          .hasMessageContaining("unavailable");
    }
    run("asset upload --id other --type kernel " + file);
    TestAgent stranded = servers.agent(directory, "stranded", wrong).start();
    soon(() -> assertThat(stranded.kernel("other")).asString().isEqualTo("new bytes"));
    stranded.stop();

    soon(() -> {
      run("cluster transfer --to " + wrong.id);
      assertThatThrownBy(() -> run("store repair")).hasMessageContaining("still in use");
    });
    // This needs a leader with the right store.
    soon(() -> assertThat(run("store repair")).contains("the blobs of all assets"));
    soon(() -> VmFixture.begin(host, "web", "one"));
    VmFixture.pause(host, "one", "saved");
    HostFixture.ok(VmFixture.call(host, "Save", "web", VmFixture.PAUSED + VmFixture.RELEASE));
    soon(() -> HostFixture.ok(VmFixture.call(host, "Await", "web", "")));
    assertThat(store.requests())
        .filteredOn(
            request -> request.path().contains("/prdo/") && !request.path().contains("/.probe/"))
        .extracting(ProxiedRequest::method)
        .isSubsetOf("GET", "HEAD");
  }

  private void loseAllNodes() throws Exception {
    onAllNodes(this::wipe);
    startCluster();

    soon(() -> assertThat(run("cluster status -o json")).contains("backup restore store://"));
    soon(() ->
        assertThat(VmFixture.call(host, "Get", "other", "").body()).contains("backup restore"));
    assertThat(host.kernel("linux/stable")).asString().isEqualTo("a kernel");
  }

  /** Runs the program's commands from the guide. This test stands in for systemd. */
  private void followTheGuide() throws Exception {
    String guide = Files.readString(Path.of("../docs/operations/disaster-recovery.md"));
    List<String> commands =
        Pattern.compile("(?m)^ *assetmanagerd (.*)$")
            .matcher(
                guide.substring(
                    guide.indexOf("## All nodes are lost"), guide.indexOf("assetmanagerd vm get")))
            .results()
            .map(line -> line.group(1))
            .toList();
    onAllNodes(this::wipe);
    onAllNodes(
        node -> assertThat(runOnHostOf(node, commands.getFirst(), 0)).contains("is restored"));
    nodes.forEach(node -> node.set("GC_ENABLED", "false"));
    startCluster();
    commands.stream().skip(1).forEach(command -> soon(() -> run(command)));
    assertThat(run("store repair")).contains("the blobs of all assets");
  }

  private void startCluster() throws Exception {
    TestNode.launch(nodes);
    nodes.forEach(TestNode::awaitHighestLevel);
  }

  private void wipe(TestNode node) throws IOException {
    node.stop();
    DurableFiles.deleteRecursively(node.directory);
  }

  private void onAllNodes(ThrowingConsumer<TestNode> action) throws Exception {
    CompletableFuture.allOf(
            nodes.stream()
                .map(node ->
                    CompletableFuture.runAsync(
                        () -> action.accept(node), task -> new Thread(task).start()))
                .toArray(CompletableFuture[]::new))
        .get();
  }

  /** For commands that read the node's environment variables. */
  private String runOnHostOf(TestNode node, String command, int exitCode) throws Exception {
    List<String> words =
        new ArrayList<>(
            TestJvm.command(
                TestJvm.QUICK, "-cp", System.getProperty("java.class.path"), Main.class.getName()));
    words.addAll(List.of(command.split(" ", -1)));
    ProcessBuilder builder = new ProcessBuilder(words).redirectErrorStream(true);
    builder.environment().putAll(node.environment());
    Process process = builder.start();
    String output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
    assertThat(process.waitFor()).as(output).isEqualTo(exitCode);
    return output;
  }

  @CanIgnoreReturnValue
  private String run(String command) {
    return nodes.getFirst().run(command.split(" ", -1));
  }

  private String upgradeCheck() {
    ProgramRun check =
        ProgramRun.of(
            "cluster",
            "upgrade-check",
            "-o",
            "json",
            "--endpoint=127.0.0.1:" + nodes.getFirst().port);
    assertThat(check.exitCode()).as(check.text()).isEqualTo(5);
    return check.text();
  }

  private static void soon(ThrowingRunnable assertion) {
    await()
        .pollDelay(Duration.ZERO)
        .pollInterval(Duration.ofMillis(500))
        .atMost(Duration.ofMinutes(2))
        .untilAsserted(assertion);
  }
}
