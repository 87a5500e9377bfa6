package dev.assetmanagerd.clustertests.bench;

import com.google.common.base.Stopwatch;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.api.v1.UploadAssetMetadata;
import dev.assetmanagerd.channel.v1.ChannelServiceGrpc;
import dev.assetmanagerd.channel.v1.DeleteChannelRequest;
import dev.assetmanagerd.channel.v1.GetChannelRequest;
import dev.assetmanagerd.channel.v1.MoveChannelRequest;
import dev.assetmanagerd.clustertests.Node;
import dev.assetmanagerd.clustertests.TestCluster;
import dev.assetmanagerd.clustertests.client.CallFailedException;
import dev.assetmanagerd.clustertests.client.RandomContent;
import dev.assetmanagerd.clustertests.client.Uploads;
import dev.assetmanagerd.prefetch.v1.Host;
import dev.assetmanagerd.prefetch.v1.LocateAssetRequest;
import dev.assetmanagerd.prefetch.v1.PrefetchAssetRequest;
import dev.assetmanagerd.prefetch.v1.PrefetchServiceGrpc;
import java.time.Duration;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.awaitility.Awaitility;
import org.awaitility.core.ConditionFactory;

/** Moves a channel once all agents have its image, and again with one agent that is very slow. */
final class WarmMoves {
  private static final long IMAGE_BYTES = 1 << 20;
  private static final Duration PATIENCE = Duration.ofMinutes(3);
  private static final String CHANNEL = "bench/stable";
  private static final String SLOW = "slow";

  /** The slow agent needs over two minutes for the image. */
  private static final int SLOW_BYTES_PER_SECOND = 8 << 10;

  /** Lets the channel move without the slow agent, also in a quick run. */
  private static final int WARM_PERCENT = 95;

  private final TestCluster cluster;
  private final Agents agents;
  private final Report report;
  private final Node leader;
  private final PrefetchServiceGrpc.PrefetchServiceBlockingStub hosts;
  private final ChannelServiceGrpc.ChannelServiceBlockingStub channels;

  WarmMoves(TestCluster cluster, Agents agents, Report report) {
    this.cluster = cluster;
    this.agents = agents;
    this.report = report;
    this.leader = cluster.leader();
    this.hosts = PrefetchServiceGrpc.newBlockingStub(cluster.follower().channel());
    this.channels = ChannelServiceGrpc.newBlockingStub(leader.channel());
  }

  void run() throws Exception {
    report.heading(
        "A warm move of %d MiB from MinIO to %d agents"
            .formatted(IMAGE_BYTES >> 20, agents.count()));
    // The first move also starts thousands of threads in this process, and compiles its code.
    List<String> first =
        move("none, first move", image(0), 100, NodeMeters.bytesFromStore(cluster.nodes()));
    List<String> usual = move("none", image(1), 100, NodeMeters.bytesFromStore(cluster.nodes()));
    Asset image = image(2);
    long fromStore = NodeMeters.bytesFromStore(cluster.nodes());
    Map<String, String> slowly = Map.of("PREFETCH_RATE", Integer.toString(SLOW_BYTES_PER_SECOND));
    try (LightAgent slow = agents.startExtra(SLOW, slowly)) {
      beginFirst(slow, image);
      List<String> hindered = move("the first to begin", image, WARM_PERCENT, fromStore);
      report.table(
          List.of(
              "slow agent",
              "until all others have it, s",
              "from the store × image",
              "from nodes to light agents × image",
              "most from one agent × image",
              "depth",
              "leader's CPU, s"),
          List.of(first, usual, hindered));
      report.line(
          "The slow agent had %d %% of the image then.",
          100 * locate(image, SLOW).getFirst().getPresentBytes() / IMAGE_BYTES);
    }
  }

