package dev.assetmanagerd.vm.recovery;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.common.collect.Collections2;
import com.google.protobuf.ByteString;
import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.log.v1.DeletedRecord;
import dev.assetmanagerd.log.v1.RecoveryRecord;
import dev.assetmanagerd.log.v1.VmRecord;
import dev.assetmanagerd.registry.model.VmVersionVector;
import dev.assetmanagerd.registry.table.vm.VmRows;
import java.util.List;
import java.util.function.Consumer;
import java.util.stream.IntStream;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

class RecoveryRecordMergeTest {
  private static final long OURS = 1;
  private static final long THEIRS = 2;
  private static final RecoveryRecord BASE =
      saved(RecoveryRecord.newBuilder().setName("vm").build(), THEIRS, "base");

  /** The next state in an epoch. Both sides use the same sequence numbers, as after a rollback. */
  private static RecoveryRecord changed(
      RecoveryRecord state, long epoch, Consumer<VmRecord.Builder> change) {
    long sequence = state.getSequence() + 1;
    VmVersionVector ancestry =
        VmVersionVector.of(state)
            .union(new VmVersionVector(List.of(VmVersionVector.version(epoch, sequence))));
    RecoveryRecord.Builder next =
        state.toBuilder().setSequence(sequence).clearAncestry().addAllAncestry(ancestry.stored());
    change.accept(next.getRecordBuilder());
    return next.build();
  }

  /** The VM keeps only this save. */
  private static RecoveryRecord saved(RecoveryRecord state, long epoch, String id) {
    RecoveryRecord.Builder next =
        changed(state, epoch, vm -> vm.setCreatedAt(1).setRevision(vm.getRevision() + 1))
            .toBuilder()
            .clearSaves();
    DeletedRecord.Builder save = next.addSavesBuilder();
    save.getAssetBuilder().setId(id);
    save.getSnapshotBuilder().setNumber(next.getRecord().getRevision());
    if (epoch != 0) {
      save.getSnapshotBuilder().setOrigin(VmVersionVector.of(next).latest());
    }
    return next.build();
  }

  private static RecoveryRecord claimed(RecoveryRecord state, long epoch) {
    return changed(state, epoch, vm -> vm.setClaim(epoch).getOwnerBuilder().setHost("host"));
  }

  private static RecoveryRecord deleted(RecoveryRecord state, long epoch) {
    return changed(state, epoch, vm -> vm.setDeleted(true).setRevision(vm.getRevision() + 1))
        .toBuilder()
        .clearSaves()
        .build();
  }

  /** Also checks that merging either side again changes nothing. */
  private static String merged(RecoveryRecord ours, RecoveryRecord theirs) {
    RecoveryRecord state = RecoveryRecordMerge.merge(ours, theirs, false);
    assertThat(List.of(ours, theirs))
        .allMatch(side -> RecoveryRecordMerge.merge(state, side, false).equals(state));
    assertThat(state.getSavesList())
        .map(save -> -save.getSnapshot().getNumber())
        .isSorted()
        .doesNotHaveDuplicates();
    return state.getSavesList().stream().map(save -> save.getAsset().getId()).toList()
        + (state.getRecord().getDiverged() ? " diverged" : "")
        + (state.getRecord().hasOwner() ? " owned" : "");
  }

  @Test
  void descendantWinsEvenWithoutACommonSave() {
    RecoveryRecord later = saved(saved(BASE, THEIRS, "a"), OURS, "b");
    assertThat(merged(BASE, later)).isEqualTo(merged(later, BASE)).isEqualTo("[b]");
  }

  @Test
  void savesWithTheSameSequenceNumberBothStay() {
    assertThat(merged(saved(BASE, OURS, "a"), saved(BASE, THEIRS, "b")))
        .isEqualTo("[a, b] diverged");
  }

  @Test
  void lateSaveReplacesTheHeadUnlessTheVmIsRunning() {
    RecoveryRecord late = saved(BASE, THEIRS, "late");
    RecoveryRecord running = claimed(BASE, OURS);
    assertThat(merged(running, late)).isEqualTo("[base, late] diverged owned");
    assertThat(merged(changed(running, OURS, vm -> VmRows.endClaim(vm, OURS)), late))
        .isEqualTo("[late]");
  }

