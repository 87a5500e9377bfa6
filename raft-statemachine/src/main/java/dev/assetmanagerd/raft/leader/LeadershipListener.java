package dev.assetmanagerd.raft.leader;

/**
 * Told when this node starts and stops leading. Calls come in order, on one thread of the node,
 * which must not be blocked for long.
 */
public interface LeadershipListener {
  /** Called when this node leads and has applied all entries of earlier terms. */
  void onLeaderReady(long term);

  /** This node is no longer the leader, or cannot be sure that it is. */
  void onLeadershipLost();
}
