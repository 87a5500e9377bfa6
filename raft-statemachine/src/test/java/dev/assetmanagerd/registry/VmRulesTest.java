package dev.assetmanagerd.registry;

import static dev.assetmanagerd.registry.VmTestCommands.DELETE;
import static dev.assetmanagerd.registry.VmTestCommands.UNDELETE;
import static dev.assetmanagerd.registry.VmTestCommands.collect;
import static dev.assetmanagerd.registry.VmTestCommands.pause;
import static dev.assetmanagerd.registry.VmTestCommands.sync;
import static dev.assetmanagerd.registry.VmTestCommands.undelete;
import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;

import dev.assetmanagerd.api.v1.StorageBackend;
import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.log.v1.EditVm;
import dev.assetmanagerd.log.v1.EraseVm;
import dev.assetmanagerd.log.v1.NewHead;
import dev.assetmanagerd.log.v1.Outcome;
import dev.assetmanagerd.log.v1.Rejection.Rule;
import dev.assetmanagerd.log.v1.RemoveVm;
import dev.assetmanagerd.log.v1.UndeleteVm;
import dev.assetmanagerd.log.v1.VmRecord;
import dev.assetmanagerd.vm.v1.HostState;
import dev.assetmanagerd.vm.v1.VmOptions;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.MethodSource;

/** Each test starts at level 7. VmSimulationTest has the rules that need hosts. */
class VmRulesTest {
  private static final Command UPGRADE = Commands.raiseFormatLevel(8);
  private static final long SAVE_BYTES = 8192;

  @AutoClose private TestRegistry registry;

  @BeforeEach
  void start(@TempDir Path directory) {
    registry = new TestRegistry(directory.resolve("registry"));
    accept(Commands.raiseFormatLevel(7));
  }

  @Test
  void vmOfLevelSevenKeepsItsSavesLabelsAndTtl() {
    accept(
        next("a", ""),
        pause("b", "a", set -> set.setKeep(2).getSnapshotBuilder().setTtlMillis(9000)));
    accept(UPGRADE);
    assertThat(vm().getEndsAt()).isEqualTo(9000);

    accept(sync(HostState.Step.STEP_CLAIM, 1));
    registry.advanceClock(10_000);

    assertThat(kept()).containsExactly("b", "a");
    assertThat(vm().getOptions())
        .isEqualTo(
            VmOptions.newBuilder().setKeep(2).setTtlSeconds(9).putLabels("team", "a").build());
  }

  @Test
  void backupLacksTheLabelsOfErasedFilesThatAreStillBeingDeleted(@TempDir Path directory)
      throws IOException {
    accept(Commands.raiseFormatLevel(FormatLevels.HIGHEST));
    accept(
        pause(
            "a",
            "",
            set -> {
              set.getSetBuilder().getAssetBuilder().putLabels("customer", "jane.doe");
              set.getFilesBuilderList()
                  .forEach(file -> file.getAssetBuilder().putLabels("customer", "jane.doe"));
            }));
    var erase = EraseVm.newBuilder().setName("vm").setBackend(StorageBackend.STORAGE_BACKEND_LOCAL);
    for (int step = 0; step < 4; step++) {
      registry.one(Command.newBuilder().setEraseVm(erase).build());
    }
    Path copy = directory.resolve("copy");
    var _ = registry.database.copyTo(copy);
    assertThat(copy).content(ISO_8859_1).contains("jane.doe");

    ErasedLabels.removeFrom(copy);

    assertThat(Files.readString(copy, ISO_8859_1).contains("jane.doe")).isFalse();
  }

