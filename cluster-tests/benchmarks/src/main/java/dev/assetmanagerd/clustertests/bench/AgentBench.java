package dev.assetmanagerd.clustertests.bench;

import com.google.common.base.Stopwatch;
import com.google.common.collect.LinkedListMultimap;
import com.google.common.collect.ListMultimap;
import dev.assetmanagerd.clustertests.ChildProcess;
import dev.assetmanagerd.clustertests.ClusterOptions;
import dev.assetmanagerd.clustertests.Encryption;
import dev.assetmanagerd.clustertests.ProcessMemory;
import dev.assetmanagerd.clustertests.SelfSignedTls;
import dev.assetmanagerd.clustertests.TestCluster;
import dev.assetmanagerd.clustertests.bench.TimedStarts.Wait;
import dev.assetmanagerd.clustertests.client.SampleAssets;
import dev.assetmanagerd.clustertests.network.Host;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.Callable;
import javax.net.SocketFactory;
import org.awaitility.Awaitility;

/**
 * Measures what an agent costs its host, and what a VM waits for there. This tree and 0.5.0 each
 * have a cluster, and take turns with etcd.
 */
final class AgentBench {
  private static final String ETCD = "etcd without TLS: three reads and a put";
  private static final int WRITERS = 64;

  private final BenchOptions options;
  private final Report report;
  private final Path directory;
  private final boolean quick;

  AgentBench(BenchOptions options, Report report, boolean quick) {
    this.options = options;
    this.report = report;
    this.directory = options.directory().resolve("agent");
    this.quick = quick;
  }

  /** The cluster of one version. */
  private record Tree(String name, TestCluster cluster, Agents agents, Optional<SelfSignedTls> tls)
      implements AutoCloseable {
    Running start(int number, String... optionAndValue) throws IOException {
      Map<String, String> options =
          new HashMap<>(Map.of("OTEL_ENABLED", Boolean.toString(tls.isPresent())));
      if (optionAndValue.length > 0) {
        options.put(optionAndValue[0], optionAndValue[1]);
      }
      Host host = agents.get(number);
      ChildProcess process =
          agents.startReal(host, tls.isPresent() ? tls.get() : Encryption.NONE, options);
      LightHttp http =
          new LightHttp(
              host.apiAddress(),
              tls.map(SelfSignedTls::sockets).orElseGet(SocketFactory::getDefault));
      return new Running(process, http, new TimedStarts(http, agents.jails(host)));
    }

    @Override
    public void close() {
      agents.close();
      cluster.close();
    }
  }

  private record Running(ChildProcess process, LightHttp http, TimedStarts metald)
      implements AutoCloseable {
    double mib() {
      return new ProcessMemory(process.pid()).residentBytes() / (double) (1 << 20);
    }

    double cpuSeconds() {
      return ProcessHandle.of(process.pid())
              .flatMap(own -> own.info().totalCpuDuration())
              .orElseThrow()
              .toMillis()
          / 1e3;
    }

    @Override
    public void close() throws IOException {
      http.close();
      process.close();
    }
  }

  void run() throws Exception {
    Path binary =
        EtcdCluster.binary()
            .orElseThrow(() -> new IOException("etcd is not installed (Debian: etcd-server)"));
    Path image = StartBench.ext4Image(directory);
    try (EtcdCluster etcd = EtcdCluster.start(binary, directory.resolve("etcd"));
        LightHttp member = new LightHttp(etcd.follower())) {
      for (boolean tls : List.of(false, true)) {
        report.heading(
            tls ? "An agent with TLS, and with tracing but no collector" : "An agent without TLS");
        try (Tree old = tree("old", tls, image);
            Tree ours = tree("new", tls, image)) {
          warm(old, ours, () -> StartBench.readsAndPut(member));
          restarts(old, ours);
          firstSeconds(ours, () -> StartBench.readsAndPut(member));
        }
      }
    }
  }

