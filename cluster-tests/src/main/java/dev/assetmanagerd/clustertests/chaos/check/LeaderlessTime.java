package dev.assetmanagerd.clustertests.chaos.check;

import dev.assetmanagerd.clustertests.chaos.history.Call;
import dev.assetmanagerd.clustertests.chaos.history.History;
import dev.assetmanagerd.clustertests.chaos.history.Kind;
import java.time.Duration;
import java.util.Arrays;

/**
 * Estimates how long a cluster may have been without a leader. The cluster's clock stands still
 * during that time, so leases live longer by it.
 *
 * <p>Clients cannot see leaders, but every acknowledged write proves that there was one. Because
 * many clients write all the time, a pause between two acknowledged writes that is longer than
 * {@link #WRITES_APART} may have been an election or a hand-over. The whole pause counts.
 * Immutable.
 */
public final class LeaderlessTime {
  /** A longer pause between writes may mean that there was no leader. */
  public static final Duration WRITES_APART = Duration.ofMillis(150);

  private final long[] from;
  private final long[] to;

  private LeaderlessTime(long[] from, long[] to) {
    this.from = from;
    this.to = to;
  }

  /** Examines all writes of a history, and the times before the first and after the last. */
  public static LeaderlessTime of(History history) {
    long[] times =
        history.calls().stream()
            .filter(LeaderlessTime::showsLeader)
            .mapToLong(Call::returnNanos)
            .sorted()
            .toArray();
    long[] from = new long[times.length + 1];
    long[] to = new long[times.length + 1];
    int count = 0;
    long last = 0;
    for (int i = 0; i <= times.length; i++) {
      long time = i < times.length ? times[i] : Long.MAX_VALUE;
      if (time - last > WRITES_APART.toNanos()) {
        from[count] = last;
        to[count++] = time;
      }
      last = time;
    }
    return new LeaderlessTime(Arrays.copyOf(from, count), Arrays.copyOf(to, count));
  }

  /** Excludes garbage collections, because they succeed without a write if they find nothing. */
  private static boolean showsLeader(Call call) {
    return call.isOk() && call.mustWrite() && call.kind() != Kind.COLLECT;
  }

  /**
   * Returns the longest possible time without a leader between two moments.
   *
   * @param begin nanoseconds since the run began
   * @param end likewise; not before {@code begin}
   * @return nanoseconds
   */
  public long nanos(long begin, long end) {
    int at = Arrays.binarySearch(to, begin);
    long sum = 0;
    for (int i = at < 0 ? -at - 1 : at; i < from.length && from[i] < end; i++) {
      sum += Math.max(0, Math.min(end, to[i]) - Math.max(begin, from[i]));
    }
    return sum;
  }
}
