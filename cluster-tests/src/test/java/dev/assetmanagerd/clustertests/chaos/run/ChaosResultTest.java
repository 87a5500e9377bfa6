package dev.assetmanagerd.clustertests.chaos.run;

import static org.assertj.core.api.Assertions.assertThat;

import dev.assetmanagerd.clustertests.chaos.check.CheckNames;
import dev.assetmanagerd.clustertests.chaos.check.Verdict;
import dev.assetmanagerd.clustertests.chaos.check.Verdict.Finding;
import dev.assetmanagerd.clustertests.chaos.check.Verdict.Result;
import dev.assetmanagerd.clustertests.chaos.history.History;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;

final class ChaosResultTest {
  private static final Verdict KEPT = Verdict.of(CheckNames.LINEARIZABLE, List.of(), Map.of());
  private static final Verdict LATE = verdict(CheckNames.RECOVERS, Result.UNDECIDED);

  @Test
  void lateClusterWithoutOtherProblemsIsMerelySlow() {
    Verdict notCompared = verdict(CheckNames.REPLICAS, Result.UNDECIDED);
    assertThat(result(KEPT, LATE, notCompared).isMerelySlow()).isTrue();
    assertThat(result(KEPT).isMerelySlow()).isFalse();
    assertThat(result(LATE, verdict(CheckNames.LOST_WRITES, Result.BROKEN)).isMerelySlow())
        .isFalse();
  }

  @Test
  void harmWithoutAnEffectIsMerelySlow() {
    assertThat(result(KEPT, verdict(CheckNames.HARM, Result.UNDECIDED)).isMerelySlow()).isTrue();
    assertThat(result(KEPT, verdict(CheckNames.HARM, Result.BROKEN)).isMerelySlow()).isFalse();
  }

  @Test
  void abandonedSearchIsMerelySlowButAWrongAnswerIsNot() {
    Verdict gaveUp = verdict(CheckNames.LINEARIZABLE, Result.UNDECIDED);
    Verdict wrong = verdict(CheckNames.LINEARIZABLE, Result.BROKEN);
    assertThat(result(gaveUp).isMerelySlow()).isTrue();
    assertThat(result(wrong).isMerelySlow()).isFalse();
  }

  @Test
  void differentReplicasAndEndedNodesAreNotMerelySlow() {
    assertThat(result(verdict(CheckNames.RECOVERS, Result.BROKEN)).isMerelySlow()).isFalse();
    assertThat(result(LATE, verdict(CheckNames.REPLICAS, Result.BROKEN)).isMerelySlow()).isFalse();
  }

  @Test
  void findingsOmitChecksThatSucceeded() {
    assertThat(result(KEPT, LATE).findings())
        .isEqualTo(CheckNames.RECOVERS + ":\n  what\n  and why\n");
  }

  private static Verdict verdict(String check, Result result) {
    return new Verdict(check, result, List.of(new Finding("what\nand why", List.of())), Map.of());
  }

  private static ChaosResult result(Verdict... verdicts) {
    ChaosOptions options =
        new ChaosOptions(
            Scenario.named("pause"),
            3,
            Duration.ofSeconds(1),
            0,
            1,
            1,
            Path.of("none"),
            Optional.empty());
    return new ChaosResult(options, History.of(List.of()), List.of(verdicts));
  }
}
