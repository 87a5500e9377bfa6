package dev.assetmanagerd.server;

import dev.assetmanagerd.audit.AuditRetention;
import dev.assetmanagerd.cluster.ClusterGrpcService;
import dev.assetmanagerd.cluster.LogCalls;
import dev.assetmanagerd.cluster.NodeGrpcService;
import dev.assetmanagerd.cluster.blob.CachedBlobStreams;
import dev.assetmanagerd.cluster.member.ClusterTrail;
import dev.assetmanagerd.cluster.member.FormatUpgrade;
import dev.assetmanagerd.cluster.member.LeadershipTransfer;
import dev.assetmanagerd.cluster.member.MemberCalls;
import dev.assetmanagerd.cluster.member.MemberStatuses;
import dev.assetmanagerd.cluster.member.NewClusterLevel;
import dev.assetmanagerd.cluster.member.StrayMembers;
import dev.assetmanagerd.cluster.replica.ReplicaCheck;
import dev.assetmanagerd.cluster.replica.ReplicaCheckSchedule;
import dev.assetmanagerd.config.NodeConfig;
import dev.assetmanagerd.raft.ClusterName;
import dev.assetmanagerd.raft.RaftNode;
import dev.assetmanagerd.raft.RaftNodeOptions;
import dev.assetmanagerd.setup.SetAside;
import io.grpc.ServerServiceDefinition;
import java.util.List;
import java.util.concurrent.Executor;
import java.util.function.LongSupplier;

/** The parts of a node that manage the whole cluster. */
final class ClusterParts {
  private static final LongSupplier NANO_CLOCK = System::nanoTime;

  private final NodeBase base;
  private final NodeMember member;
  private final MemberStatuses members;
  private final FormatUpgrade upgrade;
  private final ReplicaCheck check;

  /** Also adds the tasks that the node has while it leads. */
  ClusterParts(NodeBase base, NodeMember member) {
    this.base = base;
    this.member = member;
    RaftNode raft = member.raft();
    String self = member.options().nodeId();
    this.members = new MemberStatuses(self, raft::peers, member.local(), member.links());
    this.upgrade = new FormatUpgrade(members, member.local());
    this.check =
        new ReplicaCheck(
            self, raft::members, member.local(), member.links(), base.io(), NANO_CLOCK);
    check.registerMetrics(
        base.metrics().meters(),
        () -> SetAside.differedSeconds(base.config().cluster().dataDirectory()));
    leaderTasks();
  }

  private void leaderTasks() {
    NodeConfig config = base.config();
    RaftNode raft = member.raft();
    Executor io = base.io();
    LeadershipRelay leadership = member.leadership();
    leadership.add(new NewClusterLevel(raft, upgrade, io));
    leadership.add(
        new StrayMembers(
            new ClusterName(member.options().clusterId(), raft.lineage()),
            member.options().nodeId(),
            raft::members,
            raft.membership()::progress,
            member.local(),
            base.security().toNodes(),
            io));
    leadership.add(new ReplicaCheckSchedule(check, config.cluster().replicaCheckInterval(), io));
    leadership.add(new AuditRetention(raft, config.audit(), io));
  }

  /**
   * The services for operators and for the other nodes.
   *
   * @param cachedBlobs the blobs that the other nodes may read from this one's cache
   */
  List<ServerServiceDefinition> services(CachedBlobStreams cachedBlobs) {
    RaftNodeOptions options = member.options();
    LeadershipTransfer transfer =
        new LeadershipTransfer(
            options.nodeId(), member.local(), member.links(), base.io(), NANO_CLOCK);
    ClusterTrail trail = new ClusterTrail(member.raft());
    return List.of(
        new ClusterGrpcService(
                options.clusterId(),
                member.raft()::peers,
                members,
                transfer,
                upgrade,
                memberCalls(transfer, trail),
                check,
                trail,
                new LogCalls(options.nodeId(), base.observed().logLevels()))
            .bindService(),
        new NodeGrpcService(member.local(), cachedBlobs, check).bindService());
  }

  private MemberCalls memberCalls(LeadershipTransfer transfer, ClusterTrail trail) {
    RaftNode raft = member.raft();
    return new MemberCalls(
        member.options().nodeId(),
        member.options().clusterId(),
        raft.lineage(),
        raft::formatLevel,
        raft.membership(),
        member.local(),
        member.links(),
        transfer,
        trail,
        base.io(),
        NANO_CLOCK);
  }
}
