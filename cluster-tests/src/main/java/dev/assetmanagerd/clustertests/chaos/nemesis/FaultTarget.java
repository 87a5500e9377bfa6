package dev.assetmanagerd.clustertests.chaos.nemesis;

import dev.assetmanagerd.clustertests.Membership;
import dev.assetmanagerd.clustertests.Node;
import dev.assetmanagerd.clustertests.TestCluster;
import dev.assetmanagerd.clustertests.builderd.BuilderdStandIn;
import dev.assetmanagerd.clustertests.chaos.history.HistoryWriter;
import dev.assetmanagerd.clustertests.network.Namespaces;
import dev.assetmanagerd.clustertests.network.SlowLoopback;
import dev.assetmanagerd.testsupport.FaultProxy;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Optional;
import java.util.SplittableRandom;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;

/**
 * The cluster that nemeses harm, with the choices that they make. For the one thread that does the
 * harm.
 *
 * <p>All choices depend on one seed. The cluster's behaviour does not, for example which node
 * leads.
 */
public final class FaultTarget {
  /** Processes get this time to start on a busy machine. */
  private static final Duration BOOT_GRACE = Duration.ofSeconds(20);

  private static final long BOOT_POLL_MILLIS = 50;

  private final TestCluster cluster;
  private final Stage stage;
  private final SplittableRandom random;
  private final HistoryWriter history;
  private final CountDownLatch over;
  private final MachineSlowdown pace;
  private final FaultEffects effects = new FaultEffects();

  /**
   * The equipment of a run besides its nodes. Each part exists only if a nemesis needs it.
   *
   * @param smallDisk mount point of a small file system with the blobs, or the hosts' files
   * @param power the file system with all files of the nodes
   */
  public record Stage(
      Optional<Namespaces> links,
      Optional<SlowLoopback> slowLines,
      Optional<FaultProxy> storeLine,
      Optional<BuilderdStandIn> builder,
      Optional<Path> smallDisk,
      Optional<PowerLossDisk> power) {}

  /**
   * Creates a scene without any harm.
   *
   * @param over counted down when the time is up, which ends all waiting early
   * @param pace speed of the machine
   */
  public FaultTarget(
      TestCluster cluster,
      Stage stage,
      long seed,
      HistoryWriter history,
      CountDownLatch over,
      MachineSlowdown pace) {
    this.cluster = cluster;
    this.stage = stage;
    this.random = new SplittableRandom(seed);
    this.history = history;
    this.over = over;
    this.pace = pace;
  }

  TestCluster cluster() {
    return cluster;
  }

  Membership membership() {
    return new Membership(cluster);
  }

  SplittableRandom random() {
    return random;
  }

  Namespaces links() {
    return stage.links().orElseThrow();
  }

  SlowLoopback slowLines() {
    return stage.slowLines().orElseThrow();
  }

  FaultProxy storeLine() {
    return stage.storeLine().orElseThrow();
  }

  BuilderdStandIn builder() {
    return stage.builder().orElseThrow();
  }

  Path smallDisk() {
    return stage.smallDisk().orElseThrow();
  }

  PowerLossDisk power() {
    return stage.power().orElseThrow();
  }

  /** Returns which harm took effect. */
  public FaultEffects effects() {
    return effects;
  }

  /**
   * Waits until a majority of the processes answers, ready or not. From then on, the cluster must
   * recover by itself, and the harm that left no quorum is over. Waits for at most 20 s at the
   * usual pace, so that a node that does not start cannot hide behind the harm.
   */
  void awaitMajorityUp() {
    long most = most(BOOT_GRACE).toNanos();
    long begin = System.nanoTime();
    List<Node> nodes = cluster.nodes();
    while (nodes.stream().filter(Node::isAnswering).count() <= nodes.size() / 2
        && System.nanoTime() - begin < most) {
      await(BOOT_POLL_MILLIS, new CountDownLatch(1));
    }
  }

  /** Returns a time limit, adapted to the pace of the machine. */
  Duration most(Duration usual) {
    return pace.stretch(usual);
  }

  /** Returns whether the time is up. */
  boolean isOver() {
    return over.getCount() == 0;
  }

  /** Waits while the harm has its effect. Ends early when the time is up. */
  void hold(Duration least, Duration most) {
    await(random.nextLong(least.toMillis(), most.toMillis() + 1), over);
  }

  /** Like {@link #hold}, but always waits for the full time. */
  void holdInAnyCase(Duration least, Duration most) {
    await(random.nextLong(least.toMillis(), most.toMillis() + 1), new CountDownLatch(1));
  }

  private static void await(long millis, CountDownLatch until) {
    try {
      var _ = until.await(millis, TimeUnit.MILLISECONDS);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new IllegalStateException(e);
    }
  }

  /** Returns the leader in half of the cases, otherwise any node. */
  Node victim() {
    return random.nextBoolean() ? cluster.leader() : any();
  }

  /** Returns a random node. */
  Node any() {
    return one(cluster.nodes());
  }

  /** Returns a random node that does not lead. */
  Node follower() {
    Node leader = cluster.leader();
    return one(cluster.nodes().stream().filter(node -> !node.equals(leader)).toList());
  }

  /** Returns a random element. */
  <T> T one(List<T> several) {
    return several.get(random.nextInt(several.size()));
  }

  /** Returns all nodes in random order. */
  List<Node> shuffled() {
    List<Node> nodes = new ArrayList<>(cluster.nodes());
    for (int i = nodes.size() - 1; i > 0; i--) {
      java.util.Collections.swap(nodes, i, random.nextInt(i + 1));
    }
    return nodes;
  }

  /** Returns whether a majority is left without these nodes. */
  boolean quorumWithout(Collection<Node> gone) {
    return cluster.nodes().size() - gone.size() > cluster.nodes().size() / 2;
  }

  /** Does harm that puts these nodes out of action. */
  void harm(String fault, List<Node> nodes, String detail, Deed deed) throws Exception {
    harm(fault, nodes, detail, quorumWithout(nodes), deed);
  }

  /**
   * Does harm. Records its start before it is done and its end after it is undone, even if it
   * fails.
   *
   * @param quorum whether a majority of the nodes still runs and is connected
   * @param deed does the harm and undoes it
   */
  void harm(String fault, List<Node> nodes, String detail, boolean quorum, Deed deed)
      throws Exception {
    List<String> ids = nodes.stream().map(Node::id).toList();
    System.out.println("harm: " + fault + " " + ids + " " + detail);
    history.faultBegins(fault, ids, detail, quorum);
    try {
      deed.run();
    } finally {
      history.faultEnds(fault, ids, detail, true);
    }
  }

  /** Harm that is done and undone. */
  interface Deed {
    void run() throws Exception;
  }
}
