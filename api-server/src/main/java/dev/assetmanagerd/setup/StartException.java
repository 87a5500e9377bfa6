package dev.assetmanagerd.setup;

import com.google.common.base.Throwables;
import dev.assetmanagerd.raft.data.RemovedException;

/** The node cannot start; the message says why in one sentence. Nothing is left running. */
public final class StartException extends Exception {
  private static final long serialVersionUID = 1L;

  public StartException(String message) {
    super(message);
  }

  public StartException(String message, Throwable cause) {
    super(message, cause);
  }

  /** Whether the cluster has removed the node, so that further starts would fail, too. */
  public boolean ofRemovedNode() {
    return Throwables.getCausalChain(this).stream().anyMatch(RemovedException.class::isInstance);
  }
}
