package dev.assetmanagerd.clustertests.chaos.check;

import java.time.Duration;
import java.util.Comparator;
import java.util.List;

/**
 * Decides whether a model that does one operation at a time, each at some moment between its call
 * and its return, can explain a concurrent history. Immutable. Each check is independent and runs
 * on the calling thread.
 *
 * <p>The search is that of Wing and Gong ("Testing and Verifying Concurrent Objects", 1993): place
 * an operation that was invoked before any remaining one returned, apply it to the model, and
 * continue with the rest. If no operation fits, undo the last choice. Lowe ("Testing for
 * Linearizability", 2017) adds two optimisations: no configuration, which is the set of placed
 * operations and the state, is visited twice, and a linked list of calls and returns supplies the
 * candidates. The problem is NP-complete. But the histories of a correct service are easy, because
 * nearly every first choice is right.
 *
 * <p>This class adds optimisations that do not change the answer:
 *
 * <ul>
 *   <li>A read that fits is placed at once and never undone. It changes nothing, and nothing has to
 *       come before it, so any explanation of the rest is also valid after the read.
 *   <li>Optional operations, for example calls with unknown outcome, are tried only if nothing else
 *       fits, and only if they change the state. No other operation has to wait for them.
 *   <li>The model may declare optional operations interchangeable. The search then tries the one
 *       that was invoked first, so that only their number matters.
 *   <li>The model may declare that optional operations can wait. The search then tries them only
 *       while an operation that may be next demands them.
 *   <li>A configuration is not visited if a visited one differs only in that it has used fewer of
 *       the same optional operations. That one can do whatever this one can. So optional operations
 *       that cancel each other out are not pursued.
 *   <li>Callers split a history by object. It is linearizable if the history of each object is
 *       (Herlihy and Wing, 1990).
 * </ul>
 *
 * @param <S> states of the model
 * @param <I> operations of the model
 */
public final class LinearizabilityChecker<S, I> {
  private final Model<S, I> model;

  /** Creates a checker that uses this model. */
  public LinearizabilityChecker(Model<S, I> model) {
    this.model = model;
  }

  /** Checks a history within a budget. */
  public Linearization<I> check(List<Operation<I>> history, SearchBudget budget) {
    return search(history, System.nanoTime() + budget.time().toNanos(), budget).run();
  }

  /**
   * Prepares the search of a history, with a deadline that several searches may share.
   *
   * @param deadlineNanos as {@link System#nanoTime}
   * @param budget the memory of this search; the time is only used in the result
   */
  LinearizationSearch<S, I> search(
      List<Operation<I>> history, long deadlineNanos, SearchBudget budget) {
    return new LinearizationSearch<>(
        model,
        sorted(history, false),
        sorted(history, true),
        new Limit(deadlineNanos, budget.time(), budget.bytes()));
  }

  private static <I> List<Operation<I>> sorted(List<Operation<I>> history, boolean optional) {
    return history.stream()
        .filter(operation -> operation.optional() == optional)
        .sorted(Comparator.comparingLong(Operation::invokeNanos))
        .toList();
  }

  /** The limits at which a search gives up. */
  record Limit(long deadlineNanos, Duration time, long bytes) {}
}