  @Test
  void lateRecordDoesNotReviveAReleasedClaim() {
    RecoveryRecord running = claimed(BASE, THEIRS);
    assertThat(
            merged(
                changed(running, OURS, vm -> VmRows.endClaim(vm, THEIRS)),
                saved(running, THEIRS, "late")))
        .isEqualTo("[late]");
  }

  @Test
  void vmThatHasRunOftenRemembersTheLatestReleasesOfBothSides() {
    RecoveryRecord old =
        changed(
            BASE,
            THEIRS,
            vm -> IntStream.range(100, 140).forEach(claim -> VmRows.endClaim(vm, claim)));
    RecoveryRecord ours =
        changed(old, OURS, vm -> List.of(1, 2).forEach(claim -> VmRows.endClaim(vm, claim)));
    RecoveryRecord theirs = changed(old, THEIRS, vm -> VmRows.endClaim(vm, 3));

    assertThat(RecoveryRecordMerge.merge(ours, theirs, false).getRecord().getEndedClaimsList())
        .startsWith(2L, 3L, 1L, 139L);
  }

  @Test
  void deletionOnlyAppliesToSavesThatItKnew() {
    assertThat(merged(deleted(BASE, OURS), claimed(BASE, THEIRS))).isEqualTo("[]");
    assertThat(merged(deleted(BASE, OURS), saved(BASE, THEIRS, "late")))
        .isEqualTo("[late] diverged");
    assertThat(merged(saved(BASE, OURS, "own"), deleted(BASE, THEIRS))).isEqualTo("[own]");
  }

  @Test
  void lateRecordOfLevel8IsKeptAtBothLevels() {
    RecoveryRecord old = saved(RecoveryRecord.getDefaultInstance(), 0, "old");
    RecoveryRecord late = saved(old, 0, "late");
    assertThat(merged(old.toBuilder().setSequence(1L << 45).build(), late)).isEqualTo("[late]");
    assertThat(merged(saved(saved(old, OURS, "a"), OURS, "b"), late))
        .isEqualTo("[b, late] diverged");
  }

  @ParameterizedTest
  @ValueSource(longs = {0, OURS})
  void fallbacksAreListedNewestFirstInWhateverOrderTheyAreFound(long epoch) {
    RecoveryRecord checkpoint = saved(RecoveryRecord.getDefaultInstance(), epoch, "checkpoint");
    RecoveryRecord old = saved(checkpoint, epoch, "old");
    RecoveryRecord intact = saved(old, epoch, "intact");
    RecoveryRecord latest =
        saved(intact, epoch, "damaged").toBuilder().addSaves(checkpoint.getSaves(0)).build();

    assertThat(listsWithFallbacks(latest, List.of(latest, old, intact)))
        .containsOnly(List.of("damaged", "intact", "old", "checkpoint"));
  }

  /** The ids of the saves after all fallbacks were added, for each order of the states. */
  private static Stream<List<String>> listsWithFallbacks(
      RecoveryRecord state, List<RecoveryRecord> states) {
    return Collections2.permutations(states).stream()
        .map(order -> {
          RecoveryRecord merged = state;
          for (RecoveryRecord other : order) {
            merged = RecoveryRecordMerge.withFallbacks(merged, other, save -> true);
          }
          return merged.getSavesList().stream().map(save -> save.getAsset().getId()).toList();
        });
  }

  @Test
  void largeStateIsSplitBySize() {
    RecoveryRecord.Builder large = BASE.toBuilder();
    IntStream.range(0, 100).forEach(i -> large.addSavesBuilder().setOwner("x".repeat(20_000) + i));
    List<Command.Builder> atomic = VmMergeCommands.atomic(large.build(), false, 0, "");

    assertThat(atomic).allMatch(command -> command.build().getSerializedSize() < 1 << 19);
    assertThat(
            ByteString.copyFrom(
                atomic.stream().map(command -> command.getMergeVm().getPiece()).toList()))
        .isEqualTo(large.build().toByteString());
  }
}
