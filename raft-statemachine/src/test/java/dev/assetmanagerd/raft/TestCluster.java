package dev.assetmanagerd.raft;

import static org.awaitility.Awaitility.await;

import dev.assetmanagerd.base.Scheduler;
import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.node.v1.NodeStatus;
import dev.assetmanagerd.node.v1.ProposeRequest;
import dev.assetmanagerd.node.v1.ProposeResponse;
import dev.assetmanagerd.raft.base.ClusterName;
import dev.assetmanagerd.raft.base.ClusterUnavailableException;
import dev.assetmanagerd.raft.base.ClusterUnavailableException.Reason;
import dev.assetmanagerd.raft.base.PeerLink;
import dev.assetmanagerd.raft.base.PeerSpec;
import dev.assetmanagerd.raft.data.BootstrapMembers;
import dev.assetmanagerd.raft.data.DataDirectory;
import dev.assetmanagerd.raft.data.JoinSettings;
import dev.assetmanagerd.raft.propose.CommittedOutcome;
import dev.assetmanagerd.raft.read.LeaderLeaseClock;
import dev.assetmanagerd.testsupport.FreePorts;
import io.grpc.Deadline;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.function.UnaryOperator;
import java.util.stream.IntStream;
import org.apache.ratis.util.CodeInjectionForTesting;
import org.jspecify.annotations.Nullable;

/**
 * Real nodes in one process, connected by loopback and method calls. A node can be disconnected
 * from its peers while its callers still reach it.
 */
public final class TestCluster implements AutoCloseable {
  public static final Duration TIMEOUT = Duration.ofSeconds(40);

  /** Ports are not shared with other JVMs, because Ratis ends the process if a port is taken. */
  private static final FreePorts PORTS = new FreePorts();

  /**
   * Election timeout of a single node. It still elects itself at once, and then only loses its
   * leadership in a longer pause.
   */
  private static final Duration ELECTION_MAX_ALONE = Duration.ofSeconds(20);

  private static final List<String> RECEIVING =
      List.of(
          "RaftServerImpl.appendEntries",
          "RaftServerImpl.requestVote",
          "RaftServerImpl.installSnapshot",
          "RaftServerImpl.startLeaderElection");

  private final Path root;
  private final String clusterId;
  private final long snapshotThreshold;
  private final List<PeerSpec> peers;
  private final Map<String, PeerSpec> joined = new ConcurrentHashMap<>();
  private final Map<String, UnaryOperator<RaftNodeOptions>> first = new ConcurrentHashMap<>();
  private final Map<String, RaftNode> running = new ConcurrentHashMap<>();
  private final Map<String, RecordedLeadership> leadership = new ConcurrentHashMap<>();
  private final Set<String> isolated = ConcurrentHashMap.newKeySet();
  private final Map<String, Scheduler> schedulers = new ConcurrentHashMap<>();
  private final Map<String, Long> frozen = new ConcurrentHashMap<>();
  private final Map<String, Long> sleptMillis = new ConcurrentHashMap<>();
  private Duration electionMin = Duration.ofMillis(600);
  private Duration electionMax = Duration.ofMillis(1200);

  public TestCluster(Path root, int size) {
    this(root, size, 100_000);
  }

  public TestCluster(Path root, int size, long snapshotThreshold) {
    this.root = root;
    this.clusterId = "test";
    this.snapshotThreshold = snapshotThreshold;
    this.peers = IntStream.rangeClosed(1, size).mapToObj(i -> newPeer("n" + i)).toList();
    RECEIVING.forEach(point ->
        CodeInjectionForTesting.put(
            point,
            (local, remote, args) -> {
              if (remote != null
                  && (isolated.contains(local.toString())
                      || isolated.contains(remote.toString()))) {
                throw new IllegalStateException(local + " is cut off from " + remote);
              }
              return false;
            }));
  }

  private static PeerSpec newPeer(String id) {
    return new PeerSpec(id, "127.0.0.1:" + PORTS.next(), id + ":1");
  }

  /**
   * Raises the election timeout of nodes that start from now on, so that pauses cause no election.
   */
  TestCluster steady() {
    electionMin = Duration.ofSeconds(3);
    electionMax = Duration.ofSeconds(5);
    return this;
  }

