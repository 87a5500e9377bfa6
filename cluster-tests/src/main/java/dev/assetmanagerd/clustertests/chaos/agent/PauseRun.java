package dev.assetmanagerd.clustertests.chaos.agent;

import static org.awaitility.Awaitility.await;

import com.google.common.io.Closer;
import com.google.common.util.concurrent.Uninterruptibles;
import com.google.protobuf.ByteString;
import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.api.v1.UploadAssetMetadata;
import dev.assetmanagerd.base.DurableFiles;
import dev.assetmanagerd.base.Threads;
import dev.assetmanagerd.clustertests.ClusterOptions;
import dev.assetmanagerd.clustertests.FailAction;
import dev.assetmanagerd.clustertests.Node;
import dev.assetmanagerd.clustertests.ProductProgram;
import dev.assetmanagerd.clustertests.TestCluster;
import dev.assetmanagerd.clustertests.chaos.check.Verdict;
import dev.assetmanagerd.clustertests.chaos.check.Verdict.Finding;
import dev.assetmanagerd.clustertests.client.RandomContent;
import dev.assetmanagerd.clustertests.client.Uploads;
import dev.assetmanagerd.clustertests.network.Shell;
import dev.assetmanagerd.process.FailPoint;
import dev.assetmanagerd.quota.v1.QuotaServiceGrpc;
import dev.assetmanagerd.quota.v1.SetQuotaRequest;
import dev.assetmanagerd.set.v1.CreateSetRequest;
import dev.assetmanagerd.set.v1.ListSetsRequest;
import dev.assetmanagerd.set.v1.SetFile;
import dev.assetmanagerd.set.v1.SetServiceGrpc;
import io.grpc.ManagedChannel;
import io.grpc.StatusRuntimeException;
import io.grpc.netty.NettyChannelBuilder;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.SplittableRandom;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.random.RandomGenerator;
import org.awaitility.core.ConditionTimeoutException;

/**
 * Pauses and resumes VMs on two hosts with small caches, while agents and nodes die at every step,
 * and the store and a quota run full. Needs root.
 */
public final class PauseRun {
  public static final String ID = "pauses";
  public static final String DURABLE = "each accepted snapshot becomes durable";
  public static final String EXACT = "each snapshot has the bytes of its pause";
  private static final int VMS_AT_ONCE = 6;
  private static final Duration PATIENCE = Duration.ofMinutes(4);
  private static final Duration FULL_FOR = Duration.ofSeconds(4);

  private interface Step {
    void run() throws Exception;
  }

  private final Path directory;
  private final TestCluster nodes;
  private final SplittableRandom random;
  private final List<AgentProcess> agents = new ArrayList<>();
  private final List<ManagedChannel> hosts = new ArrayList<>();
  private final List<Verdict> broken = new CopyOnWriteArrayList<>();
  private final AtomicInteger pauses = new AtomicInteger();
  private volatile boolean over;
  private int faults;

  private PauseRun(Path directory, TestCluster nodes, long seed) {
    this.directory = directory;
    this.nodes = nodes;
    this.random = new SplittableRandom(seed);
  }

  /**
   * Runs until it has made so many pauses, and each fault once.
   *
   * @param planted classes that replace those of the agents
   */
  public static AgentRuns.Result run(Path directory, int pauses, long seed, Optional<Path> planted)
      throws Exception {
    ClusterOptions options = ClusterOptions.of(3, directory).withFailPoints();
    try (Closer all = Closer.create()) {
      Shell.run(
          List.of(
              "mount",
              "-t",
              "tmpfs",
              "-o",
              "size=256m",
              "none",
              Files.createDirectories(options.blobDirectory()).toString()));
      all.register(() -> Shell.run(List.of("umount", "-l", options.blobDirectory().toString())));
      TestCluster nodes = TestCluster.start(options);
      all.register(nodes::close);
      nodes.giveHeadStarts();
      PauseRun run = new PauseRun(directory, nodes, seed);
      run.startAgent(0, planted, all);
      run.startAgent(1, planted, all);
      run.play(pauses);
      return new AgentRuns.Result(
          run.broken,
          "%d pauses, %d faults%s"
              .formatted(
                  run.pauses.get(), run.faults, run.broken.isEmpty() ? "" : ", see " + directory));
    }
  }

