package dev.assetmanagerd.raft.propose;

import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.log.v1.Outcome;
import dev.assetmanagerd.node.v1.ProposeResponse;
import dev.assetmanagerd.raft.apply.AppliedIndex;
import dev.assetmanagerd.registry.FormatLevels;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.function.Function;
import java.util.function.IntSupplier;

/**
 * Rejects commands that some node could not apply, before they are in the leader's log: commands
 * that need a higher format level than the registry's, and commands that this program does not
 * know. Thread-safe.
 */
public final class CommandAdmission {
  private final IntSupplier formatLevel;
  private final AppliedIndex applied;

  /**
   * @param formatLevel the applied format level of this node's registry
   */
  public CommandAdmission(IntSupplier formatLevel, AppliedIndex applied) {
    this.formatLevel = formatLevel;
    this.applied = applied;
  }

  /**
   * Appends the allowed commands and answers the others with a rejection, in the order of the
   * commands.
   *
   * @param committedIndex the current commit index. Nothing is rejected before it is applied,
   *     because a committed command may raise the format level
   * @param log appends commands as one entry
   */
  CompletableFuture<ProposeResponse> append(
      List<Command> commands,
      long committedIndex,
      Function<List<Command>, CompletableFuture<ProposeResponse>> log) {
    if (allAdmitted(commands)) {
      return log.apply(commands);
    }
    return applied
        .await(committedIndex)
        .thenCompose(done -> appendAdmitted(commands, committedIndex, log));
  }

  private boolean allAdmitted(List<Command> commands) {
    int level = formatLevel.getAsInt();
    for (Command command : commands) {
      if (FormatLevels.refusal(command, level).isPresent()) {
        return false;
      }
    }
    return true;
  }

  private CompletableFuture<ProposeResponse> appendAdmitted(
      List<Command> commands,
      long committedIndex,
      Function<List<Command>, CompletableFuture<ProposeResponse>> log) {
    int level = formatLevel.getAsInt();
    List<Optional<Outcome>> refusals = new ArrayList<>(commands.size());
    List<Command> admitted = new ArrayList<>();
    for (Command command : commands) {
      Optional<Outcome> refusal = FormatLevels.refusal(command, level);
      refusals.add(refusal);
      if (refusal.isEmpty()) {
        admitted.add(command);
      }
    }
    CompletableFuture<ProposeResponse> appended =
        admitted.isEmpty()
            ? CompletableFuture.completedFuture(
                ProposeResponse.newBuilder().setIndex(committedIndex).build())
            : log.apply(admitted);
    return appended.thenApply(response -> merged(refusals, response));
  }

  private static ProposeResponse merged(
      List<Optional<Outcome>> refusals, ProposeResponse response) {
    ProposeResponse.Builder all = ProposeResponse.newBuilder().setIndex(response.getIndex());
    int next = 0;
    for (Optional<Outcome> refusal : refusals) {
      all.addOutcomes(refusal.isPresent() ? refusal.get() : response.getOutcomes(next++));
    }
    return all.build();
  }
}
