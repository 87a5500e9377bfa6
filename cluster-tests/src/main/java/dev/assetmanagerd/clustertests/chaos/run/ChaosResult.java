package dev.assetmanagerd.clustertests.chaos.run;

import dev.assetmanagerd.clustertests.chaos.check.CheckNames;
import dev.assetmanagerd.clustertests.chaos.check.Verdict;
import dev.assetmanagerd.clustertests.chaos.history.History;
import java.util.List;
import java.util.Set;

/**
 * The result of a run.
 *
 * @param verdicts verdicts of all checks and observers
 */
record ChaosResult(ChaosOptions options, History history, List<Verdict> verdicts) {
  /** Checks that can fail on an overloaded machine although all answers are right. */
  private static final Set<String> OF_TIME = Set.of(CheckNames.WRITE_GAPS, CheckNames.ENOUGH);

  /** Checks that are undecided if a wait or search gave up, and broken if something was wrong. */
  private static final Set<String> AWAITED =
      Set.of(
          CheckNames.HARM,
          CheckNames.RECOVERS,
          CheckNames.REPLICAS,
          CheckNames.LINEARIZABLE,
          CheckNames.CHANNELS,
          CheckNames.LABELS,
          CheckNames.UNDELETING,
          CheckNames.SIGNATURES);

  private static final int FINDINGS = 3;
  private static final int FINDING_LINES = 120;

  ChaosResult {
    verdicts = List.copyOf(verdicts);
  }

  boolean isGood() {
    return verdicts.stream().allMatch(Verdict::isKept);
  }

  /** Returns whether some promise was broken. An undecided check is neither good nor broken. */
  boolean isBroken() {
    return verdicts.stream().anyMatch(verdict -> verdict.result() == Verdict.Result.BROKEN);
  }

  /**
   * Returns whether the only problems are that something took too long or that too little happened.
   */
  boolean isMerelySlow() {
    return !isGood()
        && verdicts.stream()
            .filter(verdict -> !verdict.isKept())
            .allMatch(verdict -> OF_TIME.contains(verdict.check()) || isLate(verdict));
  }

  /** Does not include nodes that ended or replicas that differ. */
  private static boolean isLate(Verdict verdict) {
    return verdict.result() == Verdict.Result.UNDECIDED && AWAITED.contains(verdict.check());
  }

  /** Returns the result in one word. */
  String word() {
    return isGood() ? "GOOD" : isBroken() ? "BROKEN" : "UNDECIDED";
  }

  /** Returns the names of the checks that did not succeed. */
  List<String> notKept() {
    return verdicts.stream().filter(verdict -> !verdict.isKept()).map(Verdict::check).toList();
  }

  /** Returns the start of each finding, for logs that are kept longer than the run's files. */
  String findings() {
    StringBuilder text = new StringBuilder();
    for (Verdict verdict : verdicts) {
      if (!verdict.isKept()) {
        text.append(verdict.check()).append(":\n");
        verdict.findings().stream()
            .limit(FINDINGS)
            .flatMap(finding -> finding.what().lines().limit(FINDING_LINES))
            .forEach(line -> text.append("  ").append(line).append('\n'));
      }
    }
    return text.toString();
  }

  /** Returns the names of the checks that found a broken promise. */
  List<String> broken() {
    return verdicts.stream()
        .filter(verdict -> verdict.result() == Verdict.Result.BROKEN)
        .map(Verdict::check)
        .distinct()
        .toList();
  }
}
