package dev.assetmanagerd.clustertests;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.google.common.collect.Iterables;
import com.google.common.hash.Hashing;
import com.google.errorprone.annotations.CanIgnoreReturnValue;
import dev.assetmanagerd.clustertests.chaos.agent.AgentProcess;
import dev.assetmanagerd.testsupport.TestJvm;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.Set;
import java.util.UUID;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.UnaryOperator;
import java.util.stream.IntStream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.extension.RegisterExtension;

/** All nodes and hosts are killed and wiped while VMs change. The store alone brings them back. */
@Tag("slow")
@Timeout(600)
final class VmRecoveryTest {
  static final String FAST_POLLS = "-Dassetmanagerd.store-poll-millis=2000";

  private static final String ABSENT = "absent";
  private static final String NEW = "new";
  private static final int WORKERS = 4;

  @RegisterExtension final Clusters clusters = new Clusters();

  /**
   * What each VM may be: the digest of its memory and disk. A call without an answer leaves two
   * possibilities.
   */
  private final Map<String, Set<String>> possible = new ConcurrentSkipListMap<>();

  private final AtomicInteger changes = new AtomicInteger();
  private final List<AgentProcess> agents = new ArrayList<>();
  private TestCluster cluster;

  @AfterEach
  void killAgents() {
    agents.forEach(AgentProcess::close);
  }

  @Test
  void bucketIsEnough() throws Exception {
    Bucket bucket = Bucket.create();
    cluster = clusters.start(3, options -> bucket.asStore(options).with("REPLACED_WINDOW", "0s"));
    Path backup = workUntilTheDisaster();
    Bucket copy = Bucket.create();
    bucket.copyTo(copy, key -> true);

    recover(Optional.of(backup));
    cluster = clusters.prepare(1, options -> copy.asStore(options).with("REPLACED_WINDOW", "0s"));
    recover(Optional.empty());
  }

  @Test
  @Tag("failures")
  void savesSurviveAMistakenRehearsalAndALaggingReplica() throws Exception {
    Bucket bucket = Bucket.create();
    UnaryOperator<ClusterOptions> onBucket =
        options ->
            bucket
                .asStore(options)
                .withJvm(TestJvm.options(TestJvm.QUICK, "-Xmx512m", FAST_POLLS))
                .withLastingLeaders();
    cluster = clusters.start(3, onBucket);
    uploadImage();
    String host = startAgent();
    List.of("running", "tried", "tidied")
        .forEach(vm -> Cli.ok(host, "vm create --from image " + vm));
    Path disk = prepareDisk(host, "running");

    rehearseOnTheLiveBucket(clusters.start(1, onBucket));

    assertThat(prepareDisk(host, "tidied")).hasContent("a disk");
    Bucket replica = Bucket.create();
    await()
        .atMost(Duration.ofMinutes(1))
        .ignoreExceptions()
        .untilAsserted(() -> bucket.copyTo(replica, key -> true));
    Files.writeString(disk, "latest");
    Cli.ok(host, "vm save running --release");
    Cli.ok(host, "vm create young --from vm:running");
    killAndWipe();

    recoverWhileTheReplicaCatchesUp(bucket, replica);
  }

  private void rehearseOnTheLiveBucket(TestCluster drill) {
    assertThat(Cli.run(drill.nodes(), "vm", "recover", "--release").output())
        .contains("which is still running");
    assertThat(Cli.ok(cluster.nodes(), "vm recover")).contains("nothing to recover");

    Cli.ok(drill.nodes(), "vm recover --release --force");
    Cli.ok(drill.nodes(), "vm delete tidied tried");
    Cli.ok(drill.nodes(), "vm create tried --from vm:running");
    await()
        .atMost(Duration.ofMinutes(1))
        .untilAsserted(
            () -> assertThat(Cli.ok(cluster.nodes(), "vm list")).contains("the store belongs to"));
    drill.running().forEach(drill::kill);

    assertThat(Cli.run(cluster.nodes(), "vm", "recover").output())
        .containsPattern("tried +diverged");
  }

