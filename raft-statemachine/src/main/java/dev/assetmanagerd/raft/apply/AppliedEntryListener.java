package dev.assetmanagerd.raft.apply;

import dev.assetmanagerd.log.v1.LogEntry;

/** Receives the log entries that this node proposed as leader, once they are applied. */
public interface AppliedEntryListener {
  /**
   * Reports that this node has applied an entry. Called before its outcomes are returned,
   * concurrently and in any order, on threads that must not be blocked.
   *
   * @param index log index of the entry
   */
  void onApplied(LogEntry entry, long index, EntryTimes times);

  /**
   * When an entry reached each step on the node that proposed it, as {@link System#nanoTime()}
   * values.
   *
   * @param proposedNanos when it was passed to Raft
   * @param committedNanos when a majority was known to have it
   * @param appliedNanos when the registry's transaction was committed
   */
  record EntryTimes(long proposedNanos, long committedNanos, long appliedNanos) {}
}
