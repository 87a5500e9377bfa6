package dev.assetmanagerd.clustertests.bench;

import dev.assetmanagerd.access.AccessTokens;
import dev.assetmanagerd.api.v1.AssetManagerServiceGrpc;
import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.api.v1.ListAssetsRequest;
import dev.assetmanagerd.api.v1.RegisterAssetRequest;
import dev.assetmanagerd.client.NodeClient;
import dev.assetmanagerd.clustertests.ClusterOptions;
import dev.assetmanagerd.clustertests.Node;
import dev.assetmanagerd.clustertests.TestCluster;
import dev.assetmanagerd.clustertests.client.SampleAssets;
import dev.assetmanagerd.search.v1.FindAssetsRequest;
import dev.assetmanagerd.search.v1.SearchServiceGrpc;
import io.grpc.Channel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.SecureRandom;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/** Compares the listings of a scoped token with those of an unlimited one that filters by label. */
final class ScopeBench {
  private static final int ROUNDS = 9;
  private static final int CALLS = 100;

  /** The percentage of all assets that each measured team has. */
  private static final List<Integer> SHARES = List.of(1, 50);

  private final BenchOptions options;
  private final Report report;
  private final List<String> lines = new ArrayList<>();

  ScopeBench(BenchOptions options, Report report) {
    this.options = options;
    this.report = report;
  }

  void run() throws Exception {
    report.heading("Scoped listings");
    report.line(
        "One node with %d assets; %d rounds of %d calls, one at a time, for pages of 100.",
        options.assets(), ROUNDS, CALLS);
    Path directory = Files.createDirectories(options.directory().resolve("scopes"));
    String unlimited = token("reader");
    List<String> scoped =
        SHARES.stream().map(share -> token("reader[label:team=" + share + "]")).toList();
    Path tokens = Files.write(directory.resolve("tokens"), lines);
    List<List<String>> rows = new ArrayList<>();
    try (TestCluster cluster =
        TestCluster.start(
            ClusterOptions.of(1, directory.resolve("cluster"))
                .withJvm(options.jvmArguments())
                .withLastingLeaders()
                .with("ACCESS_TOKENS_FILE", tokens.toString()))) {
      Node node = cluster.leader();
      fill(node);
      for (int i = 0; i < SHARES.size(); i++) {
        String team = SHARES.get(i).toString();
        for (var listing : listings().entrySet()) {
          List<String> row = new ArrayList<>(List.of(listing.getKey(), team + " %"));
          row.addAll(
              compare(listing.getValue(), as(node, unlimited), as(node, scoped.get(i)), team));
          rows.add(row);
        }
      }
    }
    report.table(
        List.of("listing", "the team's share", "with a filter, ms", "scoped, ms", "ratio"), rows);
  }

  private interface Listing {
    Object apply(Channel channel, Map<String, String> labels);
  }

  private static Map<String, Listing> listings() {
    Map<String, Listing> all = new LinkedHashMap<>();
    all.put(
        "ListAssets",
        (channel, labels) ->
            AssetManagerServiceGrpc.newBlockingStub(channel)
                .listAssets(ListAssetsRequest.newBuilder().putAllLabelSelector(labels).build()));
    all.put(
        "FindAssets by name",
        (channel, labels) ->
            SearchServiceGrpc.newBlockingStub(channel)
                .findAssets(
                    FindAssetsRequest.newBuilder()
                        .putAllLabelSelector(labels)
                        .setSort(FindAssetsRequest.Sort.SORT_NAME)
                        .build()));
    return all;
  }

  private static List<String> compare(Listing listing, Channel root, Channel scoped, String team) {
    Map<String, String> filter = Map.of("team", team);
    if (!listing.apply(root, filter).equals(listing.apply(scoped, Map.of()))) {
      throw new IllegalStateException("the two callers get different answers");
    }
    List<Double> filtered = new ArrayList<>();
    List<Double> limited = new ArrayList<>();
    for (int round = 0; round <= ROUNDS; round++) { // the first one warms up
      filtered.add(millis(() -> listing.apply(root, filter)));
      limited.add(millis(() -> listing.apply(scoped, Map.of())));
    }
    var base = new RepeatedMeasurements(filtered.subList(1, filtered.size()));
    var measured = new RepeatedMeasurements(limited.subList(1, limited.size()));
    return List.of(base.text("%.1f"), measured.text("%.1f"), measured.over(base).text("%.2f"));
  }

  private static double millis(Runnable call) {
    long begin = System.nanoTime();
    for (int i = 0; i < CALLS; i++) {
      call.run();
    }
    return (System.nanoTime() - begin) / 1e6 / CALLS;
  }

  private void fill(Node node) throws InterruptedException {
    String location = SampleAssets.uploadSmall(node, "shared");
    try (BulkCaller filler = new BulkCaller(node)) {
      var _ =
          filler.fill(
              AssetManagerServiceGrpc.getRegisterAssetMethod(),
              0,
              options.assets(),
              i ->
                  RegisterAssetRequest.newBuilder()
                      .setName("asset-" + i)
                      .setType(AssetType.ASSET_TYPE_DISK_IMAGE)
                      .setLocation(location)
                      .putLabels("team", i % 2 == 0 ? "50" : String.valueOf(i % 100))
                      .build());
    }
  }

  private String token(String grant) {
    String token = AccessTokens.generate(new SecureRandom());
    lines.add(AccessTokens.line("bench-" + lines.size(), token, grant, Optional.empty()));
    return token;
  }

  private static Channel as(Node node, String token) {
    return NodeClient.withHeader(node.channel(), "authorization", "Bearer " + token);
  }
}
