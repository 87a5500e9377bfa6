package dev.assetmanagerd.clustertests.chaos.run;

import dev.assetmanagerd.clustertests.chaos.planted.PlantedBug;
import dev.assetmanagerd.clustertests.chaos.workload.WorkloadOptions;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Optional;

/**
 * The options of one run.
 *
 * @param nodes number of nodes at the start
 * @param length the least time for which harm is done
 * @param faults the least number of faults
 * @param callsPerSecond call rate of all clients together; lower on slow machines
 * @param seed seed of all choices
 * @param directory directory for the run's files
 * @param bug bug to plant in the product, if any
 */
record ChaosOptions(
    Scenario scenario,
    int nodes,
    Duration length,
    int faults,
    double callsPerSecond,
    long seed,
    Path directory,
    Optional<PlantedBug> bug) {
  /** Returns the root directory of the project. */
  static Path root() {
    return Path.of(System.getProperty("chaos.root", "..")).toAbsolutePath().normalize();
  }

  /** Returns the command that repeats the run. */
  String command() {
    String rate =
        callsPerSecond == WorkloadOptions.USUAL_RATE
            ? ""
            : " --calls-per-second %.0f".formatted(callsPerSecond);
    String end = faults > 0 ? "--faults " + faults : "--seconds " + length.toSeconds();
    return "cluster-tests/chaos %s --nodes %d %s --seed %d"
            .formatted(scenario.id(), nodes, end, seed)
        + rate
        + bug.map(planted -> " --bug " + planted.id()).orElse("");
  }
}
