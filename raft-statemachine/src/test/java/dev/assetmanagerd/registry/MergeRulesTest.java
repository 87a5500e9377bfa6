package dev.assetmanagerd.registry;

import static dev.assetmanagerd.registry.VmTestCommands.pause;
import static org.assertj.core.api.Assertions.assertThat;

import com.google.common.hash.Hashing;
import com.google.protobuf.ByteString;
import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.log.v1.MarkDeleting;
import dev.assetmanagerd.log.v1.MergeVm;
import dev.assetmanagerd.log.v1.Outcome;
import dev.assetmanagerd.log.v1.RecoveryRecord;
import dev.assetmanagerd.log.v1.Rejection.Rule;
import dev.assetmanagerd.registry.command.AssetRecoveryMetadata;
import dev.assetmanagerd.registry.model.FormatFeature;
import dev.assetmanagerd.registry.model.VmVersionVector;
import java.nio.file.Path;
import java.util.List;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A registry with the save "a" is given a later state of its VM, in two pieces. */
class MergeRulesTest {
  @AutoClose private TestRegistry registry;
  private RecoveryRecord later;
  private Command first;
  private Command last;

  @BeforeEach
  void prepareTheCommands(@TempDir Path directory) throws Exception {
    registry = new TestRegistry(directory.resolve("behind"));
    try (TestRegistry ahead = new TestRegistry(directory.resolve("ahead"))) {
      for (TestRegistry one : List.of(registry, ahead)) {
        accept(one, Commands.raiseFormatLevel(FormatFeature.RECONCILIATION.level()));
        accept(one, pause("a", "", set -> {}));
      }
      accept(ahead, pause("b", "a", set -> {}));
      later = stateIn(ahead);
    }
    ByteString bytes = later.toByteString();
    MergeVm.Builder merge =
        MergeVm.newBuilder().setName("vm").setExpectedSequence(stateIn(registry).getSequence());
    first = Command.newBuilder().setMergeVm(merge.setPiece(bytes.substring(0, 50))).build();
    merge.setNumber(1).setSha256(Hashing.sha256().hashBytes(bytes.toByteArray()).toString());
    last = Command.newBuilder().setMergeVm(merge.setPiece(bytes.substring(50))).build();
  }

  @Test
  void onlyTheLastPieceChangesTheVm() {
    RecoveryRecord before = stateIn(registry);
    accept(registry, first);
    assertThat(stateIn(registry)).isEqualTo(before);

    accept(registry, last);
    assertThat(stateIn(registry).getSavesList())
        .map(save -> save.getAsset().getId())
        .containsExactly("b");
    assertThat(VmVersionVector.of(stateIn(registry))).isEqualTo(VmVersionVector.of(later));
  }

  @Test
  void missingPieceIsNoticed() {
    assertThat(registry.rejection(last).getField()).isEqualTo("sha256");
  }

  @Test
  void saveThatArrivesMeanwhileIsNotOverwritten() {
    accept(registry, first);
    accept(registry, pause("c", "a", set -> {}));
    assertThat(registry.rejection(last).getRule()).isEqualTo(Rule.RULE_CHANGED);
  }

  @Test
  void saveThatWasBeingDeletedReturnsWithItsId() {
    accept(registry, Commands.raiseFormatLevel(FormatFeature.RECOVERED_IDS.level()));
    RecoveryRecord earlier = stateIn(registry);
    accept(registry, pause("b", "a", set -> {}));
    MarkDeleting.Builder deletion =
        MarkDeleting.newBuilder().addAssetIds("a").setReason(MarkDeleting.Reason.REASON_REQUESTED);
    assertThat(registry.apply(Command.newBuilder().setMarkDeleting(deletion).build()))
        .allMatch(outcome -> outcome.getDeletionMarked().getMarkedCount() > 0);
    RecoveryRecord.Builder merged =
        stateIn(registry).toBuilder().addAllSaves(earlier.getSavesList());
    byte[] record = merged.addAllMembers(earlier.getMembersList()).build().toByteArray();
    MergeVm.Builder merge =
        MergeVm.newBuilder()
            .setName("vm")
            .setExpectedSequence(merged.getSequence())
            .setPiece(ByteString.copyFrom(record))
            .setSha256(Hashing.sha256().hashBytes(record).toString());

    accept(registry, Command.newBuilder().setMergeVm(merge).build());

    assertThat(stateIn(registry).getSavesList())
        .map(save -> save.getAsset().getId())
        .containsExactlyInAnyOrder("a", "b");
  }

  private static RecoveryRecord stateIn(TestRegistry registry) {
    return registry.database.read(
        view -> new AssetRecoveryMetadata(view.context()).recoveryRecordOf("vm").orElseThrow());
  }

  private static void accept(TestRegistry registry, Command command) {
    assertThat(registry.apply(command)).noneMatch(Outcome::hasRejection);
  }
}
