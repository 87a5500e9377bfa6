package dev.assetmanagerd.raft.propose;

import dev.assetmanagerd.base.Ulids;
import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.log.v1.LogEntry;
import dev.assetmanagerd.registry.FormatLevels;
import java.util.List;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;

/**
 * Builds log entries, adding the values that only the leader may choose: ids, wall time, a cluster
 * time reading, and the lowest format level that supports the commands. Thread-safe.
 *
 * <p>The reading is the time that this leadership has lasted. It is measured with the monotonic
 * clock of this process, from entry to entry, and counts at most {@link #ADVANCE_MILLIS_MAX}
 * between two entries. So it is never ahead of real time, whatever happens to wall clocks,
 * processes or leaders. If it falls behind, leases last longer.
 */
public final class LogEntryFactory {
  static final long ADVANCE_MILLIS_MAX = 2_000;

  private final LongSupplier wallMillis;
  private final LongSupplier monotonicNanos;
  private final LongSupplier skippedMillis;
  private final CommandIdAssigner ids;
  private long term = -1;
  private long countedNanos;
  private long reading;

  /** The skipped time that {@link #reading} includes. */
  private long countedSkipMillis;

  public LogEntryFactory(
      LongSupplier wallMillis,
      LongSupplier monotonicNanos,
      LongSupplier skippedMillis,
      Ulids ulids) {
    this.skippedMillis = skippedMillis;
    this.wallMillis = wallMillis;
    this.monotonicNanos = monotonicNanos;
    this.ids = new CommandIdAssigner(ulids);
  }

  /**
   * Makes a log entry of these commands, with their ids and the time.
   *
   * @param currentTerm the term in which this node leads
   */
  public LogEntry stamp(List<Command> commands, long currentTerm) {
    long now = wallMillis.getAsLong();
    var entry =
        LogEntry.newBuilder()
            .setFormatLevel(FormatLevels.neededBy(commands))
            .setWallTimeMillis(now)
            .setTerm(currentTerm)
            .setClockReadingMillis(read(currentTerm));
    commands.forEach(command -> entry.addCommands(ids.fillIn(command, now)));
    return entry.build();
  }

  /** Milliseconds since the last entry of this term; a huge number if there is none. */
  public synchronized long millisSinceLast(long currentTerm) {
    return term == currentTerm
        ? TimeUnit.NANOSECONDS.toMillis(monotonicNanos.getAsLong() - countedNanos)
            + skippedMillis.getAsLong()
            - countedSkipMillis
        : Long.MAX_VALUE;
  }

  private synchronized long read(long currentTerm) {
    if (currentTerm < term) {
      return 0; // Ratis will refuse this entry; the reading of the newer term must not change
    }
    long now = monotonicNanos.getAsLong();
    // Time that a test skips is no pause of the leader, so it counts in full.
    long skip = skippedMillis.getAsLong() - countedSkipMillis;
    countedSkipMillis += skip;
    reading += skip;
    if (currentTerm > term) {
      term = currentTerm;
      countedNanos = now;
      reading = 0;
      return reading;
    }
    long millis = TimeUnit.NANOSECONDS.toMillis(now - countedNanos);
    if (millis > ADVANCE_MILLIS_MAX) {
      countedNanos = now;
      reading += ADVANCE_MILLIS_MAX;
    } else {
      // Advance by whole milliseconds only, so that the remainder is counted next time.
      countedNanos += TimeUnit.MILLISECONDS.toNanos(millis);
      reading += millis;
    }
    return reading;
  }
}
