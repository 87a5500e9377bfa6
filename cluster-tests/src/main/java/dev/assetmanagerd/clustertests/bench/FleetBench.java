package dev.assetmanagerd.clustertests.bench;

import com.google.common.base.Stopwatch;
import dev.assetmanagerd.clustertests.ChildProcess;
import dev.assetmanagerd.clustertests.ClusterOptions;
import dev.assetmanagerd.clustertests.ProcessMemory;
import dev.assetmanagerd.clustertests.TestCluster;
import dev.assetmanagerd.clustertests.bench.Metald.Wait;
import dev.assetmanagerd.clustertests.network.Host;
import dev.assetmanagerd.s3server.RealServer;
import dev.assetmanagerd.s3server.S3Server;
import java.io.IOException;
import java.lang.management.ManagementFactory;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.awaitility.Awaitility;

/**
 * Measures what many agents cost three nodes, and what an agent costs its host. The launcher starts
 * the nodes and the real agents.
 */
final class FleetBench {
  private static final Duration PATIENCE = Duration.ofMinutes(2);

  private final BenchOptions options;
  private final Report report;
  private final Path directory;
  private final boolean quick;

  FleetBench(BenchOptions options, Report report, boolean quick) {
    this.options = options;
    this.report = report;
    this.directory = options.directory().resolve("fleet");
    this.quick = quick;
  }

  /** Runs all of "fleet", or only its part "swarm" or "agent". */
  void run(String name) throws Exception {
    report.heading("A fleet of agents");
    if (!RealServer.MINIO.isInstalled()) {
      report.line("Left out: MinIO is not installed; see storage/s3-server/install.");
      return;
    }
    report.line(
        "The machine's load average is %.1f before the start.",
        ManagementFactory.getOperatingSystemMXBean().getSystemLoadAverage());
    S3Server store = RealServer.MINIO.shared();
    ClusterOptions nodes =
        RolloutBench.onS3(ClusterOptions.of(3, directory), store.newBucket(), store.endpoint());
    try (TestCluster cluster =
            TestCluster.start(nodes, Path.of(System.getProperty("bench.launcher.new")));
        Agents agents = new Agents(cluster, directory.resolve("agents"), quick ? 30 : 500)) {
      Awaitility.await("the format level is raised")
          .atMost(PATIENCE)
          .until(() -> cluster.statuses(false).get(0).getFormatLevel() >= 5);
      if (!name.equals("agent")) {
        agents.start();
        new WarmMoves(cluster, agents, report).run();
      }
      if (name.equals("fleet")) {
        new FleetWrites(cluster, agents, report).run(options.warmUp(), quick);
      }
      if (!name.equals("swarm")) {
        report.heading("One agent");
        StartBench.uploadVm(cluster, StartBench.ext4Image(directory));
        startPath(cluster, agents);
        restarts(agents);
      }
    }
  }

  private void startPath(TestCluster cluster, Agents agents) throws Exception {
    Host host = agents.first();
    List<Wait> atFollower = new ArrayList<>();
    List<Wait> atAgent = new ArrayList<>();
    try (ChildProcess process = agents.startReal(host);
        LightHttp toFollower = new LightHttp(cluster.follower().apiAddress());
        LightHttp toAgent = new LightHttp(host.apiAddress())) {
      Metald follower = new Metald(toFollower, cluster.jailerDirectory());
      Metald agent = new Metald(toAgent, agents.jails(host));
      // On a busy machine, the first fetch outlasts a call.
      for (Metald metald : List.of(follower, agent)) {
        Awaitility.await("a VM starts")
            .atMost(PATIENCE)
            .ignoreExceptionsInstanceOf(IOException.class)
            .untilAsserted(metald::vm);
      }
      for (int i = 0; i < (quick ? 30 : 400); i++) {
        var unused = List.of(follower.vm(), agent.vm());
      }
      for (int round = 0; round < (quick ? 1 : 5); round++) {
        StartBench.takeTurn(atFollower, follower::vm);
        StartBench.takeTurn(atAgent, agent::vm);
      }
      report.table(
          List.of("p50, p99 ms", "query", "prepare", "whole path", "× follower"),
          List.of(
              row("at a follower", atFollower, List.of()),
              row("through an agent", atAgent, atFollower)));
      report.line("After these VMs, the agent has %.0f MiB.", residentMib(process));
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

  private void restarts(Agents agents) throws IOException {
    Host host = agents.first();
    List<Double> seconds = new ArrayList<>();
    List<Double> resident = new ArrayList<>();
    List<Double> firstVm = new ArrayList<>();
    for (int round = 0; round < (quick ? 1 : 5); round++) {
      Stopwatch time = Stopwatch.createStarted();
      try (ChildProcess process = agents.startReal(host);
          LightHttp toAgent = new LightHttp(host.apiAddress())) {
        seconds.add(time.elapsed().toMillis() / 1e3);
        resident.add(residentMib(process));
        firstVm.add(new Metald(toAgent, agents.jails(host)).vm().whole());
      }
    }
    report.line(
        "After a restart, it is ready in %s s, with %s MiB. The first VM waits %s ms.",
        new Spread(seconds).text("%.2f"),
        new Spread(resident).text("%.0f"),
        new Spread(firstVm).text("%.0f"));
  }

  private static double residentMib(ChildProcess process) {
    return new ProcessMemory(process.pid()).residentBytes() / (double) (1 << 20);
  }
}
