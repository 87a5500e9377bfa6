package dev.assetmanagerd.config;

import java.nio.file.Path;
import java.time.Duration;
import java.util.HashSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;

/** The options for membership and Raft. */
public final class ClusterOptions {
  public static final OptionGroup ALL = new OptionGroup("Cluster");

  public static final Option<String> NODE_ID =
      ALL.add("NODE_ID", OptionTypes.NAME, "n1").help("Id of this node in CLUSTER_PEERS.");

  public static final Option<String> CLUSTER_ID =
      ALL.add("CLUSTER_ID", OptionTypes.NAME, "assetmanagerd")
          .help(
              "Name of the cluster. A node refuses nodes and data of another cluster. With a"
                  + " shared store, it must not be empty.");

  public static final Option<List<ClusterMember>> CLUSTER_PEERS =
      ALL.add("CLUSTER_PEERS", OptionTypes.MEMBERS)
          .help(
              "The first members of the cluster, this node included: "
                  + "`n1=raftHost:raftPort/apiHost:apiPort,n2=…`. Set the same list on each of "
                  + "them and start them all; the cluster starts once all of them are running. "
                  + "Later, a node uses only its own entry, for the addresses that it listens on;"
                  + " the other members keep using the addresses that they know. Not set: this "
                  + "node alone, on 127.0.0.1, with Raft on PORT + 1.");

  public static final Option<List<HostPort>> CLUSTER_JOIN =
      ALL.add("CLUSTER_JOIN", OptionTypes.HOST_PORTS)
          .help(
              "API addresses, `host:port,…`, of members of an existing cluster that this node"
                  + " joins. Used only while the node has no data. If set, the node uses only its"
                  + " own entry in CLUSTER_PEERS.");

  public static final Option<JoinRole> CLUSTER_JOIN_AS =
      ALL.add("CLUSTER_JOIN_AS", OptionTypes.choice(JoinRole.class), "listener")
          .help(
              "Role that the node asks for when it joins: `listener` serves but does not vote,"
                  + " `voter` does both. `none`: the node does not ask, but waits for `cluster"
                  + " add`.");

  public static final Option<Boolean> AUTO_REBUILD =
      ALL.add("AUTO_REBUILD", OptionTypes.BOOL, "true")
          .help(
              "Whether a node whose data differ from the other replicas is rebuilt from them at"
                  + " its next start, at most once a day. `false`: it stays down until `node"
                  + " rebuild`.");

  public static final Option<String> RAFT_ADDRESS =
      ALL.add("RAFT_ADDRESS", OptionTypes.HOST)
          .help(
              "Address that Raft listens on. Not set: the Raft host of this node in CLUSTER_PEERS.");

  public static final Option<Path> DATA_DIR =
      ALL.add("DATA_DIR", OptionTypes.PATH)
          .help(
              "Directory of the Raft log and the registry, all on one file system. Not set: `node`"
                  + " beside the file of DATABASE_PATH.");

  public static final Option<Duration> ELECTION_TIMEOUT_MIN =
      ALL.add("ELECTION_TIMEOUT_MIN", OptionTypes.DURATION, "1s")
          .help(
              "Shortest time that a follower waits for a silent leader before it stands for"
                  + " election. If the leader's port refuses connections, it waits about 0.4 s. Set"
                  + " the same on all nodes. Values of 1s or more can be changed one node at a"
                  + " time. Before you change to or from a value below 1s, stop all nodes;"
                  + " otherwise reads may be stale.");

  public static final Option<Duration> ELECTION_TIMEOUT_MAX =
      ALL.add("ELECTION_TIMEOUT_MAX", OptionTypes.DURATION, "2s")
          .help(
              "Longest time that a follower waits for a silent leader before it stands for election. The others notice the death of a leader within twice this time.");

  public static final Option<Long> SNAPSHOT_THRESHOLD =
      ALL.add("SNAPSHOT_THRESHOLD", OptionTypes.ENTRIES, "100000")
          .help("Number of applied log entries after which a node takes the next Raft snapshot.");

