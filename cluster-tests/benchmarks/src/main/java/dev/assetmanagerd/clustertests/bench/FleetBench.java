package dev.assetmanagerd.clustertests.bench;

import dev.assetmanagerd.clustertests.ClusterOptions;
import dev.assetmanagerd.clustertests.TestCluster;
import dev.assetmanagerd.storage.file.LibC;
import dev.assetmanagerd.testsupport.RealServer;
import dev.assetmanagerd.testsupport.S3Server;
import java.lang.management.ManagementFactory;
import java.net.URI;
import java.nio.file.Path;

/**
 * Measures what many agents cost three nodes. The launcher starts the nodes and the real agents.
 */
final class FleetBench {
  private static final int PR_FUTEX_HASH = 78;
  private static final long SET_SLOTS = 1;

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

  /** Runs all of "fleet", or only its part "swarm" . */
  void run(String name) throws Exception {
    report.heading("A fleet of agents");
    if (!RealServer.MINIO.isInstalled()) {
      report.line("Left out: MinIO is not installed; see test-support/install.");
      return;
    }
    report.line(
        "The machine's load average is %.1f before the start.",
        ManagementFactory.getOperatingSystemMXBean().getSystemLoadAverage());
    // Linux sizes a process's table of futexes by its cores. The light agents have thousands of
    // threads.
    var _ = LibC.PRCTL.succeeds(PR_FUTEX_HASH, SET_SLOTS, 1L << 15);
    S3Server store = RealServer.MINIO.shared();
    ClusterOptions nodes =
        onS3(ClusterOptions.of(3, directory), store.newBucket(), store.endpoint());
    try (TestCluster cluster =
            TestCluster.start(nodes, Path.of(System.getProperty("bench.launcher.new")));
        Agents agents = new Agents(cluster, directory.resolve("agents"), quick ? 30 : 500)) {
      agents.start();
      new WarmMoves(cluster, agents, report).run();
      if (name.equals("fleet")) {
        new FleetWrites(cluster, agents, report).run(options.warmUp(), quick);
      }
    }
  }

  static ClusterOptions onS3(ClusterOptions nodes, String bucket, URI endpoint) {
    return nodes
        .withLastingLeaders()
        .with("STORAGE_BACKEND", "s3")
        .with("S3_BUCKET", bucket)
        .with("S3_ENDPOINT", endpoint.toString())
        .with("S3_ACCESS_KEY_ID", S3Server.KEY)
        .with("S3_SECRET_ACCESS_KEY", S3Server.SECRET)
        .with("SCRUB_RATE", "0");
  }
}