  private void recoverWhileTheReplicaCatchesUp(Bucket bucket, Bucket replica) throws IOException {
    cluster.nodes().forEach(node -> cluster.set(node, "S3_BUCKET", replica.name()));
    cluster.nodes().forEach(cluster::start);
    cluster.awaitReady();
    assertThat(Cli.run(cluster.nodes(), "vm", "recover", "--release").output())
        .containsPattern("running +recovered")
        .doesNotContain("young");
    String host = startAgent();

    bucket.copyTo(replica, key -> key.contains(".notes/"));
    assertThat(Cli.run(cluster.nodes(), "vm", "recover", "--release").output())
        .containsPattern("running +damaged");
    bucket.copyTo(replica, key -> true);
    assertThat(Cli.run(cluster.nodes(), "vm", "recover").output())
        .contains("the cluster owns")
        .doesNotContain("damaged");
    Cli.ok(cluster.nodes(), "gc sweep --min-age 1s");

    assertThat(prepareDisk(host, "running")).hasContent("latest");
    assertThat(prepareDisk(host, "young")).hasContent("latest");
    cluster.assertReplicasEqual();
  }

  private Path prepareDisk(String host, String vm) {
    Path directory = newDirectory();
    Cli.ok(host, "vm prepare " + vm + " --target " + directory);
    return directory.resolve("disk");
  }

  @Test
  void directoryIsEnough() throws Exception {
    cluster = clusters.start(1, options -> options.with("REPLACED_WINDOW", "0s"));
    Path backup = workUntilTheDisaster();
    Path copy = cluster.blobDirectory().resolveSibling("copy");
    assertThat(
            new ProcessBuilder("cp", "-a", cluster.blobDirectory().toString(), copy.toString())
                .start()
                .waitFor())
        .isZero();

    recover(Optional.of(backup));
    cluster.nodes().forEach(node -> cluster.set(node, "LOCAL_STORAGE_PATH", copy.toString()));
    recover(Optional.empty());
  }

  private void uploadImage() throws IOException {
    Path image = Files.createDirectories(cluster.blobDirectory().resolveSibling("image"));
    Files.writeString(image.resolve("vmlinux"), "a kernel");
    Files.writeString(image.resolve("disk"), "a disk");
    Cli.ok(cluster.nodes(), "set upload --shared vmlinux --id image " + image);
  }

  /** Returns a backup from the middle of the work. */
  private Path workUntilTheDisaster() throws Exception {
    uploadImage();
    List<String> hosts = List.of(startAgent(), startAgent());
    ExecutorService threads = Executors.newFixedThreadPool(WORKERS);
    List<Future<?>> workers =
        IntStream.range(0, WORKERS)
            .<Future<?>>mapToObj(number -> threads.submit(() -> new Worker(number, hosts).work()))
            .toList();
    Path backup = cluster.blobDirectory().resolveSibling("backup.tar.gz");
    awaitChanges(20, workers);
    CommandResult made =
        cluster.run(
            cluster.leader(),
            "backup",
            "create",
            "--to=" + backup,
            "--endpoint=" + Cli.endpoints(cluster.nodes()));
    assertThat(made.exitCode()).as(made.output()).isZero();
    awaitChanges(changes.get() + 45, workers);
    killAndWipe();
    threads.shutdownNow();
    assertThat(threads.awaitTermination(1, TimeUnit.MINUTES)).isTrue();
    assertThat(possible.values()).contains(Set.of(ABSENT));
    return backup;
  }

  private void awaitChanges(int count, List<Future<?>> workers) throws Exception {
    await()
        .atMost(Duration.ofMinutes(3))
        .until(() -> changes.get() >= count || workers.stream().anyMatch(Future::isDone));
    for (Future<?> worker : workers) {
      if (worker.isDone()) {
        worker.get();
      }
    }
  }

  private void killAndWipe() {
    cluster.running().forEach(cluster::kill);
    killAgents();
    cluster.nodes().forEach(cluster::wipe);
  }

  private void recover(Optional<Path> backup) throws Exception {
    Node first = cluster.nodes().getFirst();
    assertThat(cluster.run(first, "node", "check-store").output()).contains("the store belongs to");
    for (Node node : cluster.nodes()) {
      backup.ifPresent(file ->
          assertThat(cluster.run(node, "backup", "restore", file.toString()).exitCode()).isZero());
    }
    cluster.nodes().forEach(cluster::start);
    cluster.awaitReady();
    String host = launchAgent();
    await()
        .atMost(Duration.ofMinutes(1))
        .untilAsserted(() -> assertThat(Cli.ok(cluster.nodes(), "vm list")).contains("vm recover"));
    await()
        .atMost(Duration.ofMinutes(2))
        .untilAsserted(() ->
            assertThat(
                    Cli.run(host, "vm", "prepare", "w0-0", "--target", newDirectory().toString())
                        .output())
                .contains("vm recover"));
    assertThat(Cli.run(cluster.nodes(), "gc", "sweep", "--min-age", "1s").output())
        .contains("vm recover");
    assertThat(Cli.ok(cluster.nodes(), "vm recover --dry-run")).contains("nothing was changed");

    Cli.ok(cluster.nodes(), "vm recover --release --force");

    Cli.ok(cluster.nodes(), "gc sweep --min-age 1s");
    awaitContact(host);
    for (var vm : possible.entrySet()) {
      Path directory = newDirectory();
      CommandResult prepared =
          Cli.run(host, "vm", "prepare", vm.getKey(), "--target", directory.toString());
      String found =
          prepared.exitCode() == 0
              ? contentOf(directory)
              : prepared.output().contains("not_found") ? ABSENT : prepared.output();
      assertThat(found).as(vm.getKey()).isIn(vm.getValue());
    }
    cluster.assertReplicasEqual();
    killAndWipe();
  }

