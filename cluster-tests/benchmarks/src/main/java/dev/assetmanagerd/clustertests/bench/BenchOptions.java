package dev.assetmanagerd.clustertests.bench;

import java.nio.file.Path;
import java.time.Duration;
import java.util.List;

/**
 * Sizes and durations of the benchmarks.
 *
 * @param directory directory for data, logs and results
 * @param rounds how many turns each compared load gets
 * @param warmUp how long each load runs before the first round
 * @param settle time at the start of each turn that is not measured
 * @param measured measured time of each turn
 * @param kills how often the failover benchmark kills the leader
 * @param uploadBytes size of one upload
 * @param assets number of assets at which memory is measured
 * @param jvmArguments arguments of each node's JVM
 */
record BenchOptions(
    Path directory,
    int rounds,
    Duration warmUp,
    Duration settle,
    Duration measured,
    int kills,
    long uploadBytes,
    int assets,
    List<String> jvmArguments) {
  /** The options behind the documented figures. */
  static BenchOptions full(Path directory, List<String> jvmArguments) {
    return new BenchOptions(
        directory,
        3,
        Duration.ofSeconds(25),
        Duration.ofMillis(700),
        Duration.ofSeconds(3),
        10,
        2L << 30,
        100_000,
        jvmArguments);
  }

  /** Options for a quick check that all benchmarks run. The figures mean little. */
  static BenchOptions quick(Path directory, List<String> jvmArguments) {
    return new BenchOptions(
        directory,
        2,
        Duration.ofSeconds(4),
        Duration.ofMillis(300),
        Duration.ofSeconds(1),
        2,
        128L << 20,
        5_000,
        jvmArguments);
  }
}
