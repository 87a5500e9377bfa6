package dev.assetmanagerd.clustertests.chaos.check;

import dev.assetmanagerd.clustertests.chaos.check.Verdict.Finding;
import dev.assetmanagerd.clustertests.chaos.history.Call;
import dev.assetmanagerd.clustertests.chaos.history.History;
import dev.assetmanagerd.clustertests.chaos.history.Topic;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;

/**
 * Checks that the calls of one topic are linearizable, object by object. A history without such
 * calls keeps the promise.
 */
final class TopicCheck<S> implements HistoryCheck {
  private static final int FINDINGS_MAX = 10;
  private static final int PREFIX_SHOWN = 12;

  private final String name;
  private final Topic topic;
  private final CallModel<S> model;
  private final SearchBudget budget;

  TopicCheck(String name, Topic topic, CallModel<S> model, SearchBudget budget) {
    this.name = name;
    this.topic = topic;
    this.model = model;
    this.budget = budget;
  }

  /** Returns the checks of all topics but {@link Topic#ASSET}. */
  static List<HistoryCheck> all(History history, SearchBudget budget) {
    UndeleteModel undeleting = new UndeleteModel(LeaderlessTime.of(history)::nanos);
    return List.of(
        new TopicCheck<>(CheckNames.CHANNELS, Topic.CHANNEL, new ChannelModel(), budget),
        new TopicCheck<>(CheckNames.LABELS, Topic.LABELS, new LabelModel(), budget),
        new TopicCheck<>(CheckNames.UNDELETING, Topic.UNDELETING, undeleting, budget),
        new TopicCheck<>(CheckNames.SIGNATURES, Topic.SIGNATURES, new SignatureModel(), budget));
  }

  @Override
  public Verdict check(History history) {
    long deadline = System.nanoTime() + budget.time().toNanos();
    Map<String, List<Operation<Call>>> objects = byObject(history);
    List<Finding> broken = new ArrayList<>();
    List<Finding> undecided = new ArrayList<>();
    int hardest = 0;
    for (Map.Entry<String, List<Operation<Call>>> object : objects.entrySet()) {
      LinearizationSearch<S, Call> search =
          new LinearizabilityChecker<>(model).search(object.getValue(), deadline, budget);
      Linearization<Call> found = search.run();
      hardest = Math.max(hardest, search.configurations());
      if (found instanceof Linearization.Violation<Call> violation) {
        broken.add(finding(object.getKey() + ": is not linearizable", violation.attempt()));
      } else if (found instanceof Linearization.Undecided<Call> unknown) {
        undecided.add(finding(object.getKey() + ": " + unknown.why(), unknown.attempt()));
      }
    }
    Verdict.Result result =
        !broken.isEmpty()
            ? Verdict.Result.BROKEN
            : undecided.isEmpty() ? Verdict.Result.KEPT : Verdict.Result.UNDECIDED;
    Map<String, String> figures = new LinkedHashMap<>();
    figures.put("histories", Integer.toString(objects.size()));
    figures.put(
        "operations", Integer.toString(objects.values().stream().mapToInt(List::size).sum()));
    figures.put("configurations of the hardest", Integer.toString(hardest));
    broken.addAll(undecided);
    return new Verdict(name, result, broken.stream().limit(FINDINGS_MAX).toList(), figures);
  }

  /** Leaves out calls that say nothing and cannot have changed anything. */
  private Map<String, List<Operation<Call>>> byObject(History history) {
    List<Call> calls =
        history.calls().stream().filter(call -> call.kind().topic() == topic).toList();
    Map<String, List<Operation<Call>>> objects = new TreeMap<>();
    for (Call call : KeyedCalls.merged(calls)) {
      List<Operation<Call>> operations =
          objects.computeIfAbsent(String.join(",", call.assets()), none -> new ArrayList<>());
      if (call.isUnknown()) {
        if (!model.isRead(call)) {
          operations.add(Operation.perhaps(call, call.invokeNanos(), call.sequence()));
        }
      } else if (call.isOk()
          || (AllowedErrorCodes.isRefused(call) && AllowedErrorCodes.mayEndSo(call))) {
        operations.add(
            Operation.done(call, call.invokeNanos(), call.returnNanos(), call.sequence()));
      }
    }
    return objects;
  }

  private static Finding finding(String what, Linearization.Attempt<Call> attempt) {
    StringBuilder text = new StringBuilder(what + "\n  the last calls that can be put in order:\n");
    attempt.prefix().stream()
        .skip(Math.max(0, attempt.prefix().size() - PREFIX_SHOWN))
        .forEach(placed -> text.append("    ").append(placed.input().inWords()).append('\n'));
    text.append("  then the state is ")
        .append(attempt.state())
        .append(", and next would be one of");
    attempt.stuck().forEach(stuck -> text.append("\n    ").append(stuck.input().inWords()));
    return new Finding(text.toString(), attempt.stuck().stream().map(Operation::call).toList());
  }
}
