package dev.assetmanagerd.raft.membership;

import dev.assetmanagerd.raft.base.PeerSpec;

/**
 * A member of the cluster, from Raft's configuration.
 *
 * @param peer id and addresses
 * @param voter whether it votes and counts for majorities; a listener only follows
 */
public record Member(PeerSpec peer, boolean voter) {
  /** Node id, unique in the cluster. */
  public String id() {
    return peer.id();
  }

  /** {@code voter} or {@code listener}. */
  public String role() {
    return voter ? "voter" : "listener";
  }
}
