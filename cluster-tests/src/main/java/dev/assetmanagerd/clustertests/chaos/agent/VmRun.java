package dev.assetmanagerd.clustertests.chaos.agent;

import com.google.common.collect.Iterables;
import com.google.common.io.Closer;
import com.google.common.util.concurrent.Uninterruptibles;
import com.google.protobuf.ByteString;
import dev.assetmanagerd.base.Threads;
import dev.assetmanagerd.clustertests.ClusterOptions;
import dev.assetmanagerd.clustertests.Encryption;
import dev.assetmanagerd.clustertests.Node;
import dev.assetmanagerd.clustertests.SelfSignedTls;
import dev.assetmanagerd.clustertests.TestCluster;
import dev.assetmanagerd.clustertests.chaos.check.CheckNames;
import dev.assetmanagerd.clustertests.chaos.nemesis.FaultPrerequisite;
import dev.assetmanagerd.clustertests.observe.VmObserver;
import dev.assetmanagerd.process.FailPoint;
import dev.assetmanagerd.set.v1.ListPendingSnapshotsRequest;
import dev.assetmanagerd.set.v1.SetServiceGrpc;
import dev.assetmanagerd.testsupport.RealServer;
import dev.assetmanagerd.testsupport.S3Server;
import dev.assetmanagerd.testsupport.TcpRelay;
import dev.assetmanagerd.vm.v1.ListVmsRequest;
import dev.assetmanagerd.vm.v1.VmServiceGrpc;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.stream.Stream;

/**
 * Checks the six rules of VMs on S3 and with TLS, while hosts are cut off or lose power, a cache
 * runs full, and agents and nodes die.
 */
public final class VmRun {
  public static final String ID = "vms";
  private static final int CALLERS = 4;
  private static final int STEPS_OF_A_VM = 5;

  private enum Fault {
    PARTITION,
    KILLED_AGENT,
    HALTED_AGENT,
    KILLED_LEADER,
    FULL_CACHE
  }

  private interface Action<T> {
    void on(T subject) throws IOException;
  }

  private final TestCluster nodes;
  private final ModelVm.Ground ground;
  private final FragileHost fragile;
  private final SaveCounts counts;
  private final Random random;
  private final VmObserver watcher;
  private final BrokenPromises broken = new BrokenPromises();

  /** The callers take these in turns, so that a short run has them all. */
  private final List<Enum<?>> steps = new ArrayList<>(List.of(CallerMistake.values()));

  private final AtomicInteger stepsBegun = new AtomicInteger();
  private volatile boolean over;

  private VmRun(TestCluster nodes, ModelVm.Ground ground, FragileHost fragile, long seed) {
    this.fragile = fragile;
    this.nodes = nodes;
    this.watcher = new VmObserver(nodes.nodes());
    this.ground = ground;
    this.counts = ground.counts();
    this.random = new Random(seed);
    steps.addAll(List.of(VmCaller.Use.values()));
    Collections.shuffle(steps, random);
  }

  /**
   * Runs in a new directory below the target, until it has had so many saves and each kind of
   * event.
   */
  public static AgentRuns.Result run(Path target, int saves, long seed) throws Exception {
    Path directory = Files.createTempDirectory(Files.createDirectories(target), "vms-");
    Encryption ofNodes = new SelfSignedTls(directory, "node");
    Encryption ofHosts = new SelfSignedTls(directory, "client");
    S3Server store = RealServer.MINIO.isInstalled() ? RealServer.MINIO.shared() : S3Server.shared();
    ClusterOptions options =
        ClusterOptions.of(3, directory)
            .withEncryption(ofNodes)
            .with("UNDELETE_WINDOW", "24h")
            .withBucket(store.endpoint(), store.newBucket());
    try (TestCluster nodes = TestCluster.start(options);
        Closer all = Closer.create()) {
      nodes.giveHeadStarts();
      SaveCounts counts = new SaveCounts();
      List<VmHost> hosts =
          List.of(
              VmHost.start("a0", nodes, directory, ofHosts, Map.of(), counts, all),
              VmHost.start("a1", nodes, directory, ofHosts, Map.of(), counts, all));
      FragileHost fragile = new FragileHost(nodes, directory, ofHosts, counts, all);
      ByteString bytes = SaveRun.createTemplate(nodes);
      GuestContentAtSave template =
          new GuestContentAtSave(Map.of(Guest.KERNEL, bytes, Guest.DISK, bytes));
      hosts.forEach(host -> host.process().awaitListening());
      VmRun run =
          new VmRun(
              nodes,
              new ModelVm.Ground(hosts, nodes.jailerDirectory(), template, counts),
              fragile,
              seed);
      all.register(run.watcher::close);
      run.watcher.start();
      run.play(saves);
      return new AgentRuns.Result(
          run.broken.all(),
          "%d saves%s%s%s%n%s"
              .formatted(
                  counts.pauses(),
                  FaultPrerequisite.POWER
                      .missing()
                      .map(why -> ", no power cuts: " + why)
                      .orElse(""),
                  run.broken.isEmpty() ? "" : ", see " + directory,
                  counts.table(),
                  run.watcher.findings()));
    }
  }

