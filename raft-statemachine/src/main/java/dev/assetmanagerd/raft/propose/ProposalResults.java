package dev.assetmanagerd.raft.propose;

import dev.assetmanagerd.log.v1.Outcome;
import dev.assetmanagerd.log.v1.Rejection;
import dev.assetmanagerd.node.v1.ProposeResponse;
import dev.assetmanagerd.raft.base.ClusterUnavailableException;
import dev.assetmanagerd.raft.base.ClusterUnavailableException.Reason;
import dev.assetmanagerd.raft.base.NotLeaderException;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Translates between the result of a batch and the outcomes of its commands. */
final class ProposalResults {
  private static final Logger LOG = LoggerFactory.getLogger(ProposalResults.class);

  private ProposalResults() {}

  /** Whether the failure guarantees that nothing was proposed, and a retry may succeed. */
  static boolean isNotProposed(Throwable failure) {
    return failure instanceof NotLeaderException
        || (failure instanceof ClusterUnavailableException unavailable
            && !unavailable.outcomeUnknown()
            && (unavailable.reason() == Reason.NO_LEADER
                || unavailable.reason() == Reason.STOPPING));
  }

  /** Completes each command with its outcome. */
  static void deliver(List<PendingCommand> batch, ProposeResponse response) {
    if (response.getOutcomesCount() != batch.size()) {
      LOG.error(
          "{} outcomes for {} commands from the leader", response.getOutcomesCount(), batch.size());
      fail(batch, null);
      return;
    }
    for (int i = 0; i < batch.size(); i++) {
      batch.get(i).complete(new CommittedOutcome(response.getOutcomes(i), response.getIndex()));
    }
  }

  static void fail(List<PendingCommand> batch, @Nullable Throwable failure) {
    ClusterUnavailableException reported =
        failure instanceof ClusterUnavailableException known
            ? known
            : new ClusterUnavailableException(
                Reason.NO_LEADER,
                !(failure instanceof NotLeaderException),
                "the leader sent an invalid response: " + failure);
    batch.forEach(pending -> pending.fail(reported));
  }

  static Outcome tooLarge(PendingCommand pending) {
    return Outcome.newBuilder()
        .setRejection(
            Rejection.newBuilder()
                .setRule(Rejection.Rule.RULE_INVALID)
                .setMessage(
                    "the command has %d bytes; at most %d are allowed"
                        .formatted(pending.bytes(), ProposalQueue.COMMAND_BYTES_MAX)))
        .build();
  }

  /**
   * Combines the outcomes of all commands into one response. If one outcome is unknown, or only
   * some commands were applied, it fails with an unknown outcome.
   */
  static ProposeResponse combine(
      List<CompletableFuture<CommittedOutcome>> results, boolean failed) {
    if (!failed) {
      var response = ProposeResponse.newBuilder();
      for (CompletableFuture<CommittedOutcome> result : results) {
        CommittedOutcome committed = result.resultNow();
        response.addOutcomes(committed.outcome());
        response.setIndex(Math.max(response.getIndex(), committed.index()));
      }
      return response.build();
    }
    throw combinedFailure(results);
  }

  private static RuntimeException combinedFailure(
      List<CompletableFuture<CommittedOutcome>> results) {
    RuntimeException first = null;
    boolean anyApplied = false;
    for (CompletableFuture<CommittedOutcome> result : results) {
      if (!result.isCompletedExceptionally()) {
        anyApplied = true;
        continue;
      }
      RuntimeException failure = PendingCommand.failureOf(result);
      if (failure instanceof ClusterUnavailableException unavailable
          && unavailable.outcomeUnknown()) {
        return unavailable;
      }
      first = first == null ? failure : first;
    }
    return anyApplied || first == null
        ? new ClusterUnavailableException(
            Reason.NO_LEADER, true, "only some of the commands were proposed: " + first)
        : first;
  }
}
