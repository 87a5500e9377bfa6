package dev.assetmanagerd.clustertests.chaos.agent;

import static org.awaitility.Awaitility.await;

import com.google.common.collect.Iterables;
import com.google.common.collect.Lists;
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
import dev.assetmanagerd.clustertests.chaos.agent.BrokenPromises.Step;
import dev.assetmanagerd.clustertests.chaos.check.CheckNames;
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
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.function.Consumer;
import org.awaitility.core.ConditionTimeoutException;

/**
 * Pauses and resumes VMs on two hosts with small caches, while agents and nodes die at every step,
 * and the store and a quota run full. Half of the callers are careless, and the files of a third
 * host get damaged. Needs root.
 */
public final class SaveRun {
  public static final String ID = "pauses";
  public static final String DURABLE = "each accepted snapshot becomes durable";
  public static final String EXACT = "each snapshot has the bytes of its pause";
  static final String KEPT = "no good snapshot is lost to a bad one";
  static final String CAREFUL = "a careful call gets no refusal and no warning";
  static final String BY_NAME = "a mistake gets the error of its kind";
  static final String RUNS_ON = "a save leaves the guest as it was, unless it releases the VM";
  static final Map<String, String> LABELS = Map.of("team", "vms");
  private static final int DISK_BYTES = 256 << 10;
  private static final int DAMAGED_HOST = 2;
  private static final int PAUSES_BETWEEN_DAMAGE = 50;
  private static final int VMS_AT_ONCE = 6;

  /** A long run spreads its faults, or it would spend its time on starting processes. */
  private static final int ROUNDS = 2;

  private static final Duration PATIENCE = Duration.ofMinutes(4);
  private static final Duration FULL_FOR = Duration.ofSeconds(4);

  private final Path directory;
  private final TestCluster nodes;
  private final Random random;
  private final List<AgentProcess> agents = new ArrayList<>();
  private final List<ManagedChannel> hosts = new ArrayList<>();
  private final BrokenPromises broken = new BrokenPromises();
  private final SaveCounts counts = new SaveCounts();
  private final List<CallerMistake> mistakes = Arrays.asList(CallerMistake.values());
  private final AtomicInteger mistakesMade = new AtomicInteger();
  private volatile boolean over;
  private int faults;

  private SaveRun(Path directory, TestCluster nodes, long seed) {
    this.directory = directory;
    this.nodes = nodes;
    this.random = new Random(seed);
  }

  /**
   * Runs until it has made so many pauses, and each fault, mistake and damage once.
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
      SaveRun run = new SaveRun(directory, nodes, seed);
      run.startAgent(0, planted, all);
      run.startAgent(1, planted, all);
      run.startAgent(DAMAGED_HOST, planted, all);
      run.play(pauses);
      return new AgentRuns.Result(
          run.broken.all(),
          "%d pauses, %d faults%s%s"
              .formatted(
                  run.counts.pauses(),
                  run.faults,
                  run.broken.isEmpty() ? "" : ", see " + directory,
                  run.counts.table()));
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
            Map.of("MAX_CACHE_SIZE", number == DAMAGED_HOST ? "256MiB" : "12MiB"),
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
    ByteString template = createTemplate(nodes);
    setQuota(100 << 20);
    agents.forEach(AgentProcess::awaitListening);
    List<SaveHost> calls = hosts.stream().map(host -> new SaveHost(host, counts)).toList();
    var ground =
        new SaveRunContext(
            calls.subList(0, DAMAGED_HOST), nodes.jailerDirectory(), template, counts);
    Collections.shuffle(mistakes, random);
    List<Thread> vms = new ArrayList<>();
    for (int i = 0; i < VMS_AT_ONCE / 2; i++) {
      vms.add(start(own -> runCarefulVms(ground, own)));
      vms.add(start(own -> runCarelessVms(ground, own)));
    }
    vms.add(start(own -> damage(ground, calls.get(DAMAGED_HOST), own, wanted)));
    try {
      List<Step> all = faults();
      for (; broken.isEmpty() && (faults < all.size() || counts.pauses() < wanted); faults++) {
        int enough = counts.pauses() + Math.max(VMS_AT_ONCE, wanted / (ROUNDS * all.size()));
        while (counts.pauses() < enough && broken.isEmpty()) {
          int next = counts.pauses() + VMS_AT_ONCE;
          await("VMs pause")
              .atMost(PATIENCE)
              .until(() -> counts.pauses() >= next || !broken.isEmpty());
        }
        all.get(faults % all.size()).run();
      }
    } catch (ConditionTimeoutException e) {
      broken.note("VMs go on", e.toString());
    } finally {
      over = true;
      vms.forEach(Uninterruptibles::joinUninterruptibly);
    }
    if (broken.isEmpty()) {
      checkThatNothingIsLeft();
      counts
          .missing(Iterables.<Enum<?>>concat(mistakes, List.of(FileDamage.values())))
          .forEach(kind -> broken.note(CheckNames.ENOUGH, "the run lacks this case: " + kind));
    }
  }

  /** Makes the set that guests boot from, and returns the bytes of its kernel and disk. */
  static ByteString createTemplate(TestCluster nodes) throws Exception {
    return createTemplate(nodes, AssetType.ASSET_TYPE_KERNEL);
  }

