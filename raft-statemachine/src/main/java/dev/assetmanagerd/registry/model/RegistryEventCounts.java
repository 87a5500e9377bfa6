package dev.assetmanagerd.registry.model;

/**
 * Counts events since a registry was opened, including those of replayed log entries.
 *
 * @param leasesGranted without imported leases
 * @param leasesExpired leases that expired, alone or with their session
 * @param leasesReleased leases that their holders or an operator released
 * @param buildsCompleted builds with a result
 * @param buildsFailed builds that were given up
 */
public record RegistryEventCounts(
    long leasesGranted,
    long leasesExpired,
    long leasesReleased,
    long buildsCompleted,
    long buildsFailed) {
  /** The events of a registry that was never opened. */
  public static final RegistryEventCounts NONE = new RegistryEventCounts(0, 0, 0, 0, 0);

  public RegistryEventCounts plus(RegistryEventCounts other) {
    return new RegistryEventCounts(
        leasesGranted + other.leasesGranted,
        leasesExpired + other.leasesExpired,
        leasesReleased + other.leasesReleased,
        buildsCompleted + other.buildsCompleted,
        buildsFailed + other.buildsFailed);
  }
}
