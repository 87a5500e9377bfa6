package dev.assetmanagerd.raft;

import java.time.Duration;
import java.util.OptionalLong;
import java.util.function.BooleanSupplier;
import java.util.function.LongSupplier;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * Measures how far this node's wall clock is from the leader's.
 *
 * <p>Every entry carries the leader's wall time. It can only be compared if the entry has just been
 * made, not while this node catches up. So an entry counts only if this node was up to date a
 * moment before it was committed.
 */
final class ClockSkew {
  /** This and the time between two calls of {@link #poll} are the largest possible error. */
  private static final Duration FRESH = Duration.ofSeconds(1);

  private record Seen(long index, long leaderMillis, long ownMillis) {}

  private final BooleanSupplier leading;
  private final LongSupplier applied;
  private final Supplier<Duration> staleness;
  private final LongSupplier wallMillis;
  private volatile @Nullable Seen latest;
  private volatile OptionalLong skew = OptionalLong.empty();

  /** Entries after this index were made a moment ago. Used by {@link #poll} only. */
  private long caughtUpWith = Long.MAX_VALUE;

  /**
   * @param leading whether this node leads
   * @param applied index of the last entry applied here
   * @param staleness how long ago this node was up to date at the latest
   * @param wallMillis this node's clock
   */
  ClockSkew(
      BooleanSupplier leading,
      LongSupplier applied,
      Supplier<Duration> staleness,
      LongSupplier wallMillis) {
    this.leading = leading;
    this.applied = applied;
    this.staleness = staleness;
    this.wallMillis = wallMillis;
  }

  /** Call this when another node's entry is committed. */
  void committed(long index, long leaderMillis) {
    latest = new Seen(index, leaderMillis, wallMillis.getAsLong());
  }

  /** Call this about twice a second, on one thread at a time. */
  void poll() {
    Seen seen = latest;
    if (leading.getAsBoolean()) {
      skew = OptionalLong.of(0);
    } else if (seen != null && seen.index() > caughtUpWith) {
      skew = OptionalLong.of(seen.ownMillis() - seen.leaderMillis());
    }
    long index = applied.getAsLong();
    caughtUpWith = staleness.get().compareTo(FRESH) <= 0 ? index : Long.MAX_VALUE;
  }

  /** How many milliseconds this node's clock is ahead; empty until measured. */
  OptionalLong millis() {
    return skew;
  }
}
