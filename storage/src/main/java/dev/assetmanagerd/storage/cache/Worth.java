package dev.assetmanagerd.storage.cache;

/** How much a host needs a blob, the least first. */
public enum Worth {
  /** No known asset has these bytes. */
  UNUSED,
  /** It was expanded from the packs of a VM that does not run here. */
  EXPANDED,
  /** Only the snapshots of VMs that do not run here have it. */
  PAUSED,
  ORDINARY,
  /** It should have ready copies on every host. */
  AHEAD,
  /** A channel is kept warm with it, or waits for it. */
  WARM,
  /** A VM on this host has a lease on it. */
  LEASED,
  /** A VM waits for it. */
  AWAITED;

  /** Wanted blobs of the same worth leave each other alone, or they would take turns for ever. */
  boolean displaces(Worth other) {
    return this == AWAITED || other.compareTo(ORDINARY) <= 0 || other.compareTo(this) < 0;
  }

  /** Whether it goes before any image does. */
  boolean isSpare() {
    return compareTo(ORDINARY) < 0;
  }
}
