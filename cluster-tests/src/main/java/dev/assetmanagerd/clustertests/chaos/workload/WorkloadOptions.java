package dev.assetmanagerd.clustertests.chaos.workload;

import java.nio.file.Path;
import java.util.Optional;

/**
 * The options of a {@link Workload}.
 *
 * @param callsPerSecond call rate of all clients together if the cluster keeps up, without retries
 * @param seed seed of all choices
 * @param jails directory in which the nodes may prepare assets and which clients can read
 * @param blobs the store's directory, if clients can read it; empty = nobody checks that writing to
 *     prepared files leaves the source unchanged
 */
public record WorkloadOptions(double callsPerSecond, long seed, Path jails, Optional<Path> blobs) {
  /** The default call rate. */
  public static final double USUAL_RATE = 250;

  public WorkloadOptions {
    if (!(callsPerSecond > 0)) {
      throw new IllegalArgumentException("the call rate must be positive: " + callsPerSecond);
    }
  }
}
