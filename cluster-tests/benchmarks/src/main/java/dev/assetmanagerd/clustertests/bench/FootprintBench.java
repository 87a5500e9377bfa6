package dev.assetmanagerd.clustertests.bench;

import dev.assetmanagerd.api.v1.AssetManagerServiceGrpc;
import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.api.v1.RegisterAssetRequest;
import dev.assetmanagerd.api.v1.StorageBackend;
import dev.assetmanagerd.clustertests.ClusterOptions;
import dev.assetmanagerd.clustertests.Node;
import dev.assetmanagerd.clustertests.ProcessMemory;
import dev.assetmanagerd.clustertests.TestCluster;
import dev.assetmanagerd.clustertests.client.SampleAssets;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.List;
import java.util.Map;

/**
 * Measures how long a node takes to start, with and without class-data sharing, and how much memory
 * it needs with many assets.
 */
final class FootprintBench {
  private static final int STARTS = 5;
  private static final int CALLS_IN_FLIGHT = 16;
  private static final Duration UNDER_LOAD = Duration.ofSeconds(20);

  /**
   * The class archives that the JVM uses, and the argument that selects them. By default it uses
   * ours, too.
   */
  private enum Sharing {
    OURS("the program's and the JDK's", ""),
    JDK("the JDK's", "-Xshare:auto"),
    NONE("none", "-Xshare:off");

    private final String text;
    private final String jvmArgument;

    Sharing(String text, String jvmArgument) {
      this.text = text;
      this.jvmArgument = jvmArgument;
    }
  }

  private final BenchOptions options;
  private final Report report;

  FootprintBench(BenchOptions options, Report report) {
    this.options = options;
    this.report = report;
  }

  void run() throws Exception {
    start();
    memory();
  }

  private void start() {
    report.heading("Time to start");
    report.line(
        "A single node without data, from the start of its process until it is ready; %d rounds.",
        STARTS);
    // Not measured: this start creates our archive.
    var _ = secondsToStart(options.directory().resolve("first"), Sharing.OURS);
    Map<Sharing, List<Double>> seconds = new EnumMap<>(Sharing.class);
    for (int round = 0; round < STARTS; round++) {
      for (Sharing sharing : Sharing.values()) {
        Path directory = options.directory().resolve("start-" + sharing + "-" + round);
        seconds
            .computeIfAbsent(sharing, key -> new ArrayList<>())
            .add(secondsToStart(directory, sharing));
      }
    }
    RepeatedMeasurements without =
        new RepeatedMeasurements(seconds.getOrDefault(Sharing.NONE, List.of()));
    List<List<String>> rows = new ArrayList<>();
    seconds.forEach((sharing, values) -> {
      RepeatedMeasurements measured = new RepeatedMeasurements(values);
      rows.add(List.of(sharing.text, measured.text("%.1f"), measured.over(without).text("%.2f")));
    });
    report.table(List.of("classes in archives", "s", "× none"), rows);
  }

  private double secondsToStart(Path directory, Sharing sharing) {
    List<String> jvm = new ArrayList<>(options.jvmArguments());
    if (!sharing.jvmArgument.isEmpty()) {
      jvm.add(sharing.jvmArgument);
    }
    TestCluster cluster = TestCluster.prepare(ClusterOptions.of(1, directory).withJvm(jvm));
    try (cluster) {
      long begin = System.nanoTime();
      cluster.start(cluster.nodes().getFirst());
      cluster.awaitReady();
      return (System.nanoTime() - begin) / 1e9;
    } finally {
      cluster.discardData();
    }
  }

  private void memory() throws Exception {
    int assets = options.assets();
    report.heading("Memory");
    report.line(
        "Three nodes with %d assets; then %d calls of Acquire and Release in flight for %d s.",
        assets, CALLS_IN_FLIGHT, UNDER_LOAD.toSeconds());
    Path directory = options.directory().resolve("memory");
    List<List<String>> rows = new ArrayList<>();
    try (TestCluster cluster =
        TestCluster.start(ClusterOptions.of(3, directory).withJvm(options.jvmArguments()))) {
      rows.add(resident("just started", cluster));
      fill(cluster, assets);
      rows.add(resident("filled", cluster));
      cluster.nodes().forEach(node -> restart(cluster, node));
      rows.add(resident("restarted", cluster));
      List<String> held = SampleAssets.create(cluster.leader(), "load", CALLS_IN_FLIGHT);
      try (GrpcLoads loads = new GrpcLoads(List.of(cluster.leader().apiAddress()))) {
        var _ = ClosedLoop.run(loads.leases(held), CALLS_IN_FLIGHT, options.settle(), UNDER_LOAD);
      }
      rows.add(resident("under load", cluster));
      cluster.assertReplicasEqual();
    }
    report.table(List.of("resident, MiB", "n1", "n2", "n3"), rows);
  }

  private static void restart(TestCluster cluster, Node node) {
    cluster.stop(node);
    cluster.start(node);
    cluster.awaitReady();
  }

  private static List<String> resident(String when, TestCluster cluster) {
    List<String> row = new ArrayList<>(List.of(when));
    for (Node node : cluster.nodes()) {
      row.add(Long.toString(new ProcessMemory(node.pid()).residentBytes() >> 20));
    }
    return row;
  }

  private static void fill(TestCluster cluster, int assets) throws Exception {
    String location = SampleAssets.uploadSmall(cluster.leader(), "shared");
    try (BulkCaller filler = new BulkCaller(cluster.leader())) {
      var _ =
          filler.fill(
              AssetManagerServiceGrpc.getRegisterAssetMethod(),
              0,
              assets,
              i -> asset("asset-" + i, location));
    }
  }

  private static RegisterAssetRequest asset(String id, String location) {
    return RegisterAssetRequest.newBuilder()
        .setId(id)
        .setName(id)
        .setType(AssetType.ASSET_TYPE_ROOTFS)
        .setBackend(StorageBackend.STORAGE_BACKEND_LOCAL)
        .setLocation(location)
        .setCreatedBy("bench")
        .putLabels("image", "image-" + Math.floorMod(id.hashCode(), 100))
        .build();
  }
}
