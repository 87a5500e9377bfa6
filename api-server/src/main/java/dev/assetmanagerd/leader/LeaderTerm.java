package dev.assetmanagerd.leader;

import dev.assetmanagerd.call.ApiErrors;
import dev.assetmanagerd.raft.LeadershipListener;
import java.util.OptionalLong;
import java.util.concurrent.atomic.AtomicLong;

/**
 * The term in which this node leads. This may be out of date for a moment, so work that must not
 * happen in another term also has the term in its commands. Thread-safe.
 */
public final class LeaderTerm implements LeadershipListener {
  private static final long NOT_LEADING = -1;

  private final AtomicLong term = new AtomicLong(NOT_LEADING);

  @Override
  public void onLeaderReady(long term) {
    this.term.set(term);
  }

  @Override
  public void onLeadershipLost() {
    term.set(NOT_LEADING);
  }

  /** Returns the term; empty if this node does not lead. */
  public OptionalLong current() {
    long now = term.get();
    return now == NOT_LEADING ? OptionalLong.empty() : OptionalLong.of(now);
  }

  /** Whether this node still leads in this term. */
  public boolean holds(long term) {
    return this.term.get() == term;
  }

  /**
   * Returns the term for a call that only the leader can answer; throws if this node does not lead.
   */
  public long required() {
    return current()
        .orElseThrow(
            () ->
                ApiErrors.unchanged("this node does not lead, or only just began; try again soon"));
  }
}
