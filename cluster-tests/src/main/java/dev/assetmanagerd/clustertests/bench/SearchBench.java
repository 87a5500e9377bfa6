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
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.concurrent.TimeUnit;
import org.HdrHistogram.Histogram;

/**
 * Measures the first page of searches and sorted lists at a follower, with 10,000 and with 100,000
 * assets. The assets are versions of 100 services, so most searches match ten times as many assets
 * in the larger registry.
 */
final class SearchBench {
  private static final int CALLS = 100;
  private static final int SERVICES = 100;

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
    all.put("a name, 1 in 10, by last use", query("service-9", Sort.SORT_LAST_USE));
    all.put("a name, 1 in 10, that comes last by name", query("service-9", Sort.SORT_NAME));
    return all;
  }

  private static FindAssetsRequest query(String text, Sort sort) {
    return FindAssetsRequest.newBuilder().setText(text).setSort(sort).build();
  }

  void run() throws InterruptedException, IOException {
    report.heading("FindAssets at a follower, first page of 100");
    int small = options.assets().get(0);
    ClusterOptions three =
        ClusterOptions.of(3, options.directory().resolve("search"))
            .withLastingLeaders()
            .withJvm(options.jvmArguments());
    try (TestCluster cluster = TestCluster.start(three)) {
      List<String> locations = new ArrayList<>();
      for (int i = 0; i < 97; i++) {
        Files.write(cluster.blobDirectory().resolve("search-" + i), new byte[1 + i]);
        locations.add("search-" + i);
      }
      fill(cluster.leader(), locations, 0, small);
      ChannelServiceGrpc.newBlockingStub(cluster.leader().channel())
          .moveChannel(
              MoveChannelRequest.newBuilder()
                  .setName("web/stable")
                  .setAssetId(find(cluster.leader(), query("", Sort.SORT_AGE)).getAssets(0).getId())
                  .build());
      Map<String, FindAssetsRequest> queries =
          queries(Hashing.sha256().hashBytes(new byte[1]).toString());
      var unused = measure(cluster.follower(), queries); // warms the node up
      Map<String, Double> before = measure(cluster.follower(), queries);
      fill(cluster.leader(), locations, small, 10 * small);
      Map<String, Double> after = measure(cluster.follower(), queries);
      report.table(
          List.of("query", "p50 ms with " + small, "with " + 10 * small, "×"),
          queries.keySet().stream()
              .map(
                  name ->
                      List.of(
                          name,
                          "%.1f".formatted(before.get(name)),
                          "%.1f".formatted(after.get(name)),
                          "%.1f"
                              .formatted(
                                  after.getOrDefault(name, 0.0) / before.getOrDefault(name, 0.0))))
              .toList());
    }
  }

  private void fill(Node node, List<String> locations, int from, int to)
      throws InterruptedException {
    try (Filler filler = new Filler(node)) {
      Duration took =
          filler.fill(
              AssetManagerServiceGrpc.getRegisterAssetMethod(),
              from,
              to,
              i -> asset(i, locations.get(i % locations.size())));
      report.line("filled %d to %d in %d s", from, to, took.toSeconds());
    }
  }

  private static RegisterAssetRequest asset(int i, String location) {
    int service = i % SERVICES;
    return RegisterAssetRequest.newBuilder()
        .setName("service-%02d".formatted(service))
        .setType(AssetType.ASSET_TYPE_ROOTFS)
        .setLocation(location)
        .putLabels("version", "1.%d.%d-release".formatted(service, i / SERVICES))
        .putLabels(
            "docker_image",
            service % 25 == 1 ? "python:3.13" : service % 4 == 0 ? "ubuntu:24.04" : "debian:12")
        .putLabels("arch", i / SERVICES % 2 == 0 ? "x86_64" : "aarch64")
        .build();
  }

  private static Map<String, Double> measure(Node node, Map<String, FindAssetsRequest> queries) {
    Map<String, Double> medians = new HashMap<>();
    queries.forEach(
        (name, query) -> {
          Histogram nanos = new Histogram(3);
          for (int i = 0; i < CALLS; i++) {
            long begin = System.nanoTime();
            if ((find(node, query).getAssetsCount() == 0) != name.equals("nothing")) {
              throw new IllegalStateException("a wrong answer for " + name);
            }
            nanos.recordValue(System.nanoTime() - begin);
          }
          medians.put(name, nanos.getValueAtPercentile(50) / 1e6);
        });
    return medians;
  }

  private static FindAssetsResponse find(Node node, FindAssetsRequest query) {
    return SearchServiceGrpc.newBlockingStub(node.channel())
        .withDeadlineAfter(60, TimeUnit.SECONDS)
        .findAssets(query);
  }
}
