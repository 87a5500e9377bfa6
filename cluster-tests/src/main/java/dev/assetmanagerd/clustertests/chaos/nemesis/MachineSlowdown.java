package dev.assetmanagerd.clustertests.chaos.nemesis;

import java.time.Duration;

/**
 * How much slower this machine currently is than a usual one. Time limits are extended by it and
 * clients call less often, so that a run finds hanging nodes instead of a slow machine.
 *
 * @param times the factor, at least 1
 */
public record MachineSlowdown(double times) {
  /** The time that three nodes take to start on two cores of a usual server. */
  private static final Duration START_USUAL = Duration.ofSeconds(5);

  /** Up to this factor, the usual limits are generous enough. */
  private static final double BORNE = 2;

  /** Checks the factor. */
  public MachineSlowdown {
    if (!(times >= 1)) {
      throw new IllegalArgumentException("times: %s is below 1".formatted(times));
    }
  }

  /**
   * Derives the pace from the start of a cluster.
   *
   * @param start time from the start of the cluster until all nodes were ready
   */
  public static MachineSlowdown of(Duration start) {
    return new MachineSlowdown(Math.max(1, (double) start.toNanos() / START_USUAL.toNanos()));
  }

  /** Returns the limit for this machine. */
  public Duration stretch(Duration usual) {
    return Duration.ofNanos(Math.round(usual.toNanos() * Math.max(1, times / BORNE)));
  }

  /** Returns the call rate for this machine. */
  public double slow(double usual) {
    return usual / times;
  }
}
