package dev.assetmanagerd.server;

import com.google.common.base.Ticker;
import dev.assetmanagerd.access.ClientCalls;
import dev.assetmanagerd.access.Limit;
import dev.assetmanagerd.access.Refusals;
import dev.assetmanagerd.cluster.member.ClusterJoin;
import dev.assetmanagerd.config.ClusterMember;
import dev.assetmanagerd.config.HostPort;
import dev.assetmanagerd.config.JoinAs;
import dev.assetmanagerd.config.NodeConfig;
import dev.assetmanagerd.connect.RpcServer;
import dev.assetmanagerd.process.ProgramVersion;
import dev.assetmanagerd.raft.LeadershipListener;
import dev.assetmanagerd.raft.Member;
import dev.assetmanagerd.raft.PeerLink;
import dev.assetmanagerd.raft.PeerSpec;
import dev.assetmanagerd.raft.RaftNode;
import dev.assetmanagerd.raft.RaftNodeOptions;
import dev.assetmanagerd.setup.NodeRebuild;
import dev.assetmanagerd.setup.NodeSecurity;
import dev.assetmanagerd.setup.OpenedStore;
import dev.assetmanagerd.setup.RejoinMarker;
import dev.assetmanagerd.setup.StartException;
import dev.assetmanagerd.transfer.TransferSettings;
import dev.assetmanagerd.transfer.UploadLimits;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Clock;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.function.LongSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Turns the configuration into parts of a node and their options. */
final class NodeParts {
  private static final Logger LOG = LoggerFactory.getLogger(NodeParts.class);

  private static final Duration UPLOAD_IDLE_TIMEOUT = Duration.ofMinutes(2);
  private static final int MAX_UPLOADS = 64;

  private NodeParts() {}

  static RaftNode startRaft(RaftNodeOptions options, PeerLink links, LeadershipListener listener)
      throws StartException {
    try {
      return RaftNode.start(options, links, listener);
    } catch (IOException e) {
      String message = e.getMessage();
      throw new StartException(message == null ? e.toString() : message, e);
    }
  }

  static RaftNodeOptions raftOptions(NodeConfig config, NodeSecurity security) {
    NodeConfig.Cluster cluster = config.cluster();
    return new RaftNodeOptions(
            cluster.nodeId(),
            cluster.clusterId(),
            cluster.members().stream().map(NodeParts::peer).toList(),
            cluster.raftAddress(),
            cluster.dataDirectory(),
            cluster.electionTimeoutMin(),
            cluster.electionTimeoutMax(),
            cluster.snapshotThreshold(),
            ProgramVersion.text())
        .writeWaitMax(config.limits().writeWait())
        .secured(security.raft());
  }

  /**
   * Rebuilds the node if that is due. Returns the configuration with which a rebuilt node rejoins,
   * or the given one if there is no rebuild.
   *
   * @throws StartException if the rebuild fails, or its file cannot be read
   */
  static NodeConfig comingBack(NodeConfig config, NodeSecurity security) throws StartException {
    try {
      new NodeRebuild(config, security.toNodes(), Clock.systemUTC(), LOG::warn).runIfNoted();
      return RejoinMarker.find(config.cluster().dataDirectory())
          .map(note -> note.applyTo(config))
          .orElse(config);
    } catch (IOException e) {
      throw new StartException(String.valueOf(e.getMessage()), e);
    }
  }

  /**
   * Keeps asking the cluster to admit this node in its configured role. Empty if it need not ask,
   * for example because it has joined already.
   */
  static Optional<ClusterJoin> clusterJoin(NodeBase base, NodeMember member) {
    NodeConfig config = base.config();
    JoinAs as = config.cluster().join().as();
    if (as == JoinAs.NONE
        || config.cluster().join().members().isEmpty()
        || !joins(member.raft(), config.cluster().dataDirectory())) {
      return Optional.empty();
    }
    RaftNodeOptions options = member.options();
    return Optional.of(
        new ClusterJoin(
            joinAddresses(config),
            options.self().apiAddress(),
            options.nodeId(),
            as == JoinAs.LISTENER,
            base.security().toNodes(),
            () -> takesPart(member.raft(), options.nodeId(), as),
            () -> forgetJoining(config.cluster().dataDirectory())));
  }

  private static boolean joins(RaftNode raft, Path dataDirectory) {
    if (!raft.waitsToBeAdded()) {
      return JoinNote.exists(dataDirectory) || RejoinMarker.exists(dataDirectory);
    }
    try {
      JoinNote.write(dataDirectory);
    } catch (IOException e) {
      LOG.warn(
          "the file for joining cannot be written; this node asks only until its next restart", e);
    }
    return true;
  }

  private static boolean takesPart(RaftNode raft, String nodeId, JoinAs as) {
    return !raft.waitsToBeAdded()
        && (as == JoinAs.LISTENER
            || raft.membership().current().find(nodeId).filter(Member::voter).isPresent());
  }

  private static void forgetJoining(Path dataDirectory) {
    try {
      RejoinMarker.forget(dataDirectory);
      JoinNote.forget(dataDirectory);
    } catch (IOException e) {
      LOG.warn("a file for joining cannot be deleted; it does no harm", e);
    }
  }

  static List<String> joinAddresses(NodeConfig config) {
    return config.cluster().join().members().stream().map(HostPort::toString).toList();
  }

  static ClientCalls clientCalls(
      NodeConfig.Limits limits, LongSupplier nanoClock, Refusals refusals) {
    Ticker ticker =
        new Ticker() {
          @Override
          public long read() {
            return nanoClock.getAsLong();
          }
        };
    return new ClientCalls(limits.clientCalls(), limits.clientRate(), ticker, refusals);
  }

  static RpcServer.Builder limit(
      RpcServer.Builder rpc, NodeConfig.Limits limits, Refusals refusals) {
    return rpc.minBytesPerSecond(limits.requestRate())
        .onRefusal(
            limit ->
                refusals.count(
                    switch (limit) {
                      case MEMORY -> Limit.REQUEST_MEMORY;
                      case PACE -> Limit.SLOW_REQUEST;
                    }));
  }

  static TransferSettings transferSettings(NodeConfig config, OpenedStore store) {
    return new TransferSettings(
        store.parts(),
        store.direct(),
        config.storage().uploadTtl(),
        Math.toIntExact(config.storage().uploadPartBytes()),
        new UploadLimits(MAX_UPLOADS, UPLOAD_IDLE_TIMEOUT, config.garbage().uploadGrace()));
  }

  private static PeerSpec peer(ClusterMember member) {
    return new PeerSpec(member.id(), member.raft().toString(), member.api().toString());
  }
}