  /** Nodes that start from now on wait longer for a leader than a test takes. */
  TestCluster withoutTimeouts() {
    electionMin = Duration.ofSeconds(1);
    electionMax = Duration.ofDays(10);
    return this;
  }

  public TestCluster startAll() throws IOException {
    for (String id : ids()) {
      start(id);
    }
    return this;
  }

  /** Outlives the node's restarts. */
  Scheduler scheduler(String id) {
    return schedulers.computeIfAbsent(id, any -> new Scheduler());
  }

  public RaftNode start(String id) throws IOException {
    var recorded = leadership.computeIfAbsent(id, key -> new RecordedLeadership());
    RaftNode node =
        RaftNode.start(
            options(id),
            new Link(id),
            recorded,
            new LeaderLeaseClock(
                () -> frozen.getOrDefault(id, System.nanoTime()),
                () -> System.currentTimeMillis() + sleptMillis.getOrDefault(id, 0L)),
            scheduler(id));
    running.put(id, node);
    return node;
  }

  /** Starts a node with a new id, which waits to be added. */
  public RaftNode startNew(String id) throws IOException {
    return startNew(id, new JoinSettings("", -1));
  }

  /** Starts a node with a new id, which waits to be added to a given cluster. */
  public RaftNode startNew(String id, JoinSettings cluster) throws IOException {
    if (!joined.containsKey(id)) {
      joined.put(id, newPeer(id));
    }
    first.put(id, options -> options.joining(cluster));
    return start(id);
  }

  /** Starts a node that founds a cluster if its directory is empty. */
  public RaftNode startFounding(String id, BootstrapMembers bootstrap) throws IOException {
    first.put(id, options -> options.bootstrap(bootstrap));
    return start(id);
  }

  /** The addresses of a node that was started as a new one. */
  public PeerSpec joined(String id) {
    return Objects.requireNonNull(joined.get(id), id);
  }

  RaftNodeOptions options(String id) {
    PeerSpec alone = joined.get(id);
    return first
        .getOrDefault(id, options -> options)
        .apply(options(id, alone == null ? peers : List.of(alone)));
  }

  private RaftNodeOptions options(String id, List<PeerSpec> members) {
    return new RaftNodeOptions(
        id,
        clusterId,
        members,
        "127.0.0.1",
        directory(id),
        electionMin,
        peers.size() == 1 && joined.isEmpty() ? ELECTION_MAX_ALONE : electionMax,
        snapshotThreshold,
        "test");
  }

  public Path directory(String id) {
    return root.resolve(id);
  }

  /** Opens a node's directory as the node does when it starts. */
  public DataDirectory openDirectory(String id) throws IOException {
    RaftNodeOptions options = options(id);
    return DataDirectory.open(
        options.dataDirectory(), clusterId, id, options.joining(), options.bootstrap());
  }

  public List<String> ids() {
    return peers.stream().map(PeerSpec::id).toList();
  }

  public RaftNode node(String id) {
    RaftNode node = running.get(id);
    if (node == null) {
      throw new AssertionError(id + " does not run");
    }
    return node;
  }

  public List<RaftNode> nodes() {
    return List.copyOf(running.values());
  }

  RecordedLeadership leadership(String id) {
    return leadership.computeIfAbsent(id, key -> new RecordedLeadership());
  }

  public void stop(String id) {
    RaftNode node = running.remove(id);
    if (node != null) {
      node.close();
    }
  }

  /** Stops a node without notice, as far as this is possible within a process. */
  public void crash(String id) {
    isolated.add(id);
    RaftNode node = running.remove(id);
    if (node != null) {
      node.abandon();
    }
    isolated.remove(id);
  }

  /** Blocks Raft's messages from and to a node, and its links to the others. */
  void isolate(String id) {
    isolated.add(id);
  }

  /** Stops the monotonic clock by which a node counts its lease, as in a suspended machine. */
  void freezeClock(String id) {
    frozen.put(id, System.nanoTime());
  }

  /** Moves a node's wall clock alone, as a suspension of its machine does. */
  void suspend(String id, Duration time) {
    sleptMillis.merge(id, time.toMillis(), Long::sum);
  }

  void heal() {
    isolated.clear();
  }

