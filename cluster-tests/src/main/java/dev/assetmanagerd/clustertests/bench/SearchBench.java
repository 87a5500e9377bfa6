package dev.assetmanagerd.clustertests.bench;

import com.google.common.hash.Hashing;
import dev.assetmanagerd.api.v1.AssetManagerServiceGrpc;
import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.api.v1.RegisterAssetRequest;
import dev.assetmanagerd.channel.v1.ChannelServiceGrpc;
import dev.assetmanagerd.channel.v1.MoveChannelRequest;
import dev.assetmanagerd.clustertests.ClusterOptions;
import dev.assetmanagerd.clustertests.Node;
import dev.assetmanagerd.clustertests.TestCluster;
import dev.assetmanagerd.search.v1.FindAssetsRequest;
import dev.assetmanagerd.search.v1.FindAssetsRequest.Sort;
import dev.assetmanagerd.search.v1.FindAssetsResponse;
import dev.assetmanagerd.search.v1.SearchServiceGrpc;
import java.io.IOException;
import java.nio.file.Files;
import java.time.Duration;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.HdrHistogram.Histogram;

/**
 * Measures the first page of searches and sorted lists at a follower, with 10,000 and with 100,000
 * assets. The assets are versions of 100 services, so most searches match ten times as many assets
 * in the larger registry. Each size has a cluster, and the two take turns, because the speed of a
 * machine changes over minutes.
 */
final class SearchBench {
  private static final int CALLS = 200;
  private static final int SERVICES = 100;
  private static final int FILES = 97;

  private final BenchOptions options;
  private final Report report;

  SearchBench(BenchOptions options, Report report) {
    this.options = options;
    this.report = report;
  }

  private static Map<String, FindAssetsRequest> queries(String checksum) {
    Map<String, FindAssetsRequest> all = new LinkedHashMap<>();
    for (Sort sort : List.of(Sort.SORT_AGE, Sort.SORT_SIZE, Sort.SORT_NAME, Sort.SORT_LAST_USE)) {
      all.put("all, " + sort, query("", sort));
    }
    all.put("one version", query("1.47.11-", Sort.SORT_AGE));
    all.put("a channel", query("web/stable", Sort.SORT_AGE));
    all.put("a checksum's prefix", query(checksum.substring(0, 8), Sort.SORT_AGE));
    all.put("nothing", query("windows", Sort.SORT_AGE));
    all.put("a name, 1 in 100", query("service-47", Sort.SORT_AGE));
    all.put("an image, 1 in 25, by size", query("python:3.13", Sort.SORT_SIZE));
    all.put("an image, 1 in 4", query("ubuntu:24.04", Sort.SORT_AGE));
    all.put("two words, 1 in 200, by name", query("service-47 aarch64", Sort.SORT_NAME));
    all.put("two common words, nothing", query("debian ubuntu", Sort.SORT_AGE));
    all.put("two letters, nothing", query("service zz", Sort.SORT_AGE));
    all.put("one letter", query("s", Sort.SORT_AGE));
    all.put("a name, 1 in 10, by last use", query("service-9", Sort.SORT_LAST_USE));
    all.put("a name, 1 in 10, that comes last by name", query("service-9", Sort.SORT_NAME));
    all.put("a name, 1 in 100, that comes last by name", query("service-99", Sort.SORT_NAME));
    all.put("an image, 1 in 50, that comes last by name", query("postgres:17", Sort.SORT_NAME));
    all.put(
        "two words, 1 in 50, that come last by name", query("service postgres", Sort.SORT_NAME));
    all.put(
        "a common word among few kernels",
        query("release", Sort.SORT_SIZE).toBuilder().setType(AssetType.ASSET_TYPE_KERNEL).build());
    return all;
  }

  private static FindAssetsRequest query(String text, Sort sort) {
    return FindAssetsRequest.newBuilder().setText(text).setSort(sort).build();
  }

