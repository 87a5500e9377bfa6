package dev.assetmanagerd.agent.save.journal;

import static java.util.Collections.nCopies;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import dev.assetmanagerd.agent.v1.DirectoryRecord.Diff;
import dev.assetmanagerd.agent.v1.SaveEntry;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.api.Test;

class JournalCapacityTest {
  private static final int MIB = 1 << 20;
  private static final SaveEntry SMALL = SaveEntry.getDefaultInstance();
  private static final SaveEntry FRAGMENTED =
      SaveEntry.newBuilder()
          .putDiffs(
              "memory", Diff.newBuilder().setDistances(ByteString.copyFrom(new byte[MIB])).build())
          .build();

  private final JournalCapacity capacity = new JournalCapacity(32 * MIB);

  @Test
  void vmHasALimitedShareForItsPendingSaves() {
    assertThatCode(() -> capacity.requireRoomAfter(nCopies(32, FRAGMENTED)))
        .doesNotThrowAnyException();
    assertThatThrownBy(() -> capacity.requireRoomAfter(nCopies(33, FRAGMENTED)))
        .hasMessageContaining("all of its share");
    assertThatThrownBy(() -> capacity.requireRoomAfter(nCopies(256, SMALL)))
        .hasMessageContaining("256 snapshots of this VM");
  }

  @Test
  void vmThatUsesItsWholeShareDoesNotLowerTheLimitOfTheHost() {
    List<SaveEntry> pending = new ArrayList<>(nCopies(33, FRAGMENTED));
    pending.addAll(nCopies(4000, SMALL));
    assertThatCode(() -> capacity.requireRoomOnHost(pending)).doesNotThrowAnyException();

    pending.addAll(nCopies(16, FRAGMENTED));
    assertThatThrownBy(() -> capacity.requireRoomOnHost(pending))
        .hasMessageContaining("on this host");
  }

  @Test
  void hostHoldsFewerLargeEntriesThanSmallOnes() {
    SaveEntry large = SaveEntry.newBuilder().setLost("x".repeat(64 << 10)).build();

    assertThatCode(() -> capacity.requireRoomOnHost(nCopies(255, large)))
        .doesNotThrowAnyException();
    for (var pending : List.of(nCopies(256, large), nCopies(4096, SMALL))) {
      assertThatThrownBy(() -> capacity.requireRoomOnHost(pending))
          .hasMessageContaining("on this host");
    }
  }
}
