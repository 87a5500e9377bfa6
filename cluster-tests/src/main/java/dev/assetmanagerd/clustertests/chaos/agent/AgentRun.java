package dev.assetmanagerd.clustertests.chaos.agent;

import static org.awaitility.Awaitility.await;

import com.google.common.base.Throwables;
import com.google.common.util.concurrent.Uninterruptibles;
import dev.assetmanagerd.clustertests.Node;
import dev.assetmanagerd.clustertests.TestCluster;
import dev.assetmanagerd.clustertests.chaos.check.Verdict;
import dev.assetmanagerd.clustertests.chaos.check.Verdict.Finding;
import dev.assetmanagerd.clustertests.client.AssetClient;
import dev.assetmanagerd.clustertests.client.CallFailedException;
import dev.assetmanagerd.clustertests.client.LeaseLists;
import dev.assetmanagerd.clustertests.metald.MetaldConnection.Answer;
import dev.assetmanagerd.clustertests.metald.MetaldConnection.Failure;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collection;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Consumer;
import java.util.function.Predicate;
import org.awaitility.core.ConditionTimeoutException;

/**
 * One scenario. What a slow machine can cause is undecided; wrong bytes and wrong leases never are.
 */
final class AgentRun {
  /** The shortest timeout on a call's way: an agent that stops waits this long for it. */
  private static final Duration SLOW_CALL = Duration.ofSeconds(5);

  /** The agent's last contact may precede an outage by the 5 s between two watch responses. */
  private static final Duration CONTACT_SLACK = Duration.ofSeconds(10);

  private final AgentCluster cluster;
  private final TestCluster nodes;
  private final VmLifecycleLoad vms;
  private final List<Verdict> verdicts = new ArrayList<>();
  private Predicate<Failure> mayFail = failure -> false;

  private interface Step {
    void run() throws Exception;
  }

  AgentRun(AgentCluster cluster) {
    this.cluster = cluster;
    this.nodes = cluster.nodes();
    this.vms = cluster.newVms();
  }

  List<Verdict> run(AgentScenario scenario) {
    attempt("the scenario", () -> play(scenario));
    attempt("all VMs end", vms::finish);
    attempt("no lease is doubled or left over", this::checkLeases);
    attempt("the agent does not crash", cluster.agent()::assertNoCrash);
    verdicts.add(Verdict.of("right answers and bytes", findings(vms.wrong), Map.of()));
    verdicts.add(judge(vms.failures.stream().filter(mayFail.negate()).toList()));
    return verdicts;
  }

  String figures() {
    return vms.figures();
  }

  /** After a long outage the agent fails calls at once, so one slow failure explains the others. */
  static Verdict judge(List<Failure> failures) {
    boolean slow = failures.stream().anyMatch(one -> one.end - one.begin >= SLOW_CALL.toNanos());
    List<Finding> findings = findings(failures.stream().map(Failure::getMessage).toList());
    return slow
        ? new Verdict("no call fails", Verdict.Result.UNDECIDED, findings, Map.of())
        : Verdict.of("no call fails", findings, Map.of());
  }

  private static List<Finding> findings(Collection<String> texts) {
    return texts.stream().map(text -> new Finding(text, List.of())).toList();
  }

  private void attempt(String check, Step step) {
    try {
      step.run();
    } catch (Failure e) {
      vms.failures.add(e);
    } catch (Exception | AssertionError e) {
      Verdict.Result result =
          e instanceof ConditionTimeoutException ? Verdict.Result.UNDECIDED : Verdict.Result.BROKEN;
      String text =
          e instanceof AssertionError ? e.toString() : Throwables.getStackTraceAsString(e);
      verdicts.add(new Verdict(check, result, findings(List.of(text)), Map.of()));
    }
  }

