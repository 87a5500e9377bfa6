package dev.assetmanagerd.agent;

import static org.assertj.core.api.Assertions.assertThat;

import dev.assetmanagerd.agent.v1.SaveEntry;
import dev.assetmanagerd.set.v1.SnapshotDetails;
import dev.assetmanagerd.vm.v1.Erasure;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class ErasedSavesTest {
  private static final long ERASED_AT = 1000;
  private static final Erasure ERASURE =
      Erasure.newBuilder()
          .setName("web")
          .setUid("old")
          .addUids("old")
          .setRevision(10)
          .setErasedAt(ERASED_AT)
          .build();

  private static SnapshotDetails save(String uid, long revision) {
    SnapshotDetails.Builder save = SnapshotDetails.newBuilder().setUid(uid).setRevision(revision);
    save.getVmBuilder().setName("web");
    return save.build();
  }

  private static SaveEntry.Builder pending(String uid, long seen, long claim, long acceptedAt) {
    SaveEntry.Builder entry = SaveEntry.newBuilder().setAcceptedAt(acceptedAt);
    entry.getSetBuilder().setSeenRevision(seen).setClaim(claim);
    entry.getContentBuilder().setInfo(save(uid, seen));
    return entry;
  }

  private static boolean discards(Erasure erasure, SaveEntry.Builder entry) {
    return ErasedSaves.include(erasure, entry.build(), Optional.empty());
  }

  @ParameterizedTest
  @ValueSource(longs = {0, ERASED_AT, 2 * ERASED_AT})
  void savesOfTheErasedVmGoWhateverTheClocksSay(long time) {
    for (long revision : List.of(0L, 1L, 5L, 20L)) {
      assertThat(new ErasedSaves(List.of(ERASURE)).include(save("old", revision), time)).isTrue();
      assertThat(discards(ERASURE, pending("old", revision, 7, time))).isTrue();
      assertThat(discards(ERASURE, pending("old", revision, 0, time))).isTrue();
    }
  }

  @ParameterizedTest
  @ValueSource(longs = {0, ERASED_AT, 2 * ERASED_AT})
  void savesOfALaterVmStayWhateverTheClocksSay(long time) {
    assertThat(new ErasedSaves(List.of(ERASURE)).include(save("new", 11), time)).isFalse();
    assertThat(discards(ERASURE, pending("new", 11, 7, time))).isFalse();
    assertThat(discards(ERASURE, pending("new", 5, 7, time))).as("an adopted directory").isFalse();
    assertThat(discards(ERASURE, pending("new", 1, 0, time).setConflict(true))).isFalse();
    assertThat(discards(ERASURE, pending("", 0, 0, time))).as("a first snapshot").isFalse();
  }

  @Test
  void lostSaveOfAForgottenVmGoesWithItsNameButNotWithAnotherUid() {
    SaveEntry.Builder lost = pending("forgotten", 3, 7, 0).setLost("the VM was deleted");
    Erasure ofOneVm = ERASURE.toBuilder().setSuccessorCreatedAt(900).build();

    assertThat(discards(ERASURE, lost)).isTrue();
    assertThat(discards(ofOneVm, lost)).isFalse();
    assertThat(ErasedSaves.mayInclude(ofOneVm, lost.build())).isFalse();
  }
}
