package dev.assetmanagerd.clustertests.chaos.run;

import static org.assertj.core.api.Assertions.assertThat;

import dev.assetmanagerd.clustertests.chaos.check.Verdict;
import dev.assetmanagerd.clustertests.chaos.check.Verdict.Finding;
import dev.assetmanagerd.clustertests.chaos.check.Verdict.Result;
import dev.assetmanagerd.clustertests.chaos.history.History;
import dev.assetmanagerd.clustertests.chaos.workload.WorkloadOptions;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/** How long harm is done, and how the result of a run is named. */
final class FaultLoopTest {
  @Test
  void harmContinuesUntilEnoughHasHappenedOrTheLimitIsReached() {
    assertThat(FaultLoop.isOver(99, 100, 300, true)).as("the time is not up").isFalse();
    assertThat(FaultLoop.isOver(100, 100, 300, true)).isTrue();
    assertThat(FaultLoop.isOver(100, 100, 300, false)).isFalse();
    assertThat(FaultLoop.isOver(299, 100, 300, false)).isFalse();
    assertThat(FaultLoop.isOver(300, 100, 300, false)).isTrue();
  }

  private static ChaosResult result(Verdict... verdicts) {
    ChaosOptions options =
        new ChaosOptions(
            Scenario.named("pause"),
            3,
            Duration.ofSeconds(1),
            0,
            WorkloadOptions.USUAL_RATE,
            1,
            Path.of("none"),
            Optional.empty());
    return new ChaosResult(options, History.of(List.of()), List.of(verdicts));
  }

  @Test
  void undecidedResultIsNeitherGoodNorBroken() {
    Verdict kept = Verdict.of("kept", List.of(), Map.of());
    Verdict broken = Verdict.of("broken", List.of(new Finding("!", List.of())), Map.of());
    Verdict undecided = new Verdict("undecided", Result.UNDECIDED, List.of(), Map.of());

    assertThat(result(kept).word()).isEqualTo("GOOD");
    assertThat(result(kept, undecided).word()).isEqualTo("UNDECIDED");
    assertThat(result(kept, undecided).isGood()).isFalse();
    assertThat(result(undecided, broken, kept).word()).isEqualTo("BROKEN");
    assertThat(result(undecided, broken, kept).notKept()).containsExactly("undecided", "broken");
    assertThat(result(undecided, broken, kept).broken()).containsExactly("broken");
  }
}
