package dev.assetmanagerd.clustertests.chaos.run;

import static org.assertj.core.api.Assertions.assertThat;

import dev.assetmanagerd.clustertests.chaos.planted.PlantedBug;
import dev.assetmanagerd.clustertests.chaos.workload.WorkloadOptions;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Optional;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Finds one planted bug as a sample. {@code cluster-tests/chaos bugs} looks for all of them. */
@Tag("slow")
@Timeout(480)
@Tag("faults")
class ChaosRunTest {
  private static final long SEED = PlantedBug.SEED;

  /** Generous, because bugs show less often on slow machines, and other tests may run first. */
  private static final Duration RUNS_MAX = Duration.ofMinutes(3);

  @TempDir Path directory;

  @Test
  void plantedBugIsFoundAndEvidenceIsKept() throws Exception {
    PlantedBug bug = PlantedBug.DELETE_WITHOUT_RECHECK;
    long seed = SEED;
    long begin = System.nanoTime();
    ChaosResult result = run(bug, seed);
    while (!bug.isSeenIn(result.broken()) && System.nanoTime() - begin < RUNS_MAX.toNanos()) {
      seed++;
      result = run(bug, seed);
    }

    assertThat(result.isBroken()).isTrue();
    assertThat(bug.isSeenIn(result.broken())).as("%s", result.broken()).isTrue();
    Path left = result.options().directory();
    assertThat(Files.readString(left.resolve("summary.md")))
        .contains(
            "cluster-tests/chaos transfer-storm --nodes 3 --seconds 10 --seed " + seed + " --bug");
    assertThat(left.resolve("timeline.svg")).isNotEmptyFile();
    assertThat(left.resolve("evidence.txt")).isNotEmptyFile();
    assertThat(left.resolve("history.jsonl")).isNotEmptyFile();
  }

  private ChaosResult run(PlantedBug bug, long seed) throws Exception {
    ChaosOptions options =
        new ChaosOptions(
            Scenario.named(bug.scenario()),
            3,
            Duration.ofSeconds(10),
            0,
            WorkloadOptions.USUAL_RATE,
            seed,
            directory.resolve("seed-" + seed),
            Optional.of(bug));
    return new ChaosRun(options, System::nanoTime).run();
  }
}
