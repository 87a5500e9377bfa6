package dev.assetmanagerd.registry.model;

/**
 * The time, the format level and the caller of a command. Applying it must use no other source of
 * them.
 *
 * @param wallSeconds the leader's wall clock in Unix seconds, for display
 * @param clockMillis the cluster clock, advanced by this entry
 * @param term the term of the entry's leader
 * @param formatLevel the registry's format level before the command. If a newer program changes the
 *     effect of an existing command, it must do so only from a new level on, as in {@code
 *     time.has(QUOTAS)}
 * @param caller empty for a node's own commands
 * @param confinedTo if not empty, the command may change only this host's leases
 */
public record EntryContext(
    long wallSeconds,
    long clockMillis,
    long term,
    int formatLevel,
    String caller,
    String confinedTo) {
  public boolean has(FormatFeature feature) {
    return feature.isIn(formatLevel);
  }

  /**
   * The cluster clock after a number of milliseconds, which must not be negative. Returns the
   * maximum value instead of overflowing.
   */
  public long after(long millis) {
    return after(clockMillis, millis);
  }

  public static long after(long clockMillis, long millis) {
    return millis > Long.MAX_VALUE - clockMillis ? Long.MAX_VALUE : clockMillis + millis;
  }
}
