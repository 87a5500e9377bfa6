package dev.assetmanagerd.clustertests.chaos.nemesis;

import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * Records whether harm took effect. Without this, a run whose tools did nothing would look good and
 * prove nothing. Thread-safe.
 */
public final class FaultEffects {
  private final Map<String, Long> counts = new TreeMap<>();
  private final List<String> missed = new ArrayList<>();

  /** Records that harm took effect this many times. */
  synchronized void took(String what, long times) {
    counts.merge(what, times, Long::sum);
    System.out.println("harm: " + what + " took effect " + times + " times");
  }

  /** Records that harm did not take effect. */
  synchronized void missed(String what) {
    missed.add(what);
    System.out.println("harm: " + what);
  }

  /** Returns the harm that did not take effect, as far as that can be noticed. */
  public synchronized List<String> missed() {
    return List.copyOf(missed);
  }

  /** Returns how often each kind of harm took effect. */
  public synchronized Map<String, Long> counts() {
    return new TreeMap<>(counts);
  }
}
