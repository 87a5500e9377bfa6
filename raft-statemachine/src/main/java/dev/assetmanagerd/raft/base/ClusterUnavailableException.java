package dev.assetmanagerd.raft.base;

import java.time.Duration;

/**
 * The cluster could not serve a call in time: there is no leader or no majority, a queue is full,
 * or the node is stopping.
 */
public final class ClusterUnavailableException extends RuntimeException {
  private static final long serialVersionUID = 1L;
  private static final Duration RETRY_AFTER = Duration.ofSeconds(1);

  private final Reason reason;
  private final boolean outcomeUnknown;
  private final Duration retryAfter;

  /** The cause; callers map it to a status code. */
  public enum Reason {
    /** No leader is known or reachable, or leadership moved. Try again, or another node. */
    NO_LEADER,
    /** A queue is at its limit. Try again after a while. */
    OVERLOADED,
    /** The caller's deadline passed. */
    DEADLINE,
    /** This node is stopping. Try another node. */
    STOPPING
  }

  public ClusterUnavailableException(Reason reason, boolean outcomeUnknown, String message) {
    super(message);
    this.reason = reason;
    this.outcomeUnknown = outcomeUnknown;
    this.retryAfter = RETRY_AFTER;
  }

  /** Reports a call that had no effect. Omits the stack trace, to stay cheap under overload. */
  public ClusterUnavailableException(Reason reason, String message, Duration retryAfter) {
    super(message, null, false, false);
    this.reason = reason;
    this.outcomeUnknown = false;
    this.retryAfter = retryAfter;
  }

  public static ClusterUnavailableException stopping() {
    return new ClusterUnavailableException(Reason.STOPPING, false, "this node is stopping");
  }

  public static ClusterUnavailableException noLeader() {
    return new ClusterUnavailableException(
        Reason.NO_LEADER, false, "no leader was known before the deadline");
  }

  public Reason reason() {
    return reason;
  }

  /** True if the command may have been applied, or may be later. False if it certainly was not. */
  public boolean outcomeUnknown() {
    return outcomeUnknown;
  }

  /** How long the caller should wait before it tries again. */
  public Duration retryAfter() {
    return retryAfter;
  }
}
