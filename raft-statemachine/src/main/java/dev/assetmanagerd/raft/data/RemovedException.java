package dev.assetmanagerd.raft.data;

/** The cluster has removed this node. */
public final class RemovedException extends RuntimeException {
  private static final long serialVersionUID = 1L;

  /**
   * @param message says which node was removed from which cluster
   */
  public RemovedException(String message) {
    super(message);
  }
}
