package dev.assetmanagerd.clustertests.bench;

import com.google.common.util.concurrent.RateLimiter;
import dev.assetmanagerd.clustertests.ClusterOptions;
import dev.assetmanagerd.clustertests.Node;
import dev.assetmanagerd.clustertests.TestCluster;
import dev.assetmanagerd.clustertests.client.SampleAssets;
import dev.assetmanagerd.node.v1.NodeStatus;
import java.io.IOException;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;

/** Counts the elections that short pauses of nodes cause. There should be none. */
final class PauseBench {
  private static final Duration PAUSE = Duration.ofMillis(200);
  private static final int PAIRS_PER_SECOND = 5;
  private static final int PAIRS_PER_PAUSE = 10;

  private final BenchOptions options;
  private final Report report;

  PauseBench(BenchOptions options, Report report) {
    this.options = options;
    this.report = report;
  }

  void run() throws IOException {
    report.heading("Pauses of 200 ms, at ten calls a second");
    Duration time = Duration.ofMinutes(3L * options.kills());
    try (TestCluster cluster =
            TestCluster.start(
                ClusterOptions.of(3, options.directory().resolve("pauses"))
                    .withJvm(options.jvmArguments()));
        LightHttp client = new LightHttp(cluster.follower().apiAddress())) {
      String asset = SampleAssets.create(cluster.leader(), "pauses", 1).get(0);
      long firstTerm = term(cluster);
      RateLimiter pace = RateLimiter.create(PAIRS_PER_SECOND);
      Executor later = CompletableFuture.delayedExecutor(PAUSE.toMillis(), TimeUnit.MILLISECONDS);
      long pauses = time.toSeconds() * PAIRS_PER_SECOND / PAIRS_PER_PAUSE;
      for (int pause = 0; pause < pauses; pause++) {
        Node node = cluster.nodes().get(pause % 3);
        cluster.pause(node);
        CompletableFuture<Void> resumed =
            CompletableFuture.runAsync(() -> cluster.resume(node), later);
        for (int pair = 0; pair < PAIRS_PER_PAUSE; pair++) {
          pace.acquire();
          var unused = ColdBench.acquireAndRelease(client, asset);
        }
        resumed.join();
      }
      report.line(
          "%d pauses in %d minutes: %d elections.",
          pauses, time.toMinutes(), term(cluster) - firstTerm);
    }
  }

  private static long term(TestCluster cluster) {
    return cluster.statuses(false).stream().mapToLong(NodeStatus::getTerm).max().orElseThrow();
  }
}
