package dev.assetmanagerd.clustertests.bench;

import java.util.concurrent.TimeUnit;
import org.HdrHistogram.Histogram;

/**
 * The result of running one load at one concurrency.
 *
 * @param latencies of the calls answered in that time, in nanoseconds
 * @param nanos duration of the measurement
 * @param failures number of failed calls
 */
record Measurement(Histogram latencies, long nanos, long failures) {
  double callsPerSecond() {
    return latencies.getTotalCount() * (double) TimeUnit.SECONDS.toNanos(1) / nanos;
  }

  long calls() {
    return latencies.getTotalCount();
  }
}
