package dev.assetmanagerd.clustertests.chaos.report;

import static org.assertj.core.api.Assertions.assertThat;

import dev.assetmanagerd.clustertests.chaos.check.Verdict;
import dev.assetmanagerd.clustertests.chaos.check.Verdict.Finding;
import dev.assetmanagerd.clustertests.chaos.check.Verdict.Result;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.junit.jupiter.api.Test;

/** The lines that follow the table of runs. */
final class RecapTest {
  @Test
  void longFindingsOfChecksThatWereNotKeptAreShortened() {
    String what = "asset a: no answer\n" + ("x".repeat(1000) + "\n").repeat(50) + "stuck here";
    Verdict undecided =
        new Verdict(
            "linearizable",
            Result.UNDECIDED,
            Collections.nCopies(5, new Finding(what, List.of())),
            Map.of("assets", "7"));
    String recap =
        Recap.of(
            new RunsReport.Run("UNDECIDED", "kill-all, seed 1", Optional.empty(), ""),
            List.of(Verdict.of("recovers", List.of(), Map.of()), undecided));
    assertThat(recap)
        .containsSubsequence(
            "UNDECIDED kill-all, seed 1",
            "linearizable: UNDECIDED {assets=7}",
            "asset a: no answer",
            "stuck here",
            "and 3 more")
        .doesNotContain("recovers")
        .hasSizeLessThan(2500);
  }

  @Test
  void runWithoutVerdictsShowsItsRemark() {
    var run = new RunsReport.Run("FAILED", "loss", Optional.empty(), "n1 did not start");
    assertThat(Recap.of(run, List.of())).isEqualTo("\nFAILED loss\n    n1 did not start\n");
  }
}
