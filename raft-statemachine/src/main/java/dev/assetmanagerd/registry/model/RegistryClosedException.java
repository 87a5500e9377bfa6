package dev.assetmanagerd.registry.model;

/**
 * This node's registry is closed, because the node is starting, stopping or installing a Raft
 * snapshot. Another node can probably answer.
 */
public final class RegistryClosedException extends RegistryException {
  private static final long serialVersionUID = 1L;

  public RegistryClosedException() {
    super("the registry is closed");
  }
}