  private Asset image(int number) throws CallFailedException {
    UploadAssetMetadata metadata =
        UploadAssetMetadata.newBuilder()
            .setName("image-" + number)
            .setType(AssetType.ASSET_TYPE_KERNEL)
            .build();
    return Uploads.overGrpc(
        leader.channel(), metadata, new RandomContent(number, IMAGE_BYTES).open(), PATIENCE);
  }

  /** The worst place for a slow agent is the top of the tree. */
  private void beginFirst(LightAgent slow, Asset image) {
    PrefetchAssetRequest request =
        PrefetchAssetRequest.newBuilder().setAssetId(image.getId()).setHosts(SLOW).build();
    var _ = hosts.prefetchAsset(request);
    await("the slow agent reads").until(() -> !slow.takeReceived().isEmpty());
  }

  /** Returns a row of the table. */
  private List<String> move(String name, Asset image, int percent, long fromStoreBefore)
      throws Exception {
    long cpuBefore = NodeMeters.cpuNanos(List.of(leader));
    Stopwatch time = Stopwatch.createStarted();
    var _ =
        channels.moveChannel(
            MoveChannelRequest.newBuilder()
                .setName(CHANNEL)
                .setAssetId(image.getId())
                .setWarm(MoveChannelRequest.Warm.newBuilder().setPercent(percent))
                .build());
    GetChannelRequest get = GetChannelRequest.newBuilder().setName(CHANNEL).build();
    await("the channel moves").until(() -> channels.getChannel(get).getChannel().hasCurrent());
    int all = agents.count() + cluster.nodes().size();
    await("all hosts have the image").until(() -> warm(image), found -> found == all);
    double seconds = time.elapsed().toMillis() / 1e3;
    double cpu = (NodeMeters.cpuNanos(List.of(leader)) - cpuBefore) / 1e9;
    // Otherwise agents that start later would fetch this image.
    var unusedAnswer =
        channels.deleteChannel(DeleteChannelRequest.newBuilder().setName(CHANNEL).build());

    Map<String, Long> sent = new HashMap<>();
    Map<String, String> parents = new HashMap<>();
    for (LightAgent agent : agents.light()) {
      Map<String, Long> received = agent.takeReceived();
      received.forEach((sender, bytes) -> sent.merge(sender, bytes, Long::sum));
      parents.put(
          agent.address(),
          Collections.max(received.entrySet(), Map.Entry.comparingByValue()).getKey());
    }
    List<String> nodes = cluster.nodes().stream().map(Node::apiAddress).toList();
    long fromNodes = nodes.stream().mapToLong(node -> sent.getOrDefault(node, 0L)).sum();
    nodes.forEach(sent::remove);
    return List.of(
        name,
        "%.1f".formatted(seconds),
        inImages(NodeMeters.bytesFromStore(cluster.nodes()) - fromStoreBefore),
        inImages(fromNodes),
        inImages(sent.values().stream().max(Long::compare).orElse(0L)),
        Long.toString(depth(parents)),
        "%.1f".formatted(cpu));
  }

  /**
   * Returns the longest chain of light agents in which each has read most of its bytes from the one
   * before it.
   */
  private static long depth(Map<String, String> parents) {
    return parents.keySet().stream()
        .mapToLong(agent ->
            Stream.iterate(agent, parents::containsKey, parents::get).limit(parents.size()).count())
        .max()
        .orElse(0);
  }

  private long warm(Asset image) {
    return locate(image, "").stream()
        .filter(host -> host.getState() == Host.State.STATE_PRESENT)
        .filter(host -> !host.getNodeId().equals(SLOW))
        .count();
  }

  private List<Host> locate(Asset image, String selector) {
    return hosts
        .locateAsset(
            LocateAssetRequest.newBuilder().setAssetId(image.getId()).setHosts(selector).build())
        .getHostsList();
  }

  private static String inImages(long bytes) {
    return "%.2f".formatted(bytes / (double) IMAGE_BYTES);
  }

  private static ConditionFactory await(String what) {
    return Awaitility.await(what).atMost(PATIENCE).pollInterval(Duration.ofMillis(250));
  }
}
