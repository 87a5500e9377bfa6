package dev.assetmanagerd.registry.model;

/**
 * How long an asset must have been unused before garbage collection may delete it.
 *
 * @param seconds not negative. At least half of them must have passed on the cluster clock, because
 *     the wall clock may be wrong
 * @param lastAccessedBefore limit on the wall clock in Unix seconds, exclusive
 */
public record IdleThreshold(long seconds, long lastAccessedBefore) {
  /**
   * Returns the threshold as of a given time. An asset that was last used exactly {@code seconds}
   * before is idle.
   *
   * @param wallSeconds the moment, Unix seconds
   */
  public static IdleThreshold at(long wallSeconds, long seconds) {
    return new IdleThreshold(seconds, wallSeconds - seconds + 1);
  }
}