  public static final Option<Duration> REPLICA_CHECK_INTERVAL =
      ALL.add("REPLICA_CHECK_INTERVAL", OptionTypes.DURATION_OR_ZERO, "1h")
          .help(
              "How often the leader compares the replicas of all nodes. A node that differs from"
                  + " the majority stops. `0s`: never.");

  private ClusterOptions() {}

  static List<ClusterMember> members(OptionValues values) {
    int port = values.get(ServerOptions.PORT);
    HostPort raft = new HostPort("127.0.0.1", port + 1);
    HostPort api = new HostPort("127.0.0.1", port);
    return values
        .find(CLUSTER_PEERS)
        .orElse(List.of(new ClusterMember(values.get(NODE_ID), raft, api)));
  }

  static Optional<ClusterMember> self(OptionValues values) {
    String nodeId = values.get(NODE_ID);
    return members(values).stream().filter(member -> member.id().equals(nodeId)).findFirst();
  }

  /** DATA_DIR, or its default. */
  public static Path dataDirectory(OptionValues values) {
    return values
        .find(DATA_DIR)
        .orElseGet(() -> values.get(StorageOptions.DATABASE_PATH).resolveSibling("node"));
  }

  /** Whether the configuration names no other node. */
  static boolean isAlone(OptionValues values) {
    return values.find(CLUSTER_PEERS).map(List::size).orElse(1) == 1
        && values.find(CLUSTER_JOIN).isEmpty();
  }

  static void check(OptionValues values) {
    if (values.valid(StorageOptions.STORAGE_BACKEND)) {
      checkName(values);
    }
    if (values.valid(ServerOptions.PORT, NODE_ID, CLUSTER_PEERS)) {
      checkSelf(values);
      checkMembers(values);
      OptionConflicts.checkPorts(values);
    }
    if (values.valid(ELECTION_TIMEOUT_MIN, ELECTION_TIMEOUT_MAX)
        && values.get(ELECTION_TIMEOUT_MIN).compareTo(values.get(ELECTION_TIMEOUT_MAX)) >= 0) {
      values.refuse(
          "%s has to be less than %s",
          values.describe(ELECTION_TIMEOUT_MIN), values.describe(ELECTION_TIMEOUT_MAX));
    }
  }

  /**
   * An empty id comes from a template, and would give all its clusters the same mark in a store.
   */
  private static void checkName(OptionValues values) {
    boolean shared =
        values.get(StorageOptions.STORAGE_BACKEND) != StorageKind.LOCAL || !isAlone(values);
    if (shared && values.isEmpty(CLUSTER_ID)) {
      values.refuse(
          "%s is empty, but a cluster with a shared store needs a name; if this cluster"
              + " has already run without one, set it to %s",
          CLUSTER_ID, values.get(CLUSTER_ID));
    }
  }

  private static void checkSelf(OptionValues values) {
    ClusterMember self = self(values).orElse(null);
    int port = values.get(ServerOptions.PORT);
    if (self == null) {
      List<String> ids = members(values).stream().map(ClusterMember::id).toList();
      values.refuse(
          "%s is %s, which is not one of the members in %s: %s",
          NODE_ID, values.get(NODE_ID), CLUSTER_PEERS, String.join(", ", ids));
    } else if (self.api().port() != port) {
      values.refuse(
          "%s says that the API of %s is at %s, but %s is %d: the other nodes would not reach it",
          CLUSTER_PEERS, self.id(), self.api(), ServerOptions.PORT, port);
    }
  }

  private static void checkMembers(OptionValues values) {
    Set<String> seen = new HashSet<>();
    for (ClusterMember member : members(values)) {
      if (!seen.add(member.id())) {
        values.refuse("%s names %s twice", CLUSTER_PEERS, member.id());
      }
      for (HostPort address : List.of(member.raft(), member.api())) {
        if (!seen.add(address.toString())) {
          values.refuse("%s uses the address %s twice", CLUSTER_PEERS, address);
        }
      }
    }
  }
}
