package dev.assetmanagerd.clustertests.observe;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/** What an observer or a client has counted, and which promises were broken. Thread-safe. */
public final class Findings {
  private static final int VIOLATIONS_KEPT = 50;

  private final String observer;
  private final List<String> violations = new ArrayList<>();
  private final Map<String, Long> counts = new TreeMap<>();
  private long violationCount;

  public Findings(String observer) {
    this.observer = observer;
  }

  public synchronized void violated(String what) {
    violationCount++;
    if (violations.size() < VIOLATIONS_KEPT) {
      violations.add(observer + ": " + what);
    }
  }

  public void countOne(String what) {
    count(what, 1);
  }

  synchronized void count(String what, long howMany) {
    counts.merge(what, howMany, Long::sum);
  }

  /** Returns the first fifty broken promises. Empty if all were kept. */
  public synchronized List<String> violations() {
    return List.copyOf(violations);
  }

  /** Returns a counter, or 0 if nothing was counted. */
  public synchronized long count(String what) {
    return counts.getOrDefault(what, 0L);
  }

  @Override
  public synchronized String toString() {
    return observer + ": " + counts + ", violations " + violationCount;
  }
}
