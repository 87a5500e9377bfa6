package dev.assetmanagerd.registry.model;

/**
 * The database is intact but temporarily busy, for example because all read connections are in use
 * or it is already being copied. The caller can try again later.
 */
public final class RegistryBusyException extends RegistryException {
  private static final long serialVersionUID = 1L;

  public RegistryBusyException(String message) {
    super(message);
  }
}