  @Test
  void commandForAnotherUidIsRejected() {
    accept(Commands.raiseFormatLevel(9), next("a", ""));
    EditVm edit = EditVm.newBuilder().setName("vm").setUid("other").build();
    List<Command> late =
        List.of(
            Command.newBuilder().setEditVm(edit).build(),
            pause("b", "a", set -> set.getHeadBuilder().setEdit(edit)),
            Command.newBuilder()
                .setRemoveVm(RemoveVm.newBuilder().setName("vm").setUid("other"))
                .build(),
            Command.newBuilder()
                .setEraseVm(
                    EraseVm.newBuilder()
                        .setName("vm")
                        .setBackend(StorageBackend.STORAGE_BACKEND_LOCAL)
                        .setUid("other"))
                .build());
    assertThat(late).extracting(FormatLevels::neededBy).containsOnly(10);

    accept(Commands.raiseFormatLevel(10));
    assertThat(late).extracting(this::rule).containsOnly(Rule.RULE_VM_REPLACED);
    assertThat(kept()).containsExactly("a");
  }

  @Test
  void snapshotThatWasReplacedAtLevelSevenIsCollectedAtLevelEight() {
    accept(next("a", ""), next("b", "a"));
    accept(UPGRADE, collect("a"));

    assertThat(registry.exists("a")).isFalse();
    assertThat(kept()).containsExactly("b");
  }

  @Test
  void vmThatWasDeletedAtLevelSevenComesBackWithItsLabelsAndTtl() {
    accept(
        pause("a", "", set -> set.getSnapshotBuilder().setTtlMillis(9000)), DELETE, collect("a"));
    accept(UPGRADE, undelete("a"));

    assertThat(vm().getOptions())
        .isEqualTo(
            VmOptions.newBuilder().setKeep(1).setTtlSeconds(9).putLabels("team", "a").build());
  }

  @Test
  void pauseThatHasSeenNoRevisionDoesNotReviveItsVm() {
    Command first = pause("a", "", set -> set.getSnapshotBuilder().setPublication("p"));
    accept(UPGRADE, first, DELETE, collect("a"));

    assertThat(rule(first)).isEqualTo(Rule.RULE_CHANGED);
    assertThat(rule(next("b", "a"))).isEqualTo(Rule.RULE_CHANGED);
    accept(next("other", ""));
  }

  @Test
  void erasureDoesNotKeepTheNextVmOfItsNameFromBeingUndeleted() {
    String name = DELETE.getExpireVm().getName();
    Command undelete =
        Command.newBuilder().setUndeleteVm(UndeleteVm.newBuilder().setName(name)).build();
    accept(
        UPGRADE,
        next("a", ""),
        Command.newBuilder()
            .setEraseVm(
                EraseVm.newBuilder().setName(name).setBackend(StorageBackend.STORAGE_BACKEND_LOCAL))
            .build());
    assertThat(rule(undelete)).isEqualTo(Rule.RULE_VM_NOT_FOUND);
    accept(pause("b", "", set -> set.getSnapshotBuilder().setTtlMillis(9000)));
    registry.advanceClock(10_000);

    accept(undelete);

    assertThat(kept()).containsExactly("b");
  }

  @Test
  void claimThatWasGivenBackBeforeItArrivedOwnsNothing() {
    accept(
        UPGRADE,
        sync(HostState.Step.STEP_RELEASE, 1),
        sync(HostState.Step.STEP_ADOPT, 1),
        next("a", ""),
        sync(HostState.Step.STEP_CLAIM, 1));

    assertThat(vm().hasOwner()).isFalse();
  }

  @Test
  void lateRestoreDoesNotReachTheNextVmOfItsName() {
    accept(
        UPGRADE,
        next("a", ""),
        DELETE,
        sync(HostState.Step.STEP_ADOPT, 1),
        sync(HostState.Step.STEP_RELEASE, 1));

    assertThat(rule(pause("b", "a", set -> set.setHead(NewHead.getDefaultInstance()))))
        .isEqualTo(Rule.RULE_CHANGED);
  }

  @Test
  void undeleteBringsBackTheHeadOfTheLastDeletion() {
    accept(
        UPGRADE,
        next("a", ""),
        pause("b", "a", set -> set.setKeep(2)),
        DELETE,
        collect("a"),
        undelete("a"),
        DELETE,
        UNDELETE);

    assertThat(kept()).containsExactly("a");
  }

