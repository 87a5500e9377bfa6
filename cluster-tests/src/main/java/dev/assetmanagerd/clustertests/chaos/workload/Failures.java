package dev.assetmanagerd.clustertests.chaos.workload;

import dev.assetmanagerd.clustertests.client.CallFailedException;
import java.util.Set;

/**
 * Decides what a failed attempt means. In doubt, the attempt may have taken effect: if the history
 * called a successful write a failure, correct answers would look wrong. The opposite mistake can
 * at worst hide a wrong answer.
 */
final class Failures {
  /** The call broke a rule of the request or the registry, and had no effect. */
  private static final Set<String> REFUSALS =
      Set.of(
          "invalid_argument",
          "not_found",
          "already_exists",
          "failed_precondition",
          "aborted",
          "out_of_range",
          "permission_denied",
          "unauthenticated",
          "unimplemented");

  /** A node, the cluster or the network was in a bad state. */
  private static final Set<String> PASSING =
      Set.of(
          "unavailable",
          "deadline_exceeded",
          "resource_exhausted",
          "canceled",
          "cancelled",
          "no_answer_in_time",
          CallFailedException.CONNECTION_LOST,
          CallFailedException.NOT_CONNECTED);

  private Failures() {}

  /** Returns whether an attempt to change something may have taken effect, or may still do so. */
  static boolean mayHaveTakenEffect(CallFailedException failure) {
    return switch (failure.outcome()) {
      case CallFailedException.UNCHANGED -> false;
      case CallFailedException.UNKNOWN -> true;
      default ->
          !REFUSALS.contains(failure.code())
              && !failure.code().equals(CallFailedException.NOT_CONNECTED);
    };
  }

  /** Returns whether a reasonable client would try another node. */
  static boolean mayPass(CallFailedException failure) {
    return PASSING.contains(failure.code());
  }
}
