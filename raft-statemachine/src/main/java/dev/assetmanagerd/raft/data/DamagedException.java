package dev.assetmanagerd.raft.data;

import java.io.IOException;

/**
 * A node's data is damaged, incomplete or belongs to another node. The node must be rebuilt from
 * the other members before it can run.
 */
final class DamagedException extends IOException {
  private static final long serialVersionUID = 1L;

  /**
   * @param what describes the damage and how it was detected
   */
  DamagedException(String what) {
    super(what + ". " + REMEDY);
  }

  DamagedException(String what, Throwable cause) {
    super(what + ". " + REMEDY, cause);
  }

  private static final String REMEDY =
      "The node cannot run with these data; \"assetmanagerd node rebuild\" restores them from"
          + " the others";
}
