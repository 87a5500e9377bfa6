package dev.assetmanagerd.clustertests.chaos.check;

import dev.assetmanagerd.clustertests.chaos.history.History;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/** All checks that need only a history and the cluster's final state. */
public final class HistoryChecks {
  private HistoryChecks() {}

  /**
   * Runs all checks on a history.
   *
   * @param end the content of the quiet cluster; empty if nobody could read it, in which case
   *     nothing is compared with it
   * @param gapMax longest allowed time without an acknowledged write while a quorum is alive
   * @param budget limits of the search
   */
  public static List<Verdict> all(
      History history, Optional<FinalState> end, Duration gapMax, SearchBudget budget) {
    List<HistoryCheck> checks = new ArrayList<>();
    checks.add(new LinearizabilityCheck(budget));
    checks.addAll(TopicCheck.all(history, budget));
    end.ifPresent(state -> checks.add(new LostWritesCheck(state)));
    checks.add(new KeyedRepliesCheck());
    checks.add(new LeaseLifeCheck());
    checks.add(new WriteGapCheck(gapMax));
    checks.add(new OutcomesCheck());
    return checks.stream().map(check -> check.check(history)).toList();
  }
}