  /** The connected leader. */
  public String awaitLeader() {
    return await("a leader among " + running.keySet())
        .atMost(TIMEOUT)
        .pollInterval(Duration.ofMillis(20))
        .until(
            () ->
                running.entrySet().stream()
                    .filter(entry -> !isolated.contains(entry.getKey()))
                    .filter(entry -> entry.getValue().isLeader())
                    .map(Map.Entry::getKey)
                    .findFirst()
                    .orElse(""),
            id -> !id.isEmpty());
  }

  public String aFollower() {
    return aFollowerOf(awaitLeader());
  }

  /** The leader that the test asked for last. A new request may return another one. */
  public String aFollowerOf(String leader) {
    return running.keySet().stream()
        .filter(id -> !id.equals(leader) && !isolated.contains(id))
        .findFirst()
        .orElseThrow();
  }

  /**
   * Proposes a command. The call may have to wait for an election, so it gets as long as {@link
   * #awaitLeader}. After an outage, gRPC's pause between attempts to connect adds several seconds.
   */
  public CommittedOutcome propose(String id, Command command) throws Exception {
    return outcome(node(id).propose(command, seconds(TIMEOUT.toSeconds())));
  }

  public boolean readsLinearizably(String id, String assetId) throws Exception {
    RaftNode node = node(id);
    outcome(node.awaitLinearizable(seconds(TIMEOUT.toSeconds())));
    return node.query(view -> view.asset(assetId)).isPresent();
  }

  /**
   * Waits longer than the call's deadline, so that a failure is the node's and gives its reason.
   */
  private static <T> T outcome(CompletableFuture<T> call) throws Exception {
    return call.get(TIMEOUT.toSeconds() + 5, TimeUnit.SECONDS);
  }

  /** Waits until all running nodes have applied the same entries, and compares their registries. */
  public void awaitEqualHashes() {
    await("equal registries")
        .atMost(TIMEOUT)
        .pollInterval(Duration.ofMillis(100))
        .until(() -> nodes().stream().map(TestCluster::hash).distinct().count() == 1);
  }

  private static String hash(RaftNode node) {
    NodeStatus status = node.status(true);
    return status.getStateHashIndex() + " " + status.getStateHash();
  }

  public static Deadline seconds(long seconds) {
    return Deadline.after(seconds, TimeUnit.SECONDS);
  }

  static Deadline millis(long millis) {
    return Deadline.after(millis, TimeUnit.MILLISECONDS);
  }

  @Override
  public void close() {
    heal();
    CompletableFuture.allOf(
            nodes().stream()
                .map(node ->
                    CompletableFuture.runAsync(node::abandon, task -> new Thread(task).start()))
                .toArray(CompletableFuture<?>[]::new))
        .join();
    running.clear();
    RECEIVING.forEach(CodeInjectionForTesting::remove);
  }

  private final class Link implements PeerLink {
    private final String from;

    Link(String from) {
      this.from = from;
    }

    @Override
    public CompletableFuture<ProposeResponse> propose(
        String nodeId, ProposeRequest request, Deadline deadline) {
      RaftNode node = reach(nodeId);
      return node == null ? unreachable(nodeId) : node.proposeAsLeader(request, deadline);
    }

    @Override
    public CompletableFuture<Long> readIndex(String nodeId, String lineage, Deadline deadline) {
      RaftNode node = reach(nodeId);
      return node == null ? unreachable(nodeId) : node.readIndexAsLeader(lineage, deadline);
    }

    @Override
    public CompletableFuture<Boolean> isMember(
        String nodeId, ClusterName cluster, String memberId, Deadline deadline) {
      RaftNode node = reach(nodeId);
      if (node == null
          || !node.isLeader()
          || !cluster.equals(new ClusterName(clusterId, node.lineage()))) {
        return unreachable(nodeId);
      }
      return node.readIndexAsLeader(cluster.lineage(), deadline)
          .thenApply(index -> node.membership().current().find(memberId).isPresent());
    }

    @Override
    public void others(List<PeerSpec> others) {
      // Called by its name.
    }

    private @Nullable RaftNode reach(String nodeId) {
      return isolated.contains(from) || isolated.contains(nodeId) ? null : running.get(nodeId);
    }

    private <T> CompletableFuture<T> unreachable(String nodeId) {
      return CompletableFuture.failedFuture(
          new ClusterUnavailableException(
              Reason.NO_LEADER, false, nodeId + " cannot be reached from " + from));
    }
  }
}
