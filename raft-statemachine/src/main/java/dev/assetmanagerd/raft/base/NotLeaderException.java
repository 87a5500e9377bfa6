package dev.assetmanagerd.raft.base;

import org.jspecify.annotations.Nullable;

/** The node does not lead, and has proposed nothing. */
public final class NotLeaderException extends RuntimeException {
  private static final long serialVersionUID = 1L;

  private final @Nullable String leaderId;

  /**
   * @param leaderId id of the leader; null if unknown
   */
  public NotLeaderException(@Nullable String leaderId) {
    super("not the leader; the leader is " + (leaderId == null ? "not known" : leaderId));
    this.leaderId = leaderId;
  }

  public @Nullable String leaderId() {
    return leaderId;
  }
}