  /** Compares metald's calls and the rate of writes at the two versions, which take turns. */
  void compareWithRelease() throws Exception {
    Path image = StartBench.ext4Image(directory);
    try (Tree old = tree("old", false, image);
        Tree ours = tree("new", false, image)) {
      // The writes come first, so that they also warm up the nodes for the leases.
      compareWrites(old.cluster(), ours.cluster());
      // An agent would close a connection that is idle for as long as the writes take.
      try (Running before = old.start(0);
          Running now = ours.start(0)) {
        compareStarts(before.metald(), now.metald());
      }
    }
  }

  private void compareWrites(TestCluster old, TestCluster ours) {
    report.heading("Writes at the leader");
    try (GrpcLoads atOld = new GrpcLoads(List.of(old.leader().apiAddress()));
        GrpcLoads atOurs = new GrpcLoads(List.of(ours.leader().apiAddress()))) {
      ComparedLoad before = writes(old, atOld);
      ComparedLoad now = writes(ours, atOurs);
      // In turns, because a node keeps compiling after its load: whichever came first would be
      // ahead.
      for (int turn = 0; turn < 3; turn++) {
        for (ComparedLoad load : List.of(before, now, now, before)) {
          var _ =
              ClosedLoop.run(load.load(), WRITERS, options.warmUp().dividedBy(3), options.settle());
        }
      }
      report.tableHeader(List.of("in flight", "0.5.0, calls/s", "this tree", "× 0.5.0", "failed"));
      for (int inFlight : List.of(WRITERS, 1)) {
        for (int round = 0; round < 4 * options.rounds(); round++) {
          for (ComparedLoad load : round % 2 == 0 ? List.of(before, now) : List.of(now, before)) {
            load.takeTurn(inFlight, options);
          }
        }
        RepeatedMeasurements earlier = before.at(inFlight).callsPerSecond();
        RepeatedMeasurements rate = now.at(inFlight).callsPerSecond();
        report.row(
            List.of(
                Integer.toString(inFlight),
                earlier.text("%.0f"),
                rate.text("%.0f"),
                rate.over(earlier).text("%.2f"),
                Long.toString(before.at(inFlight).failures() + now.at(inFlight).failures())));
      }
    }
  }

  private ComparedLoad writes(TestCluster cluster, GrpcLoads leader) {
    Load load = leader.leases(SampleAssets.create(cluster.leader(), "leased", WRITERS));
    return new ComparedLoad("writes", load, null);
  }

  private void compareStarts(TimedStarts before, TimedStarts now) throws Exception {
    report.heading("metald's two queries, prepare and two leases at an agent");
    for (int i = 0; i < (quick ? 30 : 300); i++) {
      var _ = List.of(before.vm(), now.vm());
    }
    report.tableHeader(List.of("p50, p99 ms", "query", "prepare", "whole path", "× 0.5.0"));
    for (int round = 1; round <= (quick ? 1 : 5); round++) {
      List<Wait> earlier = new ArrayList<>();
      List<Wait> waits = new ArrayList<>();
      StartBench.alternate(quick ? 5 : 20, now::vmWithLeases, waits, before::vmWithLeases, earlier);
      report.row(row("round " + round + ", 0.5.0", earlier, earlier));
      report.row(row("round " + round + ", this tree", waits, earlier));
    }
  }

  private Tree tree(String which, boolean tls, Path image) throws Exception {
    String launcher = System.getProperty("bench.launcher." + which);
    Path home = Files.createDirectories(directory.resolve(which + (tls ? "-tls" : "")));
    Encryption ofNodes = tls ? new SelfSignedTls(home, "node") : Encryption.NONE;
    Optional<SelfSignedTls> client =
        tls ? Optional.of(new SelfSignedTls(home, "client")) : Optional.empty();
    TestCluster cluster =
        TestCluster.start(ClusterOptions.of(3, home).withEncryption(ofNodes), Path.of(launcher));
    StartBench.uploadVm(cluster, image);
    var _ =
        MeasuredCommand.ofLine(
            launcher
                + " set create vmlinux=kernel rootfs.ext4=rootfs --shared vmlinux --shared rootfs.ext4 --empty disk=10GiB --id set --endpoint "
                + cluster.leader().apiAddress()
                + client.map(SelfSignedTls::commandOptions).orElse(""),
            home);
    return new Tree(
        which.equals("old") ? "0.5.0" : "this tree",
        cluster,
        new Agents(cluster, home.resolve("agents"), 2, launcher),
        client);
  }

