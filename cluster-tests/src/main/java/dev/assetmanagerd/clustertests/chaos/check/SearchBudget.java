package dev.assetmanagerd.clustertests.chaos.check;

import dev.assetmanagerd.clustertests.chaos.history.History;
import java.time.Duration;

/**
 * The limits of a search.
 *
 * @param time time limit of the whole check
 * @param bytes approximate memory limit of the whole check
 */
public record SearchBudget(Duration time, long bytes) {
  /** Enough for a run of several minutes, on a small machine. */
  public static final SearchBudget USUAL = new SearchBudget(Duration.ofSeconds(60), 512L << 20);

  private static final Duration TIME_PER_THOUSAND_CALLS = Duration.ofSeconds(1);
  private static final int HEAP_SHARE = 3;

  /**
   * Returns the budget for a history, which grows with the number of calls. Its memory is at most a
   * third of what this JVM may still allocate.
   */
  public static SearchBudget of(History history) {
    Runtime runtime = Runtime.getRuntime();
    long unused = runtime.maxMemory() - (runtime.totalMemory() - runtime.freeMemory());
    return new SearchBudget(
        USUAL.time().plus(TIME_PER_THOUSAND_CALLS.multipliedBy(history.calls().size() / 1000)),
        Math.min(unused / HEAP_SHARE, Math.max(USUAL.bytes(), 2048L * history.calls().size())));
  }
}
