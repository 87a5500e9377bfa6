package dev.assetmanagerd.clustertests.bench;

import com.google.common.util.concurrent.Uninterruptibles;
import dev.assetmanagerd.api.v1.AcquireAssetRequest;
import dev.assetmanagerd.api.v1.AssetManagerServiceGrpc;
import dev.assetmanagerd.api.v1.ReleaseAssetRequest;
import dev.assetmanagerd.clustertests.Node;
import dev.assetmanagerd.clustertests.TestCluster;
import dev.assetmanagerd.clustertests.client.SampleAssets;
import io.grpc.ManagedChannel;
import io.grpc.netty.NettyChannelBuilder;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;

/** Measures the nodes' CPU at a fixed rate of writes, with agents and without, in turns. */
final class FleetWrites {
  private static final int WRITES_PER_SECOND = 50;
  private static final int WARM_UP_WRITES_PER_SECOND = 300;
  private static final int CALLERS = 16;

  /** Agents report often in their first seconds, and the nodes' compilers have work then. */
  private static final Duration SETTLE = Duration.ofSeconds(6);

  /** The time between two reports of an agent, so that each turn has one of each. */
  private static final Duration TURN = Duration.ofSeconds(10);

  private final TestCluster cluster;
  private final Agents agents;
  private final Report report;
  private final Node leader;
  private final List<Node> followers;
  private final String assetId;

  private final Case alone = new Case("no agents, writes at a follower");
  private final Case beside = new Case("agents, writes at a follower");
  private final Case through = new Case("agents, writes through one of them");

  /** Milliseconds of CPU for a write, by round. Only the first list includes the JIT compilers. */
  private record Case(
      String name, List<Double> leader, List<Double> leaderOwn, List<Double> followers) {
    Case(String name) {
      this(name, new ArrayList<>(), new ArrayList<>(), new ArrayList<>());
    }
  }

  FleetWrites(TestCluster cluster, Agents agents, Report report) {
    this.cluster = cluster;
    this.agents = agents;
    this.report = report;
    this.leader = cluster.leader();
    this.followers = cluster.nodes().stream().filter(node -> !node.equals(leader)).toList();
    this.assetId = SampleAssets.create(leader, "bench", 1).getFirst();
  }

  /**
   * Begins with running agents, and ends without. The cases take turns in going first, because the
   * nodes keep getting warmer.
   */
  void run(Duration warmUp, boolean quick) throws Exception {
    report.heading(
        "CPU at %d writes a second, with %d agents and without"
            .formatted(WRITES_PER_SECOND, agents.count()));
    write(followers.getFirst().apiAddress(), WARM_UP_WRITES_PER_SECOND, warmUp.dividedBy(2));
    write(agents.first().apiAddress(), WARM_UP_WRITES_PER_SECOND, warmUp.dividedBy(2));
    if (!quick) {
      withAgents();
      agents.stop();
      withoutAgents();
      measure(alone, followers.getFirst().apiAddress());
      agents.start();
      write(agents.first().apiAddress(), WRITES_PER_SECOND, SETTLE);
      withAgents();
    }
    withAgents();
    long heapWith = NodeMeters.liveHeapBytes(followers);
    agents.stop();
    withoutAgents();
    long heapWithout = NodeMeters.liveHeapBytes(followers);

    report.table(
        List.of(
            "ms of CPU for a write",
            "leader",
            "× no agents",
            "leader without JIT",
            "× no agents",
            "both followers without JIT"),
        List.of(row(alone), row(beside), row(through)));
    double millisPerWrite =
        new RepeatedMeasurements(beside.followers()).median()
            - new RepeatedMeasurements(alone.followers()).median();
    report.line(
        "An agent costs its follower %.2f ms of CPU a second, and %d KiB of heap.",
        millisPerWrite * WRITES_PER_SECOND / agents.count(),
        (heapWith - heapWithout) / agents.count() / 1024);
  }

  private void withAgents() throws Exception {
    measure(beside, followers.getFirst().apiAddress());
    measure(through, agents.first().apiAddress());
    // A few may be between two streams.
    long watchers = NodeMeters.metric(followers, "assetmanager_watchers");
    if (watchers < agents.count() * 0.9) {
      throw new IllegalStateException("only " + watchers + " agents watch at the followers");
    }
  }

  private void withoutAgents() throws Exception {
    write(followers.getFirst().apiAddress(), WRITES_PER_SECOND, SETTLE.dividedBy(2));
    measure(alone, followers.getFirst().apiAddress());
  }

  private void measure(Case measured, String address) throws Exception {
    long leaderBefore = NodeMeters.cpuNanos(List.of(leader));
    long ownBefore = ownNanos(List.of(leader));
    long followersBefore = ownNanos(followers);
    write(address, WRITES_PER_SECOND, TURN);
    measured.leader().add(perWrite(NodeMeters.cpuNanos(List.of(leader)) - leaderBefore));
    measured.leaderOwn().add(perWrite(ownNanos(List.of(leader)) - ownBefore));
    measured.followers().add(perWrite(ownNanos(followers) - followersBefore));
    if (!cluster.leader().equals(leader)) {
      throw new IllegalStateException("the leader has changed\n" + cluster.evidence());
    }
  }

  private static long ownNanos(List<Node> nodes) throws IOException {
    return NodeMeters.cpuNanos(nodes) - NodeMeters.compilerNanos(nodes);
  }

  private static double perWrite(long nanosOfTurn) {
    return nanosOfTurn / 1e6 / WRITES_PER_SECOND / TURN.toSeconds();
  }

  /** Acquires and releases leases at a fixed rate. Slow answers do not delay the next calls. */
  private void write(String address, int perSecond, Duration time) throws Exception {
    ManagedChannel channel = NettyChannelBuilder.forTarget(address).usePlaintext().build();
    ExecutorService callers = Executors.newFixedThreadPool(CALLERS);
    try {
      List<Future<?>> pairs = new ArrayList<>();
      long begin = System.nanoTime();
      long step = 2 * TimeUnit.SECONDS.toNanos(1) / perSecond;
      for (long at = step; at <= time.toNanos(); at += step) {
        pairs.add(callers.submit(() -> acquireAndRelease(channel)));
        Uninterruptibles.sleepUninterruptibly(Duration.ofNanos(begin + at - System.nanoTime()));
      }
      for (Future<?> pair : pairs) {
        pair.get();
      }
    } finally {
      callers.shutdownNow();
      channel.shutdownNow();
    }
  }

  private void acquireAndRelease(ManagedChannel channel) {
    var assets = AssetManagerServiceGrpc.newBlockingStub(channel);
    AcquireAssetRequest acquire =
        AcquireAssetRequest.newBuilder().setAssetId(assetId).setAcquiredBy("bench").build();
    String lease = assets.acquireAsset(acquire).getLeaseId();
    var _ = assets.releaseAsset(ReleaseAssetRequest.newBuilder().setLeaseId(lease).build());
  }

  private List<String> row(Case measured) {
    RepeatedMeasurements own = new RepeatedMeasurements(measured.leaderOwn());
    RepeatedMeasurements ofLeader = new RepeatedMeasurements(measured.leader());
    return List.of(
        measured.name(),
        ofLeader.text("%.2f"),
        ofLeader.over(new RepeatedMeasurements(alone.leader())).text("%.2f"),
        own.text("%.2f"),
        own.over(new RepeatedMeasurements(alone.leaderOwn())).text("%.2f"),
        new RepeatedMeasurements(measured.followers()).text("%.2f"));
  }
}
