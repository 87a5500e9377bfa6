package dev.assetmanagerd.registry.model;

/**
 * The database is intact, but all connections for reading are in use, or another copy is being
 * made. The caller can try again later.
 */
public final class RegistryBusyException extends RegistryException {
  private static final long serialVersionUID = 1L;

  public RegistryBusyException(String message) {
    super(message);
  }
}
