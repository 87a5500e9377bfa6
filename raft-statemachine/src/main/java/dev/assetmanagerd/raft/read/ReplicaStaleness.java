package dev.assetmanagerd.raft.read;

import dev.assetmanagerd.raft.apply.AppliedIndex;
import dev.assetmanagerd.raft.base.RaftView;
import java.time.Duration;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * Estimates how stale this node's registry is. A follower regularly samples the leader's commit
 * index. Once that index is applied, the registry is at least as recent as the sample. Thread-safe.
 */
public final class ReplicaStaleness {
  private static final Duration NEVER = Duration.ofDays(365 * 100);
  private static final long ROUNDING_NANOS = TimeUnit.MILLISECONDS.toNanos(1);

  /** The leader announced {@code commitIndex} at {@code nanos} or later. */
  private record Announced(long commitIndex, long nanos) {}

  private final RaftView raft;
  private final LeaderReadIndex leaderReads;
  private final AppliedIndex applied;
  private final LeaderLeaseClock clock;
  private @Nullable Announced fresh;
  private @Nullable Announced awaited;

  public ReplicaStaleness(
      RaftView raft, LeaderReadIndex leaderReads, AppliedIndex applied, LeaderLeaseClock clock) {
    this.raft = raft;
    this.leaderReads = leaderReads;
    this.applied = applied;
    this.clock = clock;
  }

  /** Samples the leader's commit index. Call this a few times a second. */
  public synchronized void observe() {
    long now = clock.getAsLong();
    Announced latest = latest(now);
    if (latest != null && applied.get() >= latest.commitIndex()) {
      reached(latest);
      awaited = null;
      return;
    }
    if (awaited != null && applied.get() >= awaited.commitIndex()) {
      reached(awaited);
      awaited = latest;
    } else if (awaited == null) {
      awaited = latest;
    }
  }

  private void reached(Announced announced) {
    if (fresh == null || announced.nanos() - fresh.nanos() >= 0) {
      fresh = announced;
    }
  }

  public Duration staleness() {
    observe();
    synchronized (this) {
      Announced known = fresh;
      return known == null
          ? NEVER
          : Duration.ofNanos(Math.max(0, clock.getAsLong() - known.nanos()));
    }
  }

  private @Nullable Announced latest(long now) {
    if (raft.leading()) {
      long age = leaderReads.nanosSinceConfirmed();
      return age < 0 ? null : new Announced(raft.commitIndex(), now - age);
    }
    // Ratis records a message's time before its commit index, and again after a write to the log.
    // So the index may be one heartbeat older than the time.
    long elapsed = TimeUnit.MILLISECONDS.toNanos(raft.millisSinceLeader());
    // Ratis's clock stops while the machine is suspended.
    return elapsed < 0 || clock.jumpedSince(now - elapsed - ROUNDING_NANOS)
        ? null
        : new Announced(raft.announcedCommitIndex(), now - elapsed);
  }
}