  private void startAgent(int number, Optional<Path> planted, Closer all) throws IOException {
    List<String> words = List.of("agent");
    List<String> program =
        new ArrayList<>(
            planted.isPresent()
                ? ProductProgram.command(List.of(), words)
                : ProductProgram.command(words));
    program.add(1, "-Dassetmanagerd.failpoints=" + Files.createDirectories(failPoints(number)));
    int path = program.indexOf("-cp") + 1;
    planted.ifPresent(classes -> program.set(path, classes + ":" + program.get(path)));
    AgentProcess agent =
        new AgentProcess(
            nodes,
            directory.resolve("a" + number),
            Map.of("MAX_CACHE_SIZE", "12MiB"),
            program,
            true);
    all.register(agent::close);
    agents.add(agent);
    hosts.add(NettyChannelBuilder.forTarget(agent.uri().getAuthority()).usePlaintext().build());
    all.register(hosts.get(number)::shutdownNow);
  }

  private Path failPoints(int agent) {
    return directory.resolve("fail-points-" + agent);
  }

  private void play(int wanted) throws Exception {
    ByteString template = createTemplate();
    setQuota(100 << 20);
    agents.forEach(AgentProcess::awaitListening);
    List<Thread> vms =
        random
            .splits(VMS_AT_ONCE)
            .map(own -> Threads.start("vm", () -> runVms(template, own)))
            .toList();
    try {
      List<Step> all = faults();
      for (; broken.isEmpty() && (faults < all.size() || pauses.get() < wanted); faults++) {
        int enough = pauses.get() + VMS_AT_ONCE;
        await("VMs pause")
            .atMost(PATIENCE)
            .until(() -> pauses.get() >= enough || !broken.isEmpty());
        all.get(faults % all.size()).run();
      }
    } catch (ConditionTimeoutException e) {
      note("VMs go on", e);
    } finally {
      over = true;
      vms.forEach(Uninterruptibles::joinUninterruptibly);
    }
    if (broken.isEmpty()) {
      checkThatNothingIsLeft();
    }
  }

  private ByteString createTemplate() throws Exception {
    ByteString bytes = ByteString.readFrom(new RandomContent(1, PausedVm.DISK_BYTES).open());
    var metadata =
        UploadAssetMetadata.newBuilder()
            .setName("image")
            .setType(AssetType.ASSET_TYPE_KERNEL)
            .build();
    String id =
        Uploads.overGrpc(nodes.leader().channel(), metadata, bytes.newInput(), PATIENCE).getId();
    var set = CreateSetRequest.newBuilder().setId(PausedVm.TEMPLATE);
    set.getManifestBuilder()
        .addVariantsBuilder()
        .addFiles(SetFile.newBuilder().setName("vmlinux").setAssetId(id).setShared(true))
        .addFiles(SetFile.newBuilder().setName("disk").setAssetId(id));
    var unused = SetServiceGrpc.newBlockingStub(nodes.leader().channel()).createSet(set.build());
    return bytes;
  }

  private void runVms(ByteString template, RandomGenerator own) {
    while (!over) {
      try {
        PausedVm vm = new PausedVm(hosts, nodes.jailerDirectory(), template, own.nextLong());
        for (int left = own.nextInt(2, 16); left > 0 && !over; left--) {
          vm.pause();
          pauses.incrementAndGet();
          Uninterruptibles.sleepUninterruptibly(Duration.ofMillis(own.nextInt(200)));
        }
        vm.end();
      } catch (AssertionError e) {
        note(EXACT, e);
      } catch (IOException | RuntimeException e) {
        note(DURABLE, e);
      }
    }
  }

