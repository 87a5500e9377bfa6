package dev.assetmanagerd.server;

import dev.assetmanagerd.cluster.peer.LocalNode;
import dev.assetmanagerd.cluster.peer.NodeLinks;
import dev.assetmanagerd.raft.PeerSpec;
import dev.assetmanagerd.raft.RaftNode;
import dev.assetmanagerd.raft.RaftNodeOptions;
import dev.assetmanagerd.registry.RegistryView;
import dev.assetmanagerd.server.health.ApplyWatch;
import dev.assetmanagerd.server.health.Health;
import dev.assetmanagerd.server.health.HealthCheck;
import dev.assetmanagerd.server.health.WarmUp;
import dev.assetmanagerd.setup.Closing;
import dev.assetmanagerd.setup.OldData;
import dev.assetmanagerd.setup.StartException;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.function.Supplier;
import org.slf4j.LoggerFactory;

/**
 * The Raft member of a node, and the parts that depend on it.
 *
 * @param links to the other nodes
 * @param leadership tells its listeners whether this node leads
 * @param local answers questions that other nodes may ask, too
 */
record NodeMember(
    RaftNodeOptions options,
    RaftNode raft,
    NodeLinks links,
    LeadershipRelay leadership,
    ApplyWatch applying,
    Health health,
    LocalNode local) {

  /**
   * Starts the member.
   *
   * @throws StartException if it cannot start with its data or its configuration
   */
  static NodeMember start(NodeBase base, RaftNodeOptions options, Closing parts)
      throws StartException {
    Observation observed = base.observed();
    NodeLinks links = parts.add(new NodeLinks(others(options), base.security().toNodes()));
    LeadershipRelay leadership = new LeadershipRelay();
    RaftNode raft =
        parts.add(NodeParts.startRaft(options, observed.tracing().around(links), leadership));
    raft.listen(observed.tracing().entries());
    base.metrics().writes(() -> raft.status(false).getWriteCounters());
    ApplyWatch applying = new ApplyWatch(System::nanoTime);
    Health health = health(raft, applying, base);
    Optional<String> found = OldData.notice(base.config());
    Supplier<Optional<String>> oldData = () -> found.filter(notice -> lacksImports(raft));
    oldData.get().ifPresent(LoggerFactory.getLogger(NodeMember.class)::warn);
    LocalNode local =
        new RaftLocalNode(raft, observed.tracing(), () -> health.ready().ok(), oldData, base.io());
    return new NodeMember(options, raft, links, leadership, applying, health, local);
  }

  private static boolean lacksImports(RaftNode raft) {
    try {
      return !raft.query(RegistryView::hasImports);
    } catch (RuntimeException e) {
      return false; // the registry is being replaced, and the status must still answer
    }
  }

  private static Health health(RaftNode raft, ApplyWatch applying, NodeBase base) {
    HealthCheck running =
        HealthCheck.of(
            "raft",
            () -> !raft.terminated().toCompletableFuture().isDone(),
            "this node takes no part in the cluster any more");
    HealthCheck applies = new HealthCheck("apply", applying::problem);
    List<HealthCheck> ready =
        new ArrayList<>(
            List.of(
                running,
                applies,
                HealthCheck.of(
                    "member", () -> !raft.waitsToBeAdded(), "waits to be added to the cluster"),
                HealthCheck.of("leader", () -> raft.leaderId().isPresent(), "no leader is known"),
                HealthCheck.of(
                    "caught-up",
                    raft::caughtUp,
                    "no leader is known, or not all is applied that was committed at the start"),
                new HealthCheck("blob-store", base.probe()::problem),
                WarmUp.start(raft, base.placement(), base.io())));
    base.security()
        .tls()
        .ifPresent(
            tls ->
                ready.add(
                    HealthCheck.of(
                        "identity",
                        () -> !tls.isWithdrawn(),
                        "the SPIFFE agent has withdrawn it")));
    return new Health(List.of(running, applies), ready);
  }

  private static List<PeerSpec> others(RaftNodeOptions options) {
    return options.peers().stream().filter(peer -> !peer.id().equals(options.nodeId())).toList();
  }

  /** Updates the part of {@link #health} that concerns applying. */
  void lookAtApplying() {
    applying.look(raft.status(false), raft.monitor().installing());
  }
}