  private void warm(Tree old, Tree ours, Callable<Wait> etcd) throws Exception {
    try (Running before = old.start(0);
        Running usual = ours.start(0);
        Running recent = ours.start(1, "READ_MAX_AGE", "5s")) {
      Map<String, Callable<Wait>> ways = new LinkedHashMap<>();
      ways.put(ETCD, etcd);
      ways.put("three calls, 0.5.0", before.metald()::vm);
      ways.put("three calls", usual.metald()::vm);
      ways.put("three calls, READ_MAX_AGE", recent.metald()::vm);
      ways.put("a set, 0.5.0", () -> before.metald().vmOfSet("set"));
      ways.put("a set", () -> usual.metald().vmOfSet("set"));
      ways.put("a set, READ_MAX_AGE", () -> recent.metald().vmOfSet("set"));
      // While all processes start at once, the first fetch can outlast a call.
      for (Callable<Wait> way : ways.values()) {
        Awaitility.await()
            .atMost(Duration.ofMinutes(2))
            .ignoreException(IOException.class)
            .until(way, _ -> true);
      }
      for (int i = 0; i < (quick ? 30 : 200); i++) {
        for (Callable<Wait> way : ways.values()) {
          var _ = way.call();
        }
      }
      ListMultimap<String, Wait> waits = LinkedListMultimap.create();
      for (int round = 0; round < (quick ? 1 : 5); round++) {
        for (var way : ways.entrySet()) {
          StartBench.takeTurn(waits.get(way.getKey()), way.getValue());
        }
      }
      report.table(
          List.of("p50, p99 ms", "query", "prepare", "whole path", "× etcd"),
          ways.keySet().stream().map(name -> row(name, waits.get(name), waits.get(ETCD))).toList());
      report.line(
          "The warm agent has %.0f MiB, %.2f times that of 0.5.0.",
          usual.mib(), usual.mib() / before.mib());
    }
  }

  private static List<String> row(String name, List<Wait> waits, List<Wait> others) {
    return List.of(
        name,
        StartBench.percentiles(waits, Wait::query),
        StartBench.percentiles(waits, Wait::prepare),
        StartBench.percentiles(waits, Wait::whole),
        StartBench.ratio(waits, others));
  }

  private void restarts(Tree old, Tree ours) throws IOException {
    ListMultimap<String, Double> figures = LinkedListMultimap.create();
    for (int round = 0; round < (quick ? 1 : 3); round++) {
      for (Tree tree : List.of(old, ours)) {
        Stopwatch time = Stopwatch.createStarted();
        try (Running agent = tree.start(0)) {
          var _ = agent.metald().vm();
          figures.put("s, " + tree.name(), time.elapsed().toMillis() / 1e3);
          figures.put("s of CPU, " + tree.name(), agent.cpuSeconds());
          figures.put("MiB, " + tree.name(), agent.mib());
        }
      }
    }
    report.table(
        List.of("from a restart to the first VM", "median (range)"),
        figures.keySet().stream()
            .sorted()
            .map(name -> List.of(name, new RepeatedMeasurements(figures.get(name)).text("%.2f")))
            .toList());
  }

  private void firstSeconds(Tree tree, Callable<Wait> etcd) throws Exception {
    try (Running agent = tree.start(0)) {
      List<Wait> ours = new ArrayList<>();
      List<Wait> theirs = new ArrayList<>();
      int seconds = quick ? 5 : 30;
      StartBench.alternate(seconds, agent.metald()::vm, ours, etcd, theirs);
      report.line(
          "In the first %d s, three calls take %s times etcd's time.",
          seconds, StartBench.ratio(ours, theirs));
    }
  }
}