  private void note(String check, Throwable failure) {
    broken.add(Verdict.of(check, List.of(new Finding(failure.toString(), List.of())), Map.of()));
  }

  private List<Step> faults() {
    List<Step> all = new ArrayList<>();
    for (FailPoint point : FailPoint.values()) {
      if (point.id().startsWith("publish.") || point == FailPoint.PREPARE_AFTER_PLACE) {
        all.add(
            () -> {
              int agent = random.nextInt(agents.size());
              agents.get(agent).haltAt(point, failPoints(agent));
            });
      }
    }
    for (FailPoint point :
        List.of(
            FailPoint.UPLOAD_AFTER_RESERVE,
            FailPoint.UPLOAD_AFTER_PUT,
            FailPoint.UPLOAD_AFTER_REGISTER)) {
      all.add(() -> haltANodeAt(point));
    }
    all.addAll(List.<Step>of(this::killEverything, this::fillTheStore, this::fillTheQuota));
    return all;
  }

  private void haltANodeAt(FailPoint point) {
    nodes.nodes().forEach(node -> nodes.failAt(node, point, FailAction.HALT));
    await("a node reaches " + point.id())
        .atMost(PATIENCE)
        .pollInterval(Duration.ofMillis(10))
        .until(() -> !nodes.nodes().stream().allMatch(Node::isRunning));
    nodes.nodes().forEach(node -> nodes.clearFailPoint(node, point));
    // Another may be dying at the same step.
    await("each node answers or is dead")
        .atMost(PATIENCE)
        .pollDelay(Duration.ofSeconds(1))
        .until(() -> nodes.running().stream().allMatch(Node::isAnswering));
    restartNodes();
  }

  private void killEverything() {
    nodes.nodes().forEach(nodes::kill);
    Uninterruptibles.sleepUninterruptibly(FULL_FOR); // VMs pause without the cluster
    agents.forEach(AgentProcess::kill);
    restartNodes();
  }

  private void restartNodes() {
    nodes.nodes().stream().filter(node -> !node.isRunning()).forEach(nodes::start);
    nodes.awaitReady();
  }

  private void fillTheStore() throws IOException {
    Path filler = nodes.blobDirectory().resolve("filler");
    Shell.run(List.of("sh", "-c", "cat /dev/zero >$0 || true", filler.toString()));
    Uninterruptibles.sleepUninterruptibly(FULL_FOR);
    Files.delete(filler);
  }

  private void fillTheQuota() {
    setQuota(1);
    Uninterruptibles.sleepUninterruptibly(FULL_FOR);
    setQuota(100 << 20);
  }

  private void setQuota(long bytes) {
    var request = SetQuotaRequest.newBuilder().setMaxBytes(bytes);
    PausedVm.LABELS.forEach(
        (key, value) -> request.getSubjectBuilder().getLabelBuilder().setKey(key).setValue(value));
    await("the quota is set")
        .atMost(PATIENCE)
        .ignoreException(StatusRuntimeException.class)
        .untilAsserted(
            () ->
                QuotaServiceGrpc.newBlockingStub(nodes.awaitLeader().channel())
                    .setQuota(request.build()));
  }

  private void checkThatNothingIsLeft() throws IOException {
    await("only the template is left")
        .atMost(Duration.ofMinutes(1))
        .ignoreException(StatusRuntimeException.class)
        .until(
            () ->
                SetServiceGrpc.newBlockingStub(hosts.get(0))
                    .listSets(ListSetsRequest.getDefaultInstance()),
            sets -> sets.getSetsCount() == 1);
    for (int i = 0; i < agents.size(); i++) {
      Path pending = directory.resolve("a" + i + "/cache/pending");
      await(pending + " is empty")
          .atMost(Duration.ofMinutes(1))
          .until(() -> DurableFiles.isMissingOrEmpty(pending));
      agents.get(i).assertNoCrash();
    }
    nodes.assertReplicasEqual();
  }
}
