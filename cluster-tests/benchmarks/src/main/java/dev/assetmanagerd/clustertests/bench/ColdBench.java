package dev.assetmanagerd.clustertests.bench;

import com.google.common.util.concurrent.RateLimiter;
import dev.assetmanagerd.clustertests.ClusterOptions;
import dev.assetmanagerd.clustertests.TestCluster;
import dev.assetmanagerd.clustertests.client.SampleAssets;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Base64;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.concurrent.Callable;

/** Compares nodes with etcd: first just after the start at ten calls a second, then warm. */
final class ColdBench {
  private static final String SERVICE = "/asset.v1.AssetManagerService/";
  private static final int PAIRS_PER_SECOND = 5;
  private static final int PERIOD_SECONDS = 20;
  private static final int CALLERS = 128;

  private final BenchOptions options;
  private final Report report;

  ColdBench(BenchOptions options, Report report) {
    this.options = options;
    this.report = report;
  }

  void run(boolean onlyWrites) throws Exception {
    report.heading("Cold and warm: three nodes and three members of etcd");
    Optional<Path> binary = EtcdCluster.binary();
    if (binary.isEmpty()) {
      report.line("Left out: etcd is not installed (Debian: etcd-server).");
      return;
    }
    try (TestCluster cluster =
            TestCluster.start(
                ClusterOptions.of(3, options.directory().resolve("cold"))
                    .withJvm(options.jvmArguments()));
        EtcdCluster etcd =
            EtcdCluster.start(binary.get(), options.directory().resolve("cold-etcd"))) {
      report.line("etcd %s.", etcd.version());
      if (!onlyWrites) {
        cold(cluster, etcd);
      }
      warm(cluster, etcd, onlyWrites);
    }
  }

  private void cold(TestCluster cluster, EtcdCluster etcd) throws Exception {
    String asset = SampleAssets.create(cluster.leader(), "cold", 1).getFirst();
    String put =
        "{\"key\":\"Y29sZA==\",\"value\":\"%s\"}"
            .formatted(Base64.getEncoder().encodeToString(new byte[EtcdCluster.VALUE_BYTES]));
    List<List<String>> rows = new ArrayList<>();
    try (LightHttp node = new LightHttp(cluster.leader().apiAddress());
        LightHttp member = new LightHttp(etcd.leader())) {
      RateLimiter pace = RateLimiter.create(2 * PAIRS_PER_SECOND);
      for (int period = 0; period < options.rounds(); period++) {
        List<Double> ours = new ArrayList<>();
        List<Double> theirs = new ArrayList<>();
        while (ours.size() < PAIRS_PER_SECOND * PERIOD_SECONDS) {
          ours.add(millis(pace, () -> acquireAndRelease(node, asset)));
          theirs.add(
              millis(pace, () -> member.post("/v3/kv/put", put) + member.post("/v3/kv/put", put)));
        }
        rows.add(
            List.of(
                period * PERIOD_SECONDS + " s",
                new RepeatedMeasurements(ours).text("%.1f"),
                new RepeatedMeasurements(theirs).text("%.1f")));
      }
    }
    report.table(List.of("from", "Acquire + Release, ms", "two puts of etcd, ms"), rows);
  }

  static String acquireAndRelease(LightHttp node, String asset) throws IOException {
    String lease =
        node.post(
            SERVICE + "AcquireAsset", "{\"assetId\":\"" + asset + "\",\"acquiredBy\":\"bench\"}");
    return node.post(
        SERVICE + "ReleaseAsset", "{\"leaseId\":\"" + ConnectLoads.leaseId(lease) + "\"}");
  }

  private static double millis(RateLimiter pace, Callable<String> calls) throws Exception {
    pace.acquire();
    long begin = System.nanoTime();
    var _ = calls.call();
    return (System.nanoTime() - begin) / 1e6;
  }

  private void warm(TestCluster cluster, EtcdCluster etcd, boolean onlyWrites) {
    List<String> assets = SampleAssets.create(cluster.leader(), "warm", CALLERS);
    List<List<String>> rows = new ArrayList<>();
    try (GrpcLoads leader = new GrpcLoads(List.of(cluster.leader().apiAddress()));
        GrpcLoads theirs = new GrpcLoads(List.of(etcd.leader()))) {
      compare(
          "writes",
          cluster,
          leader.leases(assets),
          theirs.etcdPuts(CALLERS, EtcdCluster.VALUE_BYTES),
          rows);
    }
    if (!onlyWrites) {
      try (GrpcLoads follower = new GrpcLoads(List.of(cluster.follower().apiAddress()));
          GrpcLoads theirs = new GrpcLoads(List.of(etcd.follower()))) {
        compare(
            "reads at a follower",
            cluster,
            follower.reads(assets),
            theirs.etcdReads(CALLERS),
            rows);
      }
    }
    report.table(
        List.of(
            "calls",
            "in flight",
            "calls/s",
            "p50, p99 ms",
            "CPU of all nodes, µs a call",
            "etcd, calls/s",
            "× etcd",
            "failed"),
        rows);
  }

  private void compare(
      String name, TestCluster cluster, Load load, Load etcd, List<List<String>> rows) {
    List<Integer> steps = List.of(1, 16, CALLERS);
    ComparedLoad ours = new ComparedLoad(name, load, cluster);
    ComparedLoad theirs = new ComparedLoad(name, etcd, null);
    for (int inFlight : List.of(CALLERS, 1)) {
      var _ = ClosedLoop.run(load, inFlight, options.settle(), options.warmUp());
    }
    for (int round = 0; round < options.rounds(); round++) {
      for (int inFlight : steps) {
        ours.takeTurn(inFlight, options);
        theirs.takeTurn(inFlight, options);
      }
    }
    for (int inFlight : steps) {
      ComparedLoad.Results we = ours.at(inFlight);
      ComparedLoad.Results they = theirs.at(inFlight);
      rows.add(
          List.of(
              name,
              Integer.toString(inFlight),
              we.callsPerSecond().text("%.0f"),
              String.format(Locale.ROOT, "%.2f, %.2f", we.latencyMs(50), we.latencyMs(99)),
              we.cpuMicrosPerCall().text("%.0f"),
              they.callsPerSecond().text("%.0f"),
              we.callsPerSecond().over(they.callsPerSecond()).text("%.2f"),
              Long.toString(we.failures() + they.failures())));
    }
  }
}
