package dev.assetmanagerd.raft.apply;

import static org.assertj.core.api.Assertions.assertThat;

import dev.assetmanagerd.raft.apply.ChangeHistory.Position;
import dev.assetmanagerd.watch.v1.Change;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;

class ChangeHistoryTest {
  private long nanos;
  private final ChangeHistory history = new ChangeHistory(() -> nanos);

  @Test
  void pagesOfAnySizeHaveEveryAppliedChangeOnce() {
    add(2, "a", "b", "c");
    add(5, "d");
    history.applied(6);
    history.add(7, List.of(Change.getDefaultInstance()));

    for (int bytes = 0; bytes < 20; bytes++) {
      List<Change> read = new ArrayList<>();
      Position at = Position.after(0);
      while (!at.equals(Position.after(6))) {
        ChangeHistory.Page page = history.read(at, bytes).orElseThrow();
        read.addAll(page.changes());
        at = Position.parse(page.end().toString()).orElseThrow();
      }
      assertThat(read).extracting(Change::getId).containsExactly("a", "b", "c", "d");
    }
  }

  @Test
  void oldChangesAreRefusedInsteadOfSkipped() {
    add(2, "a", "b");
    nanos += ChangeHistory.KEPT.toNanos() + 1;
    add(3, "c");

    assertThat(history.read(Position.after(1), 100)).isEmpty();
    assertThat(history.read(new Position(2, 1), 100)).isEmpty();
    assertThat(history.read(Position.after(2), 100).orElseThrow().changes()).hasSize(1);
  }

  @Test
  void historyIsBoundedInSizeAndBeginsAgainAfterASnapshot() {
    String large = "x".repeat((int) ChangeHistory.BYTES_MAX / 2);
    add(1, large);
    add(2, large);
    assertThat(history.beginning()).isEqualTo(Position.after(1));

    history.beginAfter(10);
    assertThat(history.read(Position.after(2), 100)).isEmpty();
  }

  @Test
  void listenerCanReadWhatHasBeenApplied() {
    List<Position> seen = new ArrayList<>();
    history.afterApplying(() -> seen.add(history.end()));

    add(1, "a");
    add(2, "b");

    assertThat(seen).containsExactly(Position.after(1), Position.after(2));
  }

  private void add(long index, String... ids) {
    history.add(index, Stream.of(ids).map(id -> Change.newBuilder().setId(id).build()).toList());
    history.applied(index);
  }
}
