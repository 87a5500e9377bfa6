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
  /**
   * The maximum staleness at which skew is measured. The measurement error is at most this plus the
   * polling interval.
   */
  private static final Duration FRESH = Duration.ofSeconds(1);

  private record Seen(long index, long leaderMillis, long ownMillis) {}

  private final BooleanSupplier leading;
  private final LongSupplier applied;
  private final Supplier<Duration> staleness;
  private final LongSupplier wallMillis;
  private volatile @Nullable Seen latest;
  private volatile OptionalLong skew = OptionalLong.empty();

  /** Entries after this index are recent enough to measure skew. Used only by {@link #poll}. */
  private long caughtUpWith = Long.MAX_VALUE;

  /**
   * @param leading whether this node leads
   * @param applied index of the last entry applied here
   * @param staleness an upper bound on the time since this node was last up to date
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

  /** Records the leader's and this node's wall time when another node's entry is committed. */
  void committed(long index, long leaderMillis) {
    latest = new Seen(index, leaderMillis, wallMillis.getAsLong());
  }

  /** Updates the measured skew. Call this about twice a second, on one thread at a time. */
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
