package dev.assetmanagerd.clustertests.bench;

import com.google.common.base.Stopwatch;
import dev.assetmanagerd.clustertests.ChildProcess;
import dev.assetmanagerd.clustertests.ClusterOptions;
import dev.assetmanagerd.clustertests.ProcessMemory;
import dev.assetmanagerd.clustertests.TestCluster;
import dev.assetmanagerd.clustertests.bench.Metald.Wait;
import dev.assetmanagerd.clustertests.network.Host;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Callable;

/**
 * Measures what an agent costs its host, and what a VM waits for there, beside a follower and etcd.
 */
final class AgentBench {
  private final Report report;
  private final Path directory;
  private final boolean quick;

  AgentBench(BenchOptions options, Report report, boolean quick) {
    this.report = report;
    this.directory = options.directory().resolve("agent");
    this.quick = quick;
  }

  void run() throws Exception {
    report.heading("One agent");
    Optional<Path> binary = EtcdCluster.binary();
    if (binary.isEmpty()) {
      report.line("Left out: etcd is not installed (Debian: etcd-server).");
      return;
    }
    try (TestCluster cluster =
            TestCluster.start(
                ClusterOptions.of(3, directory),
                Path.of(System.getProperty("bench.launcher.new")));
        EtcdCluster etcd = EtcdCluster.start(binary.get(), directory.resolve("etcd"));
        Agents agents = new Agents(cluster, directory.resolve("agents"), 1);
        LightHttp toFollower = new LightHttp(cluster.follower().apiAddress());
        LightHttp member = new LightHttp(etcd.follower())) {
      StartBench.uploadVm(cluster, StartBench.ext4Image(directory));
      startPath(
          agents,
          new Metald(toFollower, cluster.jailerDirectory())::vm,
          () -> StartBench.readsAndPut(member));
      restarts(agents);
    }
  }

  /**
   * An earlier process of the agent warms the nodes and fills the cache, as on a host that is
   * upgraded.
   */
  private void startPath(Agents agents, Callable<Wait> follower, Callable<Wait> etcd)
      throws Exception {
    Host host = agents.first();
    List<List<String>> rows = new ArrayList<>();
    try (ChildProcess process = agents.startReal(host);
        LightHttp toAgent = new LightHttp(host.apiAddress())) {
      Metald agent = new Metald(toAgent, agents.jails(host));
      for (int i = 0; i < (quick ? 30 : 400); i++) {
        var unused = List.of(follower.call(), agent.vm(), etcd.call());
      }
      List<Wait> atFollower = new ArrayList<>();
      List<Wait> atAgent = new ArrayList<>();
      List<Wait> atEtcd = new ArrayList<>();
      for (int round = 0; round < (quick ? 1 : 5); round++) {
        StartBench.takeTurn(atFollower, follower);
        StartBench.takeTurn(atAgent, agent::vm);
        StartBench.takeTurn(atEtcd, etcd);
      }
      rows.add(row("follower, warm", atFollower, atEtcd));
      rows.add(row("agent, warm", atAgent, atEtcd));
      report.line("The warm agent has %.0f MiB.", residentMib(process));
    }
    try (ChildProcess process = agents.startReal(host);
        LightHttp toAgent = new LightHttp(host.apiAddress())) {
      Metald agent = new Metald(toAgent, agents.jails(host));
      List<Wait> atAgent = new ArrayList<>();
      List<Wait> atEtcd = new ArrayList<>();
      StartBench.alternate(30, agent::vm, atAgent, etcd, atEtcd);
      rows.add(row("agent, first 30 s", atAgent, atEtcd));
      report.line("After 30 s, it has %.0f MiB.", residentMib(process));
    }
    report.table(List.of("p50, p99 ms", "query", "prepare", "whole path", "× etcd"), rows);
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