  @Test
  void fullQuotaCreditsWhatASaveReplacesFromLevelEight() {
    accept(roomFor(1), next("a", ""));
    assertThat(rule(next("b", "a"))).isEqualTo(Rule.RULE_QUOTA_EXCEEDED);

    accept(UPGRADE, reserve(next("b", "a")));
    assertThat(registry.database.read(RegistryView::quotas).getFirst().getReservedBytes()).isZero();
    accept(pause("b", "a", set -> set.getSetBuilder().setQuotaReservationId("r")));
    assertThat(registry.exists("b.file")).isTrue();
  }

  static Stream<Command> keepers() {
    return Stream.of(
        Commands.acquire("a", "lease", 0),
        Commands.acquire("a.file", "lease", 0),
        pause(
            "fork",
            "",
            set -> {
              set.clearFiles()
                  .clearSnapshot()
                  .addMembers(ModelSets.member(Commands.asset("a.file")));
              set.getSetBuilder().getAssetBuilder().clearLabels();
            }));
  }

  @ParameterizedTest
  @MethodSource("keepers")
  void quotaDoesNotCreditWhatOthersKeep(Command keeper) {
    accept(UPGRADE, roomFor(1), next("a", ""), keeper);

    assertThat(rule(reserve(next("b", "a")))).isEqualTo(Rule.RULE_QUOTA_EXCEEDED);
    assertThat(rule(next("b", "a"))).isEqualTo(Rule.RULE_QUOTA_EXCEEDED);
  }

  @Test
  void quotaDoesNotCreditWhatTheSaveKeeps() {
    accept(UPGRADE, roomFor(1), next("a", ""));

    assertThat(rule(pause("b", "a", set -> set.setKeep(2)))).isEqualTo(Rule.RULE_QUOTA_EXCEEDED);
    assertThat(
            rule(
                pause("b", "a", set -> set.addMembers(ModelSets.member(Commands.asset("a.file"))))))
        .isEqualTo(Rule.RULE_QUOTA_EXCEEDED);
  }

  @Test
  void savesThatWaitForTheLeaderAreCreditedUpToTheLimit() {
    accept(
        UPGRADE,
        roomFor(2),
        next("a", ""),
        pause("x", "", set -> set.getSnapshotBuilder().setVm("other")));
    accept(pause("y", "x", set -> set.getSnapshotBuilder().setVm("other")), next("b", "a"));

    assertThat(rule(next("c", "b"))).isEqualTo(Rule.RULE_QUOTA_EXCEEDED);
    var save = next("c", "b").getRegisterSet();
    var growth = Map.of(save.getSet().getAsset(), "", save.getFiles(0).getAsset(), "");
    assertThat(registry.database.<Boolean>read(view -> view.quotaRefusal(growth, save).isEmpty()))
        .as("an agent is told that the save will fit")
        .isTrue();
    accept(collect("x"), next("c", "b"));
  }

  private static Command next(String id, String parent) {
    return pause(id, parent, set -> {});
  }

  private static Command roomFor(long saves) {
    return QuotaTestCommands.set(
        QuotaTestCommands.label("team", "a"), saves * SAVE_BYTES, saves * 2);
  }

  private static Command reserve(Command save) {
    Command.Builder command =
        QuotaTestCommands.reserve(
            "r", QuotaTestCommands.claim("", Map.of("team", "a"), SAVE_BYTES), 0)
            .toBuilder();
    command.getReserveQuotaBuilder().setSave(save.getRegisterSet());
    return command.build();
  }

  private void accept(Command... commands) {
    for (Command command : commands) {
      assertThat(registry.apply(command)).noneMatch(Outcome::hasRejection);
    }
  }

  private Rule rule(Command command) {
    return registry.rejection(command).getRule();
  }

  private VmRecord vm() {
    return registry.database.read(view -> view.saves().vms().get("vm"));
  }

  private List<String> kept() {
    return registry.database.read(view -> view.saves().kept("vm"));
  }
}
