package dev.assetmanagerd.agent.save.journal;

import dev.assetmanagerd.agent.save.inventory.DiffRangeCodec;
import dev.assetmanagerd.agent.v1.SaveEntry;
import dev.assetmanagerd.client.ErrorReason;
import java.util.List;

/**
 * Limits the pending saves, whose entries are in memory.
 *
 * @param rangeBytesPerVm for the ranges of diffs, because a VM decides how many they have
 */
record JournalCapacity(long rangeBytesPerVm) {
  /** A save names a limited number of ancestors, and one of them must be durable. */
  static final int MAX_PENDING_ANCESTORS = 256;

  private static final int MAX_PENDING = 4096;

  /** More than 256 entries wait only while they are this small together. */
  private static final long MAX_PENDING_BYTES = 16 << 20;

  /** Throws if the host has too many pending saves. */
  void requireRoomOnHost(List<SaveEntry> pending) {
    if (pending.size() >= MAX_PENDING
        || (pending.size() >= MAX_PENDING_ANCESTORS && countedBytes(pending) > MAX_PENDING_BYTES)) {
      throw ErrorReason.HOST_FULL.error(
          pending.size() + " snapshots wait for their upload on this host; try again later");
    }
  }

  /** Leaves out one share of ranges, or a single VM could lower the limit of all others. */
  private long countedBytes(List<SaveEntry> pending) {
    return pending.stream().mapToLong(SaveEntry::getSerializedSize).sum()
        - Math.min(rangeBytesPerVm, rangeBytes(pending));
  }

  /** Throws if a new save would have too many pending ancestors. */
  void requireRoomAfter(List<SaveEntry> ancestors) {
    if (ancestors.size() >= MAX_PENDING_ANCESTORS) {
      throw ErrorReason.HOST_FULL.error(
          MAX_PENDING_ANCESTORS
              + " snapshots of this VM wait for their upload on this host; try again later");
    }
    if (rangeBytes(ancestors) > rangeBytesPerVm) {
      throw ErrorReason.HOST_FULL.error(
          "the diffs of this VM that wait for their upload take all of its share of the agent's memory; try again later");
    }
  }

  private static long rangeBytes(List<SaveEntry> entries) {
    return entries.stream().mapToLong(DiffRangeCodec::bytesIn).sum();
  }
}