  private String startAgent() throws IOException {
    String address = launchAgent();
    awaitContact(address);
    return address;
  }

  private static void awaitContact(String agent) {
    await().atMost(Duration.ofMinutes(2)).untilAsserted(() -> Cli.ok(agent, "vm list"));
  }

  private String launchAgent() throws IOException {
    AgentProcess agent =
        AgentProcess.unsupervised(
            cluster, cluster.blobDirectory().resolveSibling("host-" + agents.size()));
    agents.add(agent);
    agent.awaitListening();
    return agent.uri().getAuthority();
  }

  private Path newDirectory() {
    return cluster.jailerDirectory().resolve(UUID.randomUUID().toString());
  }

  private static String contentOf(Path directory) throws IOException {
    return contentOf(directory, "memory");
  }

  private static String contentOf(Path directory, String memory) throws IOException {
    return Files.notExists(directory.resolve(memory))
        ? NEW
        : Hashing.sha256()
            .newHasher()
            .putBytes(Files.readAllBytes(directory.resolve(memory)))
            .putBytes(Files.readAllBytes(directory.resolve("disk")))
            .hash()
            .toString();
  }

  /** Changes its own VMs, until a call fails. */
  private final class Worker {
    private final int number;
    private final List<String> hosts;
    private final Random random;
    private final List<String> live = new ArrayList<>();
    private final Map<String, String> checkpoints = new HashMap<>();
    private int created;

    Worker(int number, List<String> hosts) {
      this.number = number;
      this.hosts = hosts;
      this.random = new Random(number);
    }

    @CanIgnoreReturnValue
    int work() throws IOException {
      while (true) {
        String host = hosts.get(random.nextInt(hosts.size()));
        String vm = live.isEmpty() ? "" : live.get(random.nextInt(live.size()));
        int choice = live.isEmpty() ? 0 : random.nextInt(10);
        if (choice < 3) {
          String name = "w" + number + "-" + created++;
          String from = choice == 0 ? NEW : now(vm);
          possible.put(name, Set.of(ABSENT));
          change(
              host,
              name,
              from,
              "vm create " + name + " --from " + (from.equals(NEW) ? "image" : "vm:" + vm));
          live.add(name);
        } else if (choice == 3) {
          change(host, vm, ABSENT, "vm delete " + vm);
          live.remove(vm);
        } else if (choice < 6 && checkpoints.containsKey(vm)) {
          change(host, vm, checkpoints.get(vm), "vm restore " + vm + " first");
        } else {
          save(host, vm);
        }
      }
    }

    private void save(String host, String vm) throws IOException {
      Path directory = newDirectory();
      Cli.ok(host, "vm prepare " + vm + " --timeout 20s --target " + directory);
      assertThat(contentOf(directory)).isEqualTo(now(vm));
      for (String file : List.of("disk", "saved")) {
        byte[] bytes = new byte[64 << 10];
        random.nextBytes(bytes);
        Files.write(directory.resolve(file), bytes);
      }
      String content = contentOf(directory, "saved");
      change(
          host,
          vm,
          content,
          "vm save "
              + vm
              + " memory=saved --assume-consistent --release"
              + (checkpoints.putIfAbsent(vm, content) == null ? " --checkpoint first" : ""));
      await()
          .atMost(Duration.ofSeconds(20))
          .pollDelay(Duration.ZERO)
          .until(() -> Cli.ok(host, "vm get -o json --timeout 10s " + vm).contains("\"free\""));
    }

    private String now(String vm) {
      return Iterables.getOnlyElement(possible.get(vm));
    }

    private void change(String host, String vm, String next, String line) {
      possible.put(vm, Set.copyOf(List.of(now(vm), next)));
      Cli.ok(host, line + " --timeout 20s");
      possible.put(vm, Set.of(next));
      changes.incrementAndGet();
    }
  }
}