  private void play(AgentScenario scenario) throws Exception {
    cluster.agent().awaitListening();
    var _ = cluster.nodeInUse();
    vms.begin(cluster.pace());
    vms.awaitSome();
    switch (scenario) {
      case KILL_NODE -> harm(cluster.nodeInUse(), nodes::kill);
      case PAUSE_NODE -> harm(cluster.nodeInUse(), nodes::pause);
      case KILL_LEADER -> harm(nodes.leader(), nodes::kill);
      case PAUSE_LEADER -> harm(nodes.leader(), nodes::pause);
      case ROLLING_RESTART -> {
        for (Node node : nodes.nodes()) {
          harm(node, nodes::stop);
        }
      }
      case RESTART -> {
        vms.crowd();
        cluster.agent().terminate();
      }
      case KILL -> killAgent();
      case STALL -> {
        vms.finish();
        StalledConnections.run(cluster, vms);
        return;
      }
      case CROWDED -> {
        vms.finish();
        try (CrowdedHosts hosts = new CrowdedHosts(cluster, vms)) {
          hosts.run();
        }
        return;
      }
      case OFFLINE -> {
        vms.finish();
        outage();
        return;
      }
    }
    vms.awaitSome();
    nodes.assertAllRun();
  }

  /** The fault lasts until the calls that it has hit have ended. */
  private void harm(Node node, Consumer<Node> fault) throws IOException {
    nodes.assertAllRun();
    vms.crowd();
    fault.accept(node);
    vms.awaitSome();
    cluster.heal();
  }

  private void killAgent() {
    vms.crowd();
    long before = System.nanoTime();
    cluster.agent().kill();
    long after = System.nanoTime();
    mayFail = failure -> !failure.answered && failure.begin < after && failure.end > before;
  }

  private void outage() throws Exception {
    long limit = cluster.pace().stretch(AgentCluster.OFFLINE_STARTS).toNanos();
    long earliestEnd = System.nanoTime() + limit - CONTACT_SLACK.toNanos();
    cluster.takeAway();
    long latestEnd = System.nanoTime() + limit + CONTACT_SLACK.toNanos();
    if (!startsOffline()) {
      throw new ConditionTimeoutException("OFFLINE_STARTS was over before the first start");
    }
    cluster.agent().terminate();
    if (!startsOffline()) {
      throw new ConditionTimeoutException("OFFLINE_STARTS was over before the agent was back");
    }
    for (long begin = System.nanoTime(); startsOffline(); begin = System.nanoTime()) {
      if (begin > latestEnd) {
        throw new AssertionError("a VM has started after OFFLINE_STARTS");
      }
      Uninterruptibles.sleepUninterruptibly(Duration.ofMillis(300));
    }
    if (System.nanoTime() < earliestEnd) {
      throw new ConditionTimeoutException("the agent was out of date before the outage");
    }
    for (Callable<Answer> call : vms.startPath()) {
      if (answersOffline(call)) {
        throw new AssertionError("a call has succeeded after OFFLINE_STARTS");
      }
    }
    cluster.heal();
    await("the agent answers again")
        .atMost(Duration.ofMinutes(1))
        .ignoreException(Failure.class)
        .untilAsserted(() -> vms.startPath().getFirst().call());
  }

  private boolean startsOffline() throws Exception {
    for (Callable<Answer> call : vms.startPath()) {
      if (!answersOffline(call)) {
        return false;
      }
    }
    return true;
  }

  /** Returns false if the agent says that OFFLINE_STARTS is over, and throws other failures. */
  private static boolean answersOffline(Callable<Answer> call) throws Exception {
    try {
      if (call.call().headers().firstValue("assetmanager-offline").isEmpty()) {
        throw new AssertionError("an answer without the cluster lacks Assetmanager-Offline");
      }
      return true;
    } catch (Failure e) {
      if (e.says("unavailable") && e.says(" s ago, and OFFLINE_STARTS is ")) {
        return false;
      }
      throw e;
    }
  }

  private void checkLeases() throws IOException {
    cluster.heal();
    AssetClient reader = new AssetClient(nodes.nodes(), 0, Duration.ofSeconds(10));
    // The agent may still have releases to deliver.
    AtomicReference<List<String>> wrong = new AtomicReference<>(List.of());
    try {
      await("the leases are listed")
          .atMost(Duration.ofMinutes(1))
          .ignoreException(CallFailedException.class)
          .until(() -> {
            wrong.set(cluster.leases().wrong(LeaseLists.leases(reader)));
            return Objects.requireNonNull(wrong.get()).isEmpty();
          });
    } catch (ConditionTimeoutException e) {
      if (Objects.requireNonNull(wrong.get()).isEmpty()) {
        throw e;
      }
      throw new AssertionError(String.join("\n", wrong.get()), e);
    }
  }
}
