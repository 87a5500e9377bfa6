package dev.assetmanagerd.build;

import dev.assetmanagerd.log.v1.Build;
import org.jspecify.annotations.Nullable;

/** State of one build that only the present leader needs. Used only by the coordinator's thread. */
final class LeaderBuildState {
  /** Term in which this node leads. */
  final long term;

  /** True while a call or a proposal for this build is in progress. No other step begins then. */
  boolean busy;

  /** No step begins before this time of the coordinator's monotonic clock. */
  long pausedUntilNanos;

  /**
   * When the build's failure was last proposed, to pause before proposing it again. Null before
   * that.
   */
  @Nullable Long failingSinceNanos;

  /** Attempt that this leader has begun, but not yet sent to builderd. */
  int begunAttempt = -1;

  /** Number of requests for this attempt that left open whether builderd accepted it. */
  int unanswered;

  /** Builderd's id of the build, until it is recorded. */
  @Nullable String answeredBuildId;

  /** How often the build was put back to be tried again. */
  int retries;

  /** How often in a row builderd did not know the build. */
  int notFound;

  /** How often in a row builderd did not report the build's progress. */
  int pollFailures;

  /** What the registry last showed of the upload. */
  String uploadProgress = "";

  /**
   * When builderd first reported the build as complete, or its upload last made progress; null
   * before that.
   */
  @Nullable Long doneSinceNanos;

  /** When progress was last recorded. */
  long progressNanos;

  /** Last problem, added to the error if the build times out; may be empty. */
  String lastProblem = "";

  private int attempt = -1;
  private Build.State state = Build.State.STATE_UNSPECIFIED;

  LeaderBuildState(long term, long nowNanos) {
    this.term = term;
    this.pausedUntilNanos = nowNanos;
    this.progressNanos = nowNanos;
  }

  /** Returns whether the state or the attempt has changed since the last call. */
  boolean entered(Build build) {
    boolean changed = build.getAttempt() != attempt || build.getState() != state;
    attempt = build.getAttempt();
    state = build.getState();
    return changed;
  }
}
