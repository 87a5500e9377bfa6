package dev.assetmanagerd.agent.save.inventory;

import static org.assertj.core.api.Assertions.assertThat;

import dev.assetmanagerd.agent.v1.DirectoryRecord.Diff;
import dev.assetmanagerd.agent.v1.SaveEntry;
import dev.assetmanagerd.storage.file.ByteRangeList;
import dev.assetmanagerd.storage.file.SparseFiles.Data;
import java.util.List;
import org.junit.jupiter.api.Test;

class DiffRangeCodecTest {
  @Test
  void pairsOfOlderFilesAreReadAsCompactRanges() {
    List<Data> ranges = List.of(new Data(0, 4096), new Data(65536, 69632), new Data(73728, 73730));
    Diff pairs =
        Diff.newBuilder().addAllRanges(List.of(0L, 4096L, 65536L, 69632L, 73728L, 73730L)).build();

    Diff diff =
        DiffRangeCodec.compact(SaveEntry.newBuilder().putDiffs("memory", pairs).build())
            .getDiffsOrThrow("memory");

    assertThat(diff.getSerializedSize()).isEqualTo(8);
    assertThat(JournalMessages.ranges(diff)).isEqualTo(ranges);
  }

  @Test
  void everySecondPageOf16GibTakesTwoBytes() {
    List<Data> ranges = new ByteRangeList();
    for (long at = 0; at < 16L << 30; at += 8192) {
      ranges.add(new Data(at, at + 4096));
    }

    Diff stored = JournalMessages.diff(ranges).build();

    assertThat(stored.getSerializedSize()).isLessThan(2 * ranges.size() + 10);
    assertThat(JournalMessages.ranges(stored).equals(ranges)).isTrue();
  }
}