  static ByteString createTemplate(TestCluster nodes, AssetType type) throws Exception {
    ByteString bytes = ByteString.readFrom(new RandomContent(1, DISK_BYTES).open());
    var metadata = UploadAssetMetadata.newBuilder().setName("image").setType(type).build();
    String id =
        Uploads.overGrpc(nodes.leader().channel(), metadata, bytes.newInput(), PATIENCE).getId();
    var set = CreateSetRequest.newBuilder().setId(SaveRunContext.TEMPLATE);
    set.getManifestBuilder()
        .addVariantsBuilder()
        .addFiles(SetFile.newBuilder().setName(Guest.KERNEL).setAssetId(id).setShared(true))
        .addFiles(SetFile.newBuilder().setName(Guest.DISK).setAssetId(id));
    var _ = SetServiceGrpc.newBlockingStub(nodes.leader().channel()).createSet(set.build());
    return bytes;
  }

  private Thread start(Consumer<Random> work) {
    Random own = new Random(random.nextLong());
    return Threads.start("vm", () -> work.accept(own));
  }

  private void runCarefulVms(SaveRunContext ground, Random own) {
    while (!over) {
      broken.noteFailure(
          List.of("a careful caller"),
          () -> {
            PausedVm vm = new PausedVm(ground, own);
            for (int left = own.nextInt(2, 16); left > 0 && !over; left--) {
              vm.pause();
              Uninterruptibles.sleepUninterruptibly(Duration.ofMillis(own.nextInt(200)));
            }
            vm.end();
          });
    }
  }

  /** The callers take the mistakes in turns, so that a short run has them all. */
  private void runCarelessVms(SaveRunContext ground, Random own) {
    while (needsMistakes()) {
      List<String> story = new ArrayList<>();
      broken.noteFailure(
          story,
          () -> {
            CheckedVm vm = new CheckedVm(ground, ground.anyHost(own), own);
            story.add(vm.toString());
            vm.pause(false);
            CarelessCaller caller = new CarelessCaller(ground, vm, own);
            for (int left = own.nextInt(2, 8); left > 0 && needsMistakes(); left--) {
              CallerMistake mistake =
                  mistakes.get(mistakesMade.getAndIncrement() % mistakes.size());
              story.add(mistake.name());
              caller.make(mistake);
            }
            vm.end();
          });
    }
  }

  private boolean needsMistakes() {
    return (!over || mistakesMade.get() < mistakes.size()) && broken.all().size() < mistakes.size();
  }

  private void damage(SaveRunContext ground, SaveHost host, Random own, int wanted) {
    var damaged =
        new DamagedHost(
            ground,
            host,
            agents.get(DAMAGED_HOST),
            directory.resolve("a" + DAMAGED_HOST),
            failPoints(DAMAGED_HOST),
            own);
    broken.noteFailure(
        List.of("the damaged host"),
        () -> {
          do {
            damaged.round();
            int next = counts.pauses() + Math.max(PAUSES_BETWEEN_DAMAGE, wanted / (2 * ROUNDS));
            await().forever().until(() -> over || counts.pauses() >= next);
          } while (!over && counts.pauses() < wanted);
        });
  }

  private List<Step> faults() {
    List<Step> all = new ArrayList<>();
    List<FailPoint> ofAgents = new ArrayList<>(List.of(FailPoint.values()));
    ofAgents.removeIf(
        point -> !point.id().startsWith("publish.") && point != FailPoint.PREPARE_AFTER_PLACE);
    Collections.shuffle(ofAgents, random);
    Lists.partition(ofAgents, DAMAGED_HOST).forEach(points -> all.add(() -> haltAgentsAt(points)));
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

  /** Each agent gets one point. They start again side by side, which shortens the run. */
  private void haltAgentsAt(List<FailPoint> points) {
    List<Thread> halts = new ArrayList<>();
    for (FailPoint point : points) {
      int agent = halts.size();
      Step halt = () -> agents.get(agent).haltAt(point, failPoints(agent));
      halts.add(Threads.start("halt", () -> broken.noteFailure(List.of(point.id()), halt)));
    }
    halts.forEach(Uninterruptibles::joinUninterruptibly);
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
    agents.subList(0, DAMAGED_HOST).forEach(AgentProcess::kill);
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
    LABELS.forEach(
        (key, value) -> request.getSubjectBuilder().getLabelBuilder().setKey(key).setValue(value));
    await("the quota is set")
        .atMost(PATIENCE)
        .ignoreException(StatusRuntimeException.class)
        .untilAsserted(() ->
            QuotaServiceGrpc.newBlockingStub(nodes.awaitLeader().channel())
                .setQuota(request.build()));
  }

  private void checkThatNothingIsLeft() throws IOException {
    await("only the template is left")
        .atMost(Duration.ofMinutes(1))
        .ignoreException(StatusRuntimeException.class)
        .until(
            () ->
                SetServiceGrpc.newBlockingStub(hosts.getFirst())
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
