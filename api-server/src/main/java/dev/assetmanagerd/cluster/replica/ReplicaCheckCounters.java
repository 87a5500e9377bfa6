package dev.assetmanagerd.cluster.replica;

import com.google.common.util.concurrent.AtomicLongMap;
import dev.assetmanagerd.cluster.v1.CheckClusterResponse.Verdict;
import dev.assetmanagerd.telemetry.Meters;
import java.util.List;
import java.util.Locale;

/** Results of the comparisons that this node led. Thread-safe. */
final class ReplicaCheckCounters {
  private static final List<Verdict> VERDICTS =
      List.of(
          Verdict.VERDICT_EQUAL,
          Verdict.VERDICT_INCOMPLETE,
          Verdict.VERDICT_DEVIATING,
          Verdict.VERDICT_UNDECIDED);

  final AtomicLongMap<Verdict> checks = AtomicLongMap.create();

  /** Members whose replica may be wrong, by the last comparison. */
  volatile int differing;

  private volatile long lastMillis;

  /**
   * @param differing number of members outside the majority; all members if there is no majority
   */
  void count(Verdict verdict, int differing, long millis) {
    checks.incrementAndGet(verdict);
    this.differing = differing;
    this.lastMillis = millis;
  }

  void registerMetrics(Meters meters) {
    for (Verdict verdict : VERDICTS) {
      meters.counter(
          "assetmanager_replica_check_runs",
          "Comparisons of the replicas that this node led, by result",
          () -> checks.get(verdict),
          "result",
          verdict.name().substring("VERDICT_".length()).toLowerCase(Locale.ROOT));
    }
    meters.gauge(
        "assetmanager_replica_check_differing",
        "Members whose replica differed in the last comparison that this node led",
        () -> differing);
    meters.gauge(
        "assetmanager_replica_check_last_seconds",
        "Duration of the last comparison that this node led",
        () -> lastMillis / 1000.0);
  }
}
