package dev.assetmanagerd.raft.ratis;

import java.util.Map;

/**
 * A metric of Ratis, with a name and units that are common in monitoring.
 *
 * @param name in lower case with underscores, unit last; {@code ratis_log_worker_sync_time_seconds}
 * @param kind what the value means
 * @param peer the member that the metric is about; empty if it is about this node
 * @param value of a counter or gauge; for a distribution, the number of its values
 * @param quantiles of a distribution of the last minutes: value by quantile; else empty
 */
public record RatisMeasurement(
    String name, Kind kind, String peer, double value, Map<Double, Double> quantiles) {
  /** What the value of a measurement means. */
  public enum Kind {
    COUNTER,
    GAUGE,
    /** A summary of many samples, with quantiles. */
    DISTRIBUTION
  }

  public RatisMeasurement {
    quantiles = Map.copyOf(quantiles);
  }
}
