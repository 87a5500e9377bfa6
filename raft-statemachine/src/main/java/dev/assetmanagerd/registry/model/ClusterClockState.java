package dev.assetmanagerd.registry.model;

import dev.assetmanagerd.log.v1.LogEntry;

/**
 * The cluster clock, and the state to advance it.
 *
 * <p>Each leader measures the milliseconds of its term and writes this reading into its entries.
 * Entries may reach the log in another order than their readings. So the clock advances only by the
 * amount that a reading exceeds the highest one of its term, and the first reading of a term does
 * not advance it. The clock therefore never advances by more than the time between the first and
 * the last reading of a term, and terms do not overlap in time.
 *
 * @param millis the cluster clock
 * @param term the latest term with a reading; 0 before the first
 * @param reading the highest reading of that term
 */
public record ClusterClockState(long millis, long term, long reading) {
  /**
   * Returns the clock after applying an entry. An entry from an older term does not advance it.
   *
   * @throws RegistryException if the term or reading is invalid, or the clock would overflow
   */
  public ClusterClockState after(LogEntry entry) {
    long entryTerm = entry.getTerm();
    long entryReading = entry.getClockReadingMillis();
    if (entryTerm < 1 || entryReading < 0) {
      throw new RegistryException(
          "the Raft log entry has an invalid clock reading (%d ms) or term (%d)"
              .formatted(entryReading, entryTerm));
    }
    if (entryTerm < term || (entryTerm == term && entryReading <= reading)) {
      return this;
    }
    if (entryTerm > term) {
      return new ClusterClockState(millis, entryTerm, entryReading);
    }
    long move = entryReading - reading;
    if (move > Long.MAX_VALUE - millis) {
      throw new RegistryException(
          "the Raft log entry would overflow the cluster clock, now %d ms, by adding %d ms"
              .formatted(millis, move));
    }
    return new ClusterClockState(millis + move, term, entryReading);
  }
}
