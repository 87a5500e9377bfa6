package dev.assetmanagerd.clustertests.bench;

import dev.assetmanagerd.clustertests.TestCluster;
import dev.assetmanagerd.node.v1.WriteCounters;
import java.util.ArrayList;
import java.util.List;
import java.util.TreeMap;
import org.HdrHistogram.Histogram;
import org.jspecify.annotations.Nullable;

/**
 * One of the loads that a benchmark compares, with its results so far.
 *
 * <p>Not thread-safe.
 */
final class ComparedLoad {
  private final String name;
  private final Load load;
  private final @Nullable TestCluster cluster;
  private final TreeMap<Integer, Results> byConcurrency = new TreeMap<>();

  /**
   * Creates a contender without results.
   *
   * @param cluster its CPU time and its leader's write counters are recorded; null for none
   */
  ComparedLoad(String name, Load load, @Nullable TestCluster cluster) {
    this.name = name;
    this.load = load;
    this.cluster = cluster;
  }

  String name() {
    return name;
  }

  Load load() {
    return load;
  }

  void takeTurn(int inFlight, BenchOptions options) {
    WriteCounters before = counters();
    long cpuBefore = cpuNanos();
    long begin = System.nanoTime();
    Measurement measured = ClosedLoop.run(load, inFlight, options.settle(), options.measured());
    double cores = (double) (cpuNanos() - cpuBefore) / (System.nanoTime() - begin);
    WriteCounters after = counters();
    at(inFlight).add(measured, cores, before, after);
  }

  private long cpuNanos() {
    return cluster == null ? 0 : NodeMeters.cpuNanos(cluster.running());
  }

  Results at(int inFlight) {
    return byConcurrency.computeIfAbsent(inFlight, none -> new Results());
  }

  private WriteCounters counters() {
    if (cluster == null) {
      return WriteCounters.getDefaultInstance();
    }
    String leader = cluster.leader().id();
    return cluster.statuses(false).stream()
        .filter(status -> status.getNodeId().equals(leader))
        .findFirst()
        .orElseThrow()
        .getWriteCounters();
  }

  /** All results at one concurrency. */
  static final class Results {
    private final List<Double> callsPerSecond = new ArrayList<>();
    private final List<Double> cpuMicrosPerCall = new ArrayList<>();
    private final Histogram latencies = new Histogram(3);
    private long failures;
    private long commands;
    private long entries;
    private long transactions;

    private void add(
        Measurement measured, double cores, WriteCounters before, WriteCounters after) {
      callsPerSecond.add(measured.callsPerSecond());
      cpuMicrosPerCall.add(cores * 1e6 / measured.callsPerSecond());
      latencies.add(measured.latencies());
      failures += measured.failures();
      commands += after.getCommands() - before.getCommands();
      entries += after.getEntries() - before.getEntries();
      transactions += after.getTransactions() - before.getTransactions();
    }

    RepeatedMeasurements callsPerSecond() {
      return new RepeatedMeasurements(callsPerSecond);
    }

    RepeatedMeasurements cpuMicrosPerCall() {
      return new RepeatedMeasurements(cpuMicrosPerCall);
    }

    double latencyMs(double percentile) {
      return latencies.getValueAtPercentile(percentile) / 1e6;
    }

    long failures() {
      return failures;
    }

    double entriesPerCommand() {
      return commands == 0 ? Double.NaN : (double) entries / commands;
    }

    double transactionsPerCommand() {
      return commands == 0 ? Double.NaN : (double) transactions / commands;
    }
  }
}
