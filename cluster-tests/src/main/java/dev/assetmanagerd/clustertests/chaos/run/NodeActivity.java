package dev.assetmanagerd.clustertests.chaos.run;

import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;

/**
 * Decides whether one node has come to rest: for a short time, it wrote next to nothing and no
 * thread was busy. CPU time and bytes only get fewer on an overloaded machine, so that causes no
 * false alarm. For one thread.
 */
final class NodeActivity {
  /** Fits between two sweeps of the store. */
  private static final Duration WINDOW = Duration.ofMillis(1_400);

  /** Far above heartbeats and the entries that move the cluster's clock. */
  private static final long IDLE_BYTES_PER_SECOND = 256 << 10;

  private static final long IDLE_CPU_PERCENT = 10;

  /** Copies and fetches that have begun may be finished. */
  private static final long FINISHING_BYTES = 192 << 20;

  /** Observers still call the node for a while, and its answers may count as written. */
  private static final long ANSWER_BYTES_PER_SECOND = 4 << 20;

  /** The JIT compiler works off its queue after the load has ended. Linux cuts names. */
  private static final Pattern JIT = Pattern.compile("C[12] Compiler|Sweeper thread");

  private final ProcessUsage first;
  private final List<ProcessUsage> samples = new ArrayList<>();
  private List<String> restless = List.of("has not been watched long enough");
  private String lastWindow = "";
  private boolean ranAway;

  /**
   * @param first the usage when the last client had ended
   */
  NodeActivity(ProcessUsage first) {
    this.first = first;
  }

  void add(ProcessUsage now) {
    long written = now.writtenBytes() - first.writtenBytes();
    long seconds = Duration.ofNanos(now.nanos() - first.nanos()).toSeconds();
    if (ranAway || written > FINISHING_BYTES + seconds * ANSWER_BYTES_PER_SECOND) {
      ranAway = true;
      restless =
          List.of("wrote %d MiB in the %d s after the last call".formatted(written >> 20, seconds));
    } else if (!restless.isEmpty()) { // a later sweep does not undo the rest
      samples.stream()
          .filter(before -> now.nanos() - before.nanos() >= WINDOW.toNanos())
          .reduce((earlier, later) -> later)
          .ifPresent(before -> judge(before, now));
      samples.add(now);
    }
  }

  private void judge(ProcessUsage before, ProcessUsage now) {
    long millis = Duration.ofNanos(now.nanos() - before.nanos()).toMillis();
    long rate = (now.writtenBytes() - before.writtenBytes()) * 1_000 / millis;
    List<String> found = new ArrayList<>();
    if (rate > IDLE_BYTES_PER_SECOND) {
      found.add("writes %d KiB a second".formatted(rate >> 10));
    }
    long busiest = 0;
    for (Map.Entry<String, Long> thread : now.cpuMillis().entrySet()) {
      if (JIT.matcher(thread.getKey()).lookingAt()) {
        continue;
      }
      long used = thread.getValue() - before.cpuMillis().getOrDefault(thread.getKey(), 0L);
      long percent = used * 100 / millis;
      busiest = Math.max(busiest, percent);
      if (percent > IDLE_CPU_PERCENT) {
        found.add("has the thread %s at %d %% of a core".formatted(thread.getKey(), percent));
      }
    }
    restless = found;
    lastWindow = "%d KiB/s, busiest thread %d %%".formatted(rate >> 10, busiest);
  }

  /** Returns why the node is not at rest. Empty if it is. */
  List<String> restless() {
    return List.copyOf(restless);
  }

  /** Returns whether the node has written so much that no later rest makes up for it. */
  boolean ranAway() {
    return ranAway;
  }

  /** Describes the last time that was judged. */
  String lastWindow() {
    return lastWindow;
  }
}