  void run() throws InterruptedException, IOException {
    report.heading("FindAssets at a follower, first page of 100");
    int small = options.assets().get(0);
    try (TestCluster few = start(small);
        TestCluster many = start(10 * small)) {
      fill(few, small);
      fill(many, 10 * small);
      Map<String, FindAssetsRequest> queries =
          queries(Hashing.sha256().hashBytes(new byte[1]).toString());
      List<Node> nodes = List.of(few.follower(), many.follower());
      var unused = measure(nodes, queries); // warms the nodes up
      report.table(
          List.of("query", "p50 ms with " + small, "with " + 10 * small, "×"),
          measure(nodes, queries));
    }
  }

  private TestCluster start(int assets) {
    return TestCluster.start(
        ClusterOptions.of(3, options.directory().resolve("search-" + assets))
            .withLastingLeaders()
            .withJvm(options.jvmArguments()));
  }

  private void fill(TestCluster cluster, int assets) throws InterruptedException, IOException {
    for (int i = 0; i < FILES; i++) {
      Files.write(cluster.blobDirectory().resolve("search-" + i), new byte[1 + i]);
    }
    Node leader = cluster.leader();
    try (Filler filler = new Filler(leader)) {
      Duration took =
          filler.fill(
              AssetManagerServiceGrpc.getRegisterAssetMethod(),
              0,
              assets,
              i -> asset(i, "search-" + i % FILES));
      report.line("registered %d assets in %d s", assets, took.toSeconds());
    }
    ChannelServiceGrpc.newBlockingStub(leader.channel())
        .moveChannel(
            MoveChannelRequest.newBuilder()
                .setName("web/stable")
                .setAssetId(find(leader, query("", Sort.SORT_AGE)).getAssets(0).getId())
                .build());
  }

  private static RegisterAssetRequest asset(int i, String location) {
    int service = i % SERVICES;
    return RegisterAssetRequest.newBuilder()
        .setName("service-%02d".formatted(service))
        .setType(i % 1000 == 0 ? AssetType.ASSET_TYPE_KERNEL : AssetType.ASSET_TYPE_ROOTFS)
        .setLocation(location)
        .putLabels("version", "1.%d.%d-release".formatted(service, i / SERVICES))
        .putLabels("docker_image", image(service))
        .putLabels("arch", i / SERVICES % 2 == 0 ? "x86_64" : "aarch64")
        .build();
  }

  private static String image(int service) {
    if (service >= 98) {
      return "postgres:17";
    }
    return service % 25 == 1 ? "python:3.13" : service % 4 == 0 ? "ubuntu:24.04" : "debian:12";
  }

  private static List<List<String>> measure(
      List<Node> nodes, Map<String, FindAssetsRequest> queries) {
    List<List<String>> rows = new ArrayList<>();
    queries.forEach(
        (name, query) -> {
          List<Histogram> nanos = List.of(new Histogram(3), new Histogram(3));
          for (int i = 0; i < 2 * CALLS; i++) {
            long begin = System.nanoTime();
            if ((find(nodes.get(i % 2), query).getAssetsCount() == 0) != name.endsWith("nothing")) {
              throw new IllegalStateException("a wrong answer for " + name);
            }
            nanos.get(i % 2).recordValue(System.nanoTime() - begin);
          }
          double few = nanos.get(0).getValueAtPercentile(50) / 1e6;
          double many = nanos.get(1).getValueAtPercentile(50) / 1e6;
          rows.add(
              List.of(
                  name,
                  "%.1f".formatted(few),
                  "%.1f".formatted(many),
                  "%.1f".formatted(many / few)));
        });
    return rows;
  }

  private static FindAssetsResponse find(Node node, FindAssetsRequest query) {
    return SearchServiceGrpc.newBlockingStub(node.channel())
        .withDeadlineAfter(60, TimeUnit.SECONDS)
        .findAssets(query);
  }
}
