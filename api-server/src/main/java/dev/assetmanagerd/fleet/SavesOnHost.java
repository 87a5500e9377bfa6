package dev.assetmanagerd.fleet;

import com.google.common.collect.Iterables;
import com.google.common.collect.Lists;
import com.google.common.primitives.Longs;
import dev.assetmanagerd.agent.v1.SnapshotHoldings;
import dev.assetmanagerd.storage.blob.Sha256;
import java.util.Arrays;
import java.util.stream.LongStream;

/** The snapshots that one host has, in 8 bytes each. Immutable. */
final class SavesOnHost {
  /** Before the host's first complete report. */
  static final SavesOnHost UNKNOWN = new SavesOnHost(new long[0], false);

  private final long[] sorted;
  final boolean complete;

  private SavesOnHost(long[] sorted, boolean complete) {
    this.sorted = sorted;
    this.complete = complete;
  }

  SavesOnHost after(SnapshotHoldings report) {
    if (report.equals(SnapshotHoldings.getDefaultInstance())) {
      return this;
    }
    long[] changed =
        Longs.toArray(
            Lists.newArrayList(Iterables.concat(report.getPresentList(), report.getAbsentList())));
    Arrays.sort(changed);
    long[] now =
        LongStream.concat(
                Arrays.stream(report.getComplete() ? new long[0] : sorted)
                    .filter(key -> Arrays.binarySearch(changed, key) < 0),
                report.getPresentList().stream().mapToLong(Long::longValue))
            .toArray();
    Arrays.sort(now);
    return new SavesOnHost(now, complete || report.getComplete());
  }

  long heapBytes() {
    return (long) Long.BYTES * sorted.length;
  }

  boolean has(String checksum) {
    return sorted.length > 0
        && Sha256.isDigest(checksum)
        && Arrays.binarySearch(sorted, new Sha256(checksum).prefix()) >= 0;
  }
}
