package dev.assetmanagerd.raft.apply;

import dev.assetmanagerd.log.v1.LogEntry;
import dev.assetmanagerd.log.v1.Outcome;
import dev.assetmanagerd.raft.apply.AppliedEntryListener.EntryTimes;
import java.util.List;
import java.util.function.LongSupplier;
import org.apache.ratis.protocol.Message;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;
import org.apache.ratis.thirdparty.com.google.protobuf.UnsafeByteOperations;
import org.jspecify.annotations.Nullable;

/**
 * An entry that this leader proposes. Ratis passes the same object through all steps. So the leader
 * does not parse its own entries, outcomes reach the caller without being encoded, and a failure is
 * known to be before or after the append.
 */
public final class ProposedEntry implements Message {
  private final LogEntry entry;
  private final long term;
  private final ByteString content;
  private final LongSupplier nanoClock;
  private final long proposedNanos;
  private volatile long committedNanos;
  private volatile long appliedNanos;
  private volatile boolean appended;
  private volatile @Nullable List<Outcome> outcomes;

  /**
   * @param term in which the leader stamped the entry
   * @param nanoClock monotonic time, for {@link #times}
   */
  public ProposedEntry(LogEntry entry, long term, LongSupplier nanoClock) {
    this.entry = entry;
    this.term = term;
    this.content = UnsafeByteOperations.unsafeWrap(entry.toByteArray());
    this.nanoClock = nanoClock;
    this.proposedNanos = nanoClock.getAsLong();
  }

  @Override
  public ByteString getContent() {
    return content;
  }

  public LogEntry entry() {
    return entry;
  }

  long term() {
    return term;
  }

  /** False if the entry is certainly in no log. True if it may be committed, now or later. */
  public boolean appended() {
    return appended;
  }

  void markAppended() {
    appended = true;
  }

  /** Records the commit time. Call this just before the entry is applied. */
  void markCommitted() {
    committedNanos = nanoClock.getAsLong();
  }

  /** When the entry reached each step. Complete once there are {@link #outcomes}. */
  public EntryTimes times() {
    return new EntryTimes(proposedNanos, committedNanos, appliedNanos);
  }

  /** The outcomes; null until this node has applied the entry. */
  public @Nullable List<Outcome> outcomes() {
    return outcomes;
  }

  void setOutcomes(List<Outcome> outcomes) {
    appliedNanos = nanoClock.getAsLong();
    this.outcomes = outcomes;
  }
}
