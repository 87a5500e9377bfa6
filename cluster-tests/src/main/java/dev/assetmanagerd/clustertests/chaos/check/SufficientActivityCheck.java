package dev.assetmanagerd.clustertests.chaos.check;

import dev.assetmanagerd.clustertests.chaos.check.Verdict.Finding;
import dev.assetmanagerd.clustertests.chaos.check.Verdict.Result;
import dev.assetmanagerd.clustertests.chaos.history.ActivityCounts;
import dev.assetmanagerd.clustertests.chaos.history.History;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;

/**
 * Checks that a run can prove something: it needs faults, and successful reads and writes. Without
 * them, it means nothing that no promise was broken.
 */
public final class SufficientActivityCheck implements HistoryCheck {
  /** The minimum for each run. */
  static final ActivityCounts LEAST = new ActivityCounts(2, 100, 20);

  /** Returns whether these amounts reach the minimum. */
  public static boolean isEnough(ActivityCounts amounts) {
    return lacking(amounts).isEmpty();
  }

  @Override
  public Verdict check(History history) {
    return of(ActivityCounts.of(history));
  }

  /** Judges a run, or a part of one. */
  public static Verdict of(ActivityCounts amounts) {
    List<Finding> lacking = lacking(amounts);
    Map<String, String> figures = new LinkedHashMap<>();
    figures.put("faults", Long.toString(amounts.faults()));
    figures.put("acknowledged writes", Long.toString(amounts.writes()));
    figures.put("answered reads", Long.toString(amounts.reads()));
    return new Verdict(
        CheckNames.ENOUGH, lacking.isEmpty() ? Result.KEPT : Result.UNDECIDED, lacking, figures);
  }

  private static List<Finding> lacking(ActivityCounts amounts) {
    List<Finding> lacking = new ArrayList<>();
    require(lacking, amounts.faults(), LEAST.faults(), "faults");
    require(lacking, amounts.writes(), LEAST.writes(), "acknowledged writes");
    require(lacking, amounts.reads(), LEAST.reads(), "answered reads");
    return lacking;
  }

  private static void require(List<Finding> lacking, long count, long least, String what) {
    if (count < least) {
      lacking.add(
          new Finding(
              "%d %s, fewer than %d: this run proves nothing".formatted(count, what, least),
              List.of()));
    }
  }
}