  private void play(int saves) throws IOException {
    List<Thread> callers =
        random
            .longs(CALLERS)
            .mapToObj(seed -> Threads.start("vm", () -> call(new Random(seed))))
            .toList();
    try {
      do {
        Random own = new Random(random.nextLong());
        Thread third = Threads.start("fragile-host", () -> strainFragileHost(own));
        partition(ground.hosts().get(random.nextInt(2)), random.nextBoolean());
        haltAgents();
        Uninterruptibles.joinUninterruptibly(third);
      } while (broken.isEmpty() && counts.pauses() < saves);
    } finally {
      over = true;
      callers.forEach(Uninterruptibles::joinUninterruptibly);
    }
    for (VmHost host : allHosts()) {
      host.process().assertNoCrash();
    }
    watcher.compare();
    watcher
        .stop()
        .violations()
        .forEach(what -> broken.note("a watcher knows the same VMs as ListVms", what));
    if (broken.isEmpty()) {
      broken.noteFailure(List.of("the end"), this::checkThatNothingIsLeft);
      counts
          .missing(
              Iterables.<Enum<?>>concat(
                  steps, List.of(Fault.values()), List.of(DisconnectedVm.Fate.values())))
          .forEach(kind -> broken.note(CheckNames.ENOUGH, "the run lacks this case: " + kind));
    }
  }

  private Iterable<VmHost> allHosts() {
    return Iterables.concat(ground.hosts(), List.of(fragile.host));
  }

  private void strainFragileHost(Random own) {
    broken.noteFailure(List.of("a full cache"), () -> fragile.fillCache(ground, own));
    counts.count(Fault.FULL_CACHE);
    broken.noteFailure(List.of("a power cut"), () -> fragile.cutPower(ground, own));
  }

  private void call(Random own) {
    while (needsSteps()) {
      List<String> story = new ArrayList<>();
      broken.noteFailure(
          story,
          () -> {
            ModelVm vm = ModelVm.create(ground, ground.hosts().get(own.nextInt(2)), own);
            story.add(vm.name);
            vm.start(vm.host());
            vm.save(vm.run());
            VmCaller caller = new VmCaller(vm, counts);
            for (int i = 0; i < STEPS_OF_A_VM && needsSteps(); i++) {
              Enum<?> step = steps.get(stepsBegun.getAndIncrement() % steps.size());
              story.add(step.name());
              if (step instanceof CallerMistake mistake) {
                caller.make(mistake);
              } else {
                caller.use((VmCaller.Use) step);
              }
            }
            caller.end();
          });
    }
  }

  private boolean needsSteps() {
    return (!over || stepsBegun.get() < steps.size()) && broken.all().size() < steps.size();
  }

  private void partition(VmHost host, boolean silent) throws IOException {
    List<DisconnectedVm> vms = new ArrayList<>();
    for (DisconnectedVm.Fate fate : DisconnectedVm.Fate.values()) {
      vms.add(
          new DisconnectedVm(fate, ModelVm.create(ground, host, new Random(random.nextLong()))));
    }
    together(vms, DisconnectedVm::beforeCut);
    for (TcpRelay line : host.lines()) {
      if (silent) {
        line.pause();
      } else {
        line.cut();
      }
    }
    counts.count(Fault.PARTITION);
    together(vms, DisconnectedVm::afterCut);
    host.process().kill();
    counts.count(Fault.KILLED_AGENT);
    together(vms, DisconnectedVm::afterRestart);
    host.lines().forEach(TcpRelay::heal);
    Node leader = nodes.awaitLeader();
    nodes.kill(leader);
    nodes.start(leader);
    counts.count(Fault.KILLED_LEADER);
    together(vms, DisconnectedVm::afterReturn);
    vms.forEach(vm -> counts.count(vm.fate));
    nodes.awaitReady();
    watcher.compare(); // at the end of the run, all VMs are deleted
  }

  /** One agent dies within a prepare, and the other within a save or its upload. */
  private void haltAgents() {
    List<FailPoint> ofSaves =
        Stream.of(FailPoint.values()).filter(point -> point.id().startsWith("publish.")).toList();
    List<FailPoint> points =
        Arrays.asList(FailPoint.PREPARE_AFTER_PLACE, ofSaves.get(random.nextInt(ofSaves.size())));
    Collections.shuffle(points, random);
    together(
        new ArrayList<>(points),
        point -> {
          VmHost host = ground.hosts().get(points.indexOf(point));
          host.process().haltAt(point, host.failPoints());
          counts.count(Fault.HALTED_AGENT);
        });
  }

  /** Acts on all subjects at once. Those that fail a check leave the list. */
  private <T> void together(List<T> subjects, Action<T> action) {
    List<T> good = new CopyOnWriteArrayList<>();
    List<Thread> threads = new ArrayList<>();
    for (T subject : subjects) {
      BrokenPromises.Step step =
          () -> {
            action.on(subject);
            good.add(subject);
          };
      threads.add(
          Threads.start("vm", () -> broken.noteFailure(List.of(String.valueOf(subject)), step)));
    }
    threads.forEach(Uninterruptibles::joinUninterruptibly);
    subjects.retainAll(good);
  }

  private void checkThatNothingIsLeft() {
    for (VmHost host : allHosts()) {
      VmRule.STAYS_DELETED.expect(
          "the VMs",
          List.of(),
          host.calls()
              .call(VmServiceGrpc.getListVmsMethod(), ListVmsRequest.getDefaultInstance())
              .getVmsList());
      VmRule.BYTES_STAY.expect(
          "the pending saves of " + host,
          List.of(),
          host.calls()
              .call(
                  SetServiceGrpc.getListPendingSnapshotsMethod(),
                  ListPendingSnapshotsRequest.getDefaultInstance())
              .getSnapshotsList());
    }
    nodes.assertReplicasEqual();
  }
}
