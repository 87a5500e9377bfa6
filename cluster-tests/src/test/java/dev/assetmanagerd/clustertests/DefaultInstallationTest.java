package dev.assetmanagerd.clustertests;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import dev.assetmanagerd.clustertests.chaos.agent.AgentProcess;
import dev.assetmanagerd.s3server.Fault;
import dev.assetmanagerd.s3server.FaultProxy;
import java.io.IOException;
import java.io.InputStream;
import java.net.URI;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.UUID;
import java.util.regex.Pattern;
import org.awaitility.core.ThrowingRunnable;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;

/** Three nodes on S3, with no backup configured, survive a mistyped store and their own loss. */
@Tag("slow")
@Timeout(900)
final class DefaultInstallationTest {
  private static final int CONFLICT = 5;

  @RegisterExtension final Clusters clusters = new Clusters();
  private TestCluster cluster;
  private Bucket bucket;
  private String host;

  @Test
  void imagesChannelsAndVmsSurviveAWrongStoreAnOutageAndTheLossOfAllNodes() throws Exception {
    bucket = Bucket.create();
    try (FaultProxy store = FaultProxy.start(bucket.server().endpoint())) {
      cluster =
          clusters.start(
              3,
              options ->
                  bucket
                      .asStore(options)
                      .with("S3_ENDPOINT", store.endpoint().toString())
                      .with("S3_PREFIX", "prod")
                      .withJvm(List.of("-Dassetmanagerd.store-poll-millis=1000"))
                      .withLastingLeaders());
      try (AgentProcess agent =
          AgentProcess.unsupervised(cluster, cluster.blobDirectory().resolveSibling("host"))) {
        host = agent.uri().getAuthority();
        fill();
        interrupt(store);
        mistypeThePrefixOfOneNode();
        loseAllNodes();
        followTheGuide();

        soon(() -> assertThat(prepare("vm prepare web").resolve("disk")).hasContent("saved"));
        assertThat(Cli.ok(cluster.nodes(), "asset get linux/stable -o json")).contains("payments");
        assertThat(prepare("asset prepare linux/stable").resolve("vmlinux")).hasContent("a kernel");
        cluster.assertReplicasEqual();
      }
    }
  }

  private void fill() throws IOException {
    Path image = Files.createDirectories(cluster.blobDirectory().resolveSibling("image"));
    Path kernel = Files.writeString(image.resolve("vmlinux"), "a kernel");
    Files.writeString(image.resolve("disk"), "a disk");
    Cli.ok(
        cluster.nodes(), "asset upload --id linux --type kernel --label team=payments " + kernel);
    Cli.ok(cluster.nodes(), "channel move linux/stable linux");
    Cli.ok(cluster.nodes(), "set upload --shared vmlinux --id image " + image);
    Cli.ok(cluster.nodes(), "vm create web --from image");
    long now = Instant.now().getEpochSecond();
    soon(() -> assertThat(backedUpAt()).isGreaterThan((double) now));
    soon(() -> assertThat(prepare("asset prepare linux/stable")).isNotEmptyDirectory());
  }

  private void mistypeThePrefixOfOneNode() throws Exception {
    Node wrong = cluster.follower();
    cluster.set(wrong, "S3_PREFIX", "prdo");
    assertThat(cluster.run(wrong, "node", "check-store", "--own").exitCode()).isEqualTo(CONFLICT);
    cluster.kill(wrong);
    cluster.start(wrong);

    soon(() -> assertThat(upgradeCheck()).contains(wrong.id() + ": wrong store"));
    assertThat(wrong.isReady()).isFalse();

    Path file = Files.writeString(cluster.blobDirectory().resolveSibling("new"), "new bytes");
    for (String way : List.of("--name=streamed", "--direct")) {
      assertThat(
              Cli.run(List.of(wrong), "asset", "upload", "--type=kernel", way, file.toString())
                  .output())
          .contains("unavailable");
    }

    soon(() -> Cli.ok(cluster.nodes(), "cluster transfer --to " + wrong.id()));
    assertThat(Cli.run(cluster.nodes(), "store", "repair").output()).contains("still in use");
    Files.writeString(prepare("vm prepare web").resolve("disk"), "saved");
    Cli.ok(host, "vm save web --release");
    assertThat(bucket.keys()).noneMatch(key -> key.startsWith("prdo/"));

    cluster.set(wrong, "S3_PREFIX", "prod");
  }

  private void interrupt(FaultProxy store) {
    store.inject(request -> true, 1, new Fault.Status(403));
    soon(
        () ->
            assertThat(cluster.statuses(false))
                .allMatch(node -> node.getReady() && !node.getStoreProblem().isEmpty()));
    store.heal();
  }

  private void loseAllNodes() throws Exception {

    killAndWipe();
    cluster.nodes().forEach(cluster::start);
    cluster.awaitReady();

    assertThat(Cli.ok(cluster.nodes(), "cluster status")).contains("backup restore store://");
    soon(() -> assertThat(Cli.ok(cluster.nodes(), "host list -o name").lines()).contains("host"));
    assertThat(prepare("asset prepare linux/stable").resolve("vmlinux")).hasContent("a kernel");
  }

  /** Runs the program's commands from the guide. The test cluster stands in for systemd. */
  private void followTheGuide() throws IOException {
    String script = Guide.of("docs/operations/disaster-recovery.md").script();
    List<String> commands =
        Pattern.compile("(?m)^ *assetmanagerd (.*)$")
            .matcher(
                script.substring(
                    script.indexOf("systemctl disable"), script.indexOf("assetmanagerd vm get")))
            .results()
            .map(line -> line.group(1))
            .toList();
    killAndWipe();
    for (Node node : cluster.nodes()) {
      Ran restored = cluster.run(node, commands.get(0).split(" ", -1));
      assertThat(restored.exitCode()).as(restored.output()).isZero();
      cluster.set(node, "GC_ENABLED", "false");
    }
    cluster.nodes().forEach(cluster::start);
    cluster.awaitReady();
    commands.stream().skip(1).forEach(command -> Cli.ok(cluster.nodes(), command));
    assertThat(Cli.ok(cluster.nodes(), "store repair")).contains("the blobs of all assets");
  }

  private double backedUpAt() throws IOException {
    URI page = URI.create("http://127.0.0.1:" + cluster.leader().metricsPort() + "/metrics");
    try (InputStream in = page.toURL().openStream()) {
      return Double.parseDouble(
          new String(in.readAllBytes(), StandardCharsets.UTF_8)
              .replaceFirst(
                  "(?s).*\nassetmanager_backup_last_success_timestamp_seconds (\\S+).*", "$1"));
    }
  }

  private void killAndWipe() {
    cluster.running().forEach(cluster::kill);
    cluster.nodes().forEach(cluster::wipe);
  }

  private String upgradeCheck() {
    Ran check = Cli.run(cluster.nodes(), "cluster", "upgrade-check", "-o", "json");
    assertThat(check.exitCode()).as(check.output()).isEqualTo(CONFLICT);
    return check.output();
  }

  private Path prepare(String command) {
    Path target = cluster.jailerDirectory().resolve(UUID.randomUUID().toString());
    Cli.ok(host, command + " --target " + target);
    return target;
  }

  private static void soon(ThrowingRunnable assertion) {
    await()
        .pollInterval(Duration.ofSeconds(1))
        .atMost(Duration.ofMinutes(3))
        .untilAsserted(assertion);
  }
}
