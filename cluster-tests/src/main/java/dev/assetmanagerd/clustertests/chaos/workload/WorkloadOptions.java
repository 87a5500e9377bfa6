package dev.assetmanagerd.clustertests.chaos.workload;

import java.nio.file.Path;
import java.time.Duration;
import java.util.Optional;

/**
 * The options of a {@link Workload}.
 *
 * @param clients number of clients, each with one call at a time; they use Connect and gRPC in turn
 * @param assets number of ids that they work on
 * @param callsPerSecond call rate of all clients together if the cluster keeps up, without retries
 * @param seed seed of all choices
 * @param callMax time limit of one attempt
 * @param patience how long a call is retried
 * @param jails directory in which the nodes may prepare assets and which clients can read; empty =
 *     nothing is prepared
 * @param blobs the store's directory, if clients can read it; empty = nobody checks that writing to
 *     prepared files leaves the source unchanged
 */
public record WorkloadOptions(
    int clients,
    int assets,
    double callsPerSecond,
    long seed,
    Duration callMax,
    Duration patience,
    Optional<Path> jails,
    Optional<Path> blobs) {
  /** The default call rate. */
  public static final double USUAL_RATE = 250;

  /** Checks the numbers. */
  public WorkloadOptions {
    if (clients < 1 || assets < Catalogue.GROUP || !(callsPerSecond > 0)) {
      throw new IllegalArgumentException(
          "needs a client, %d assets and a rate: %d, %d, %s"
              .formatted(Catalogue.GROUP, clients, assets, callsPerSecond));
    }
  }

  /** Returns options for 16 clients with 240 assets at the default rate, without preparing. */
  public static WorkloadOptions of(long seed) {
    return new WorkloadOptions(
        16,
        240,
        USUAL_RATE,
        seed,
        Duration.ofSeconds(10),
        Duration.ofSeconds(45),
        Optional.empty(),
        Optional.empty());
  }

  /** Returns a copy with this call rate. */
  public WorkloadOptions withCallsPerSecond(double newCallsPerSecond) {
    return new WorkloadOptions(
        clients, assets, newCallsPerSecond, seed, callMax, patience, jails, blobs);
  }

  /** Returns a copy that prepares assets into this directory. */
  public WorkloadOptions preparingInto(Path newJails) {
    return new WorkloadOptions(
        clients, assets, callsPerSecond, seed, callMax, patience, Optional.of(newJails), blobs);
  }

  /** Returns a copy with the store's directory. */
  public WorkloadOptions withBlobs(Path newBlobs) {
    return new WorkloadOptions(
        clients, assets, callsPerSecond, seed, callMax, patience, jails, Optional.of(newBlobs));
  }
}
