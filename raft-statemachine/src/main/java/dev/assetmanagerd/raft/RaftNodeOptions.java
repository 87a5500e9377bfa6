package dev.assetmanagerd.raft;

import static java.util.stream.Collectors.toSet;

import dev.assetmanagerd.raft.base.PeerSpec;
import dev.assetmanagerd.raft.data.BootstrapMembers;
import dev.assetmanagerd.raft.data.JoinSettings;
import dev.assetmanagerd.raft.ratis.RatisConfig;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Optional;

/**
 * Settings of a member.
 *
 * @param nodeId this node's id, one of {@code peers}
 * @param clusterId name of the cluster; nodes of other clusters are refused
 * @param peers all members, including this one; usually 1, 3 or 5
 * @param raftBindHost address that the Raft server listens on
 * @param dataDirectory holds {@code raft/}, {@code db/} and {@code node.json}
 * @param electionTimeoutMin the shortest time that a follower waits for a leader before it stands
 *     for election
 * @param electionTimeoutMax the longest time that a follower waits
 * @param snapshotThreshold entries after which the next snapshot is due
 * @param version of the program, for the status
 * @param writeWaitMax mean command latency above which new work is refused
 * @param tls secures the connections between members; empty for plain TCP
 * @param joining set if a node without data is to be added to a cluster; then {@code peers} has
 *     only this node. Ignored once the node has data
 * @param bootstrap set if a node without data bootstraps a cluster with {@code peers}, and all
 *     their data directories are known. Ignored once the node has data
 */
public record RaftNodeOptions(
    String nodeId,
    String clusterId,
    List<PeerSpec> peers,
    String raftBindHost,
    Path dataDirectory,
    Duration electionTimeoutMin,
    Duration electionTimeoutMax,
    long snapshotThreshold,
    String version,
    Duration writeWaitMax,
    Optional<RaftTls> tls,
    Optional<JoinSettings> joining,
    Optional<BootstrapMembers> bootstrap) {
  private static final Duration WRITE_WAIT_MAX = Duration.ofSeconds(1);

  public RaftNodeOptions {
    peers = List.copyOf(peers);
  }

  /**
   * Creates options for a node that has data, or bootstraps a cluster with {@code peers}. Without
   * {@link #bootstrap}, a new node cannot be distinguished from one that has lost its data.
   */
  public RaftNodeOptions(
      String nodeId,
      String clusterId,
      List<PeerSpec> peers,
      String raftBindHost,
      Path dataDirectory,
      Duration electionTimeoutMin,
      Duration electionTimeoutMax,
      long snapshotThreshold,
      String version) {
    this(
        nodeId,
        clusterId,
        peers,
        raftBindHost,
        dataDirectory,
        electionTimeoutMin,
        electionTimeoutMax,
        snapshotThreshold,
        version,
        WRITE_WAIT_MAX,
        Optional.empty(),
        Optional.empty(),
        Optional.empty());
  }

  /** Returns a copy that rejects new work once the mean command latency exceeds {@code most}. */
  public RaftNodeOptions writeWaitMax(Duration most) {
    return with(peers, most, tls, joining, bootstrap);
  }

  /** Returns a copy with these TLS settings; empty for plain TCP. */
  public RaftNodeOptions secured(Optional<RaftTls> security) {
    return with(peers, writeWaitMax, security, joining, bootstrap);
  }

  /**
   * Returns a copy that bootstraps a cluster with these initial members.
   *
   * @throws IllegalArgumentException if they are not those of {@code peers}
   */
  public RaftNodeOptions bootstrap(BootstrapMembers all) {
    if (!all.founders().keySet().equals(peers.stream().map(PeerSpec::id).collect(toSet()))) {
      throw new IllegalArgumentException(all + " is not founded by " + peers);
    }
    return with(peers, writeWaitMax, tls, Optional.empty(), Optional.of(all));
  }

  /** Returns a copy for a node that joins an existing cluster. */
  public RaftNodeOptions joining(JoinSettings cluster) {
    return with(List.of(self()), writeWaitMax, tls, Optional.of(cluster), Optional.empty());
  }

  private RaftNodeOptions with(
      List<PeerSpec> members,
      Duration most,
      Optional<RaftTls> security,
      Optional<JoinSettings> cluster,
      Optional<BootstrapMembers> all) {
    return new RaftNodeOptions(
        nodeId,
        clusterId,
        members,
        raftBindHost,
        dataDirectory,
        electionTimeoutMin,
        electionTimeoutMax,
        snapshotThreshold,
        version,
        most,
        security,
        cluster,
        all);
  }

  /**
   * The settings of Ratis.
   *
   * @param alone whether this node has always been the only member
   */
  RatisConfig ratis(Path directory, boolean alone) {
    String address = self().raftAddress();
    int port = Integer.parseInt(address.substring(address.lastIndexOf(':') + 1));
    return new RatisConfig(
        directory,
        raftBindHost,
        port,
        electionTimeoutMin,
        electionTimeoutMax,
        snapshotThreshold,
        alone);
  }

  /** This node's entry in {@link #peers}. */
  public PeerSpec self() {
    return peers.stream()
        .filter(peer -> peer.id().equals(nodeId))
        .findFirst()
        .orElseThrow(() -> new IllegalArgumentException(nodeId + " is not one of " + peers));
  }
}
