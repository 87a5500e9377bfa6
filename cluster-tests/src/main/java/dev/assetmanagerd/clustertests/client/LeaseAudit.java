package dev.assetmanagerd.clustertests.client;

import dev.assetmanagerd.clustertests.Node;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;

/** Compares the promises that clients got with the content of a quiet cluster. */
public final class LeaseAudit {
  private static final Duration CALL_MAX = Duration.ofSeconds(20);
  private static final int CALLERS = 16;

  private LeaseAudit() {}

  /**
   * Checks all promises, and releases all leases that the clients know of.
   *
   * @return the broken promises; empty if all were kept
   */
  public static List<String> check(Node node, List<LeaseLedger> ledgers) {
    LeaseClient client = new LeaseClient(GrpcCaller.WAITING, node, CALL_MAX);
    List<String> broken = new ArrayList<>();
    Set<String> leases = new HashSet<>();
    for (LeaseLedger ledger : ledgers) {
      broken.addAll(ledger.violations());
      for (String lease : ledger.held()) {
        if (!leases.add(lease)) {
          broken.add("lease " + lease + " was granted twice");
        }
      }
    }
    // Thousands of calls each wait for the log. One after the other, they would take minutes.
    ExecutorService threads = Executors.newFixedThreadPool(CALLERS);
    try {
      ledgers.stream()
          .map(ledger -> CompletableFuture.supplyAsync(() -> checkOne(client, ledger), threads))
          .toList()
          .forEach(found -> broken.addAll(found.join()));
    } finally {
      threads.shutdownNow();
    }
    return broken;
  }

  /** Returns a summary for people. */
  public static String summary(List<LeaseLedger> ledgers) {
    Map<String, Integer> failures = new TreeMap<>();
    Map<String, String> examples = new TreeMap<>();
    long acknowledged = 0;
    int held = 0;
    int unknown = 0;
    Duration slowest = Duration.ZERO;
    for (LeaseLedger ledger : ledgers) {
      ledger.failures().forEach((code, count) -> failures.merge(code, count, Integer::sum));
      examples.putAll(ledger.examples());
      acknowledged += ledger.acknowledged();
      held += ledger.held().size();
      unknown += ledger.unknownAcquires();
      slowest = slowest.compareTo(ledger.slowestCall()) < 0 ? ledger.slowestCall() : slowest;
    }
    return ledgers.size()
        + " clients: "
        + acknowledged
        + " calls acknowledged, "
        + held
        + " leases kept, "
        + unknown
        + " calls of unknown outcome, failures "
        + failures
        + ", slowest call "
        + slowest.toMillis()
        + " ms; examples "
        + examples;
  }

  private static List<String> checkOne(LeaseClient client, LeaseLedger ledger) {
    List<String> broken = new ArrayList<>();
    try {
      checkOne(client, ledger, broken);
    } catch (CallFailedException e) {
      broken.add(ledger.assetId() + ": the audit itself failed: " + e.getMessage());
    }
    return broken;
  }

  private static void checkOne(LeaseClient client, LeaseLedger ledger, List<String> broken)
      throws CallFailedException {
    String asset = ledger.assetId();
    int before = client.referenceCount(asset);
    int least = ledger.held().size();
    int most = least + ledger.unknownAcquires();
    if (before < least || before > most) {
      broken.add(asset + " has " + before + " leases; promised are " + least + " to " + most);
    }
    for (String lease : ledger.held()) {
      release(client, lease, broken, asset + ": kept lease " + lease + " cannot be released: ");
      // A second release also succeeds, but must change nothing. The count below shows that.
      release(client, lease, broken, asset + ": lease " + lease + " cannot be released again: ");
    }
    int after = client.referenceCount(asset);
    if (after != before - least) {
      broken.add(
          asset + " has " + after + " leases after " + least + " of " + before + " were released");
    }
  }

  private static void release(
      LeaseClient client, String lease, List<String> broken, String otherwise) {
    try {
      client.release(lease);
    } catch (CallFailedException e) {
      broken.add(otherwise + e.getMessage());
    }
  }
}
