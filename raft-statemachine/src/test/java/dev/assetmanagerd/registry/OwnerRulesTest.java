package dev.assetmanagerd.registry;

import static dev.assetmanagerd.registry.VmTestCommands.pause;
import static dev.assetmanagerd.registry.VmTestCommands.sync;
import static org.assertj.core.api.Assertions.assertThat;

import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.log.v1.ForceRelease;
import dev.assetmanagerd.log.v1.Outcome;
import dev.assetmanagerd.log.v1.Rejection.Rule;
import dev.assetmanagerd.log.v1.VmRecord;
import dev.assetmanagerd.model.OwnershipTokens;
import dev.assetmanagerd.registry.table.vm.VmRows;
import dev.assetmanagerd.vm.v1.ClaimHistory;
import dev.assetmanagerd.vm.v1.HostState;
import dev.assetmanagerd.vm.v1.HostState.Step;
import java.nio.file.Path;
import java.util.stream.LongStream;
import org.junit.jupiter.api.AutoClose;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Forced releases that name a run, and claims that hosts restore. */
class OwnerRulesTest {
  private static final long GRANTED = TestRegistry.START + 10;
  @AutoClose private TestRegistry registry;

  @BeforeEach
  void createVm(@TempDir Path directory) {
    registry = new TestRegistry(directory.resolve("registry"));
    accept(
        Commands.raiseFormatLevel(9),
        pause("a", "", set -> set.getHeadBuilder().getCreateBuilder().setKeep(2)));
  }

  @Test
  void secondForcedReleaseSparesTheNextOwner() throws Exception {
    Command force = force(OwnershipTokens.ofRun(1, 0), "");
    accept(sync(Step.STEP_CLAIM, 1), force, force, sync(Step.STEP_CLAIM, 3));
    assertThat(registry.rejection(force).getRule()).isEqualTo(Rule.RULE_VM_STATE);
    assertThat(registry.rejection(force("", "/old")).getRule()).isEqualTo(Rule.RULE_VM_STATE);
    assertThat(vm().getClaim()).isEqualTo(3);
    assertThat(FormatLevels.neededBy(force)).isEqualTo(9);
  }

  @Test
  void lateReportDoesNotReviveTheTokenOfAnEarlierRun() throws Exception {
    Command.Builder second = sync(Step.STEP_REPORT, 1).toBuilder();
    second.getSyncVmBuilder().getStateBuilder().getOwnerBuilder().setRun(1);
    accept(sync(Step.STEP_CLAIM, 1), second.build(), sync(Step.STEP_REPORT, 1));
    assertThat(registry.rejection(force(OwnershipTokens.ofRun(1, 0), "")).getRule())
        .isEqualTo(Rule.RULE_VM_STATE);
    accept(force(OwnershipTokens.ofRun(1, 2), ""));
    assertThat(vm().hasOwner()).isFalse();
  }

  @Test
  void lateReportOfAReleaseChangesNothingOnceTheHostHasResumedTheVm() throws Exception {
    Command.Builder releasing = sync(Step.STEP_REPORT, 1).toBuilder();
    releasing
        .getSyncVmBuilder()
        .getStateBuilder()
        .getOwnerBuilder()
        .setReleasing(true)
        .setDirectory("/first");
    Command.Builder resumed = sync(Step.STEP_REPORT, 1).toBuilder();
    resumed
        .getSyncVmBuilder()
        .getStateBuilder()
        .getOwnerBuilder()
        .setRun(1)
        .setDirectory("/second");
    accept(
        Commands.raiseFormatLevel(12),
        sync(Step.STEP_CLAIM, 1),
        releasing.build(),
        resumed.build());

    accept(releasing.build());

    assertThat(vm().getOwner().getReleasing()).isFalse();
    assertThat(vm().getOwner().getDirectory()).isEqualTo("/second");
  }

  @Test
  void latestClaimIsRestoredInAnyOrder() throws Exception {
    accept(sync(Step.STEP_CLAIM, 1), pause("b", "a", set -> set.setClaim(1).setSaveNumber(4)));
    accept(reclaim(5, GRANTED + 1).build(), reclaim(3, GRANTED).build());
    assertThat(vm().getClaim()).isEqualTo(5);
    accept(pause("c", "b", set -> set.setClaim(5).setSaveNumber(1)));
  }

  @Test
  void claimIsNeitherRestoredNorEndedAfterTheVmHasMovedOn() throws Exception {
    registry.wall = GRANTED;
    accept(sync(Step.STEP_CLAIM, 1), reclaim(3, GRANTED).build());
    accept(
        pause("b", "a", set -> set.setClaim(1).setSaveNumber(1)),
        sync(Step.STEP_RELEASE, 1),
        reclaim(3, GRANTED).build());
    assertThat(vm().hasOwner()).isFalse();
    assertThat(vm().getEndedClaimsList()).containsExactly(1L);
  }

  @Test
  void claimIsNotRestoredAfterItsEndOrForAnotherVmOrAnUnassignedHost() throws Exception {
    Command.Builder otherVm = reclaim(3, GRANTED);
    otherVm.getSyncVmBuilder().getStateBuilder().setUid("other");
    Command.Builder unassigned = reclaim(5, GRANTED);
    unassigned.getSyncVmBuilder().setConfined(true).setProvedHost("stranger");
    accept(
        sync(Step.STEP_CLAIM, 1),
        force("", ""),
        reclaim(1, GRANTED).build(),
        otherVm.build(),
        unassigned.build());
    assertThat(vm().hasOwner()).isFalse();
  }

  @Test
  void forgottenClaimHasEndedOnlyIfTheVmDescendsFromAStateInWhichItHeld() {
    LongStream.range(100, 132).forEach(other -> accept(sync(Step.STEP_RELEASE, other)));
    accept(sync(Step.STEP_CLAIM, 1));
    HostState.Builder claim = HostState.newBuilder().setName("vm").setClaim(1);
    ClaimHistory held = history(claim);
    claim.setHeldEpoch(held.getEpoch()).setHeldSequence(held.getSequence());
    assertThat(history(claim).getEnded()).isFalse();

    accept(force("", ""));
    LongStream.range(200, 232).forEach(other -> accept(sync(Step.STEP_RELEASE, other)));

    assertThat(history(claim).getEnded()).isTrue();
    assertThat(history(claim.setHeldEpoch(held.getEpoch() + 2)).getEnded()).isFalse();
  }

  @Test
  void endedClaimKeepsItsLastDurableSaveAndHowItEnded() {
    Command.Builder orderly = sync(Step.STEP_RELEASE, 1).toBuilder();
    orderly.getSyncVmBuilder().getStateBuilder().setLastSave("b");
    Command.Builder failed = sync(Step.STEP_RELEASE, 3).toBuilder();
    failed.getSyncVmBuilder().getStateBuilder().setNotStarted(true);
    HostState.Builder claim = HostState.newBuilder().setName("vm");
    accept(Commands.raiseFormatLevel(11), sync(Step.STEP_CLAIM, 1));
    accept(pause("b", "a", set -> set.setClaim(1).setSaveNumber(4)), orderly.build());
    accept(sync(Step.STEP_CLAIM, 3), failed.build());
    assertThat(history(claim).getCutShort()).as("a failed prepare is no run").isFalse();

    accept(sync(Step.STEP_CLAIM, 5), force("", ""));

    assertThat(history(claim).getCutShort()).isTrue();
    assertThat(history(claim.setClaim(5)).getSaveNumber()).isZero();
    assertThat(history(claim.setClaim(1)).getSaveNumber()).isEqualTo(4);
    assertThat(history(claim).getCutShort()).isFalse();
  }

  @Test
  void onlyTheCurrentClaimGivesAnOwnedVmANewHead() {
    accept(Commands.raiseFormatLevel(11), sync(Step.STEP_CLAIM, 1));
    Command drop = pause("b", "a", set -> set.getHeadBuilder().setClaim(1));
    Command late = pause("c", "b", set -> set.getHeadBuilder().setClaim(1));
    assertThat(
            registry.rejection(pause("b", "a", set -> set.getHeadBuilder().clearClaim())).getRule())
        .isEqualTo(Rule.RULE_VM_STATE);
    accept(drop);
    assertThat(vm().getClaim()).isEqualTo(1);
    accept(sync(Step.STEP_RELEASE, 1));
    assertThat(registry.rejection(late).getRule()).isEqualTo(Rule.RULE_CHANGED);
  }

  private ClaimHistory history(HostState.Builder claim) {
    return registry.database.read(view -> view.saves().vms().history(claim.build()));
  }

  private Command.Builder reclaim(long claim, long since) {
    Command.Builder command = sync(Step.STEP_RECLAIM, claim).toBuilder();
    command
        .getSyncVmBuilder()
        .getStateBuilder()
        .setUid(VmRows.uid("vm", vm()))
        .setLastSave("a")
        .getOwnerBuilder()
        .setSince(since);
    return command;
  }

  private static Command force(String token, String directory) {
    return Command.newBuilder()
        .setForceRelease(
            ForceRelease.newBuilder()
                .setName("vm")
                .setOwnershipToken(token)
                .setDirectory(directory))
        .build();
  }

  private void accept(Command... commands) {
    for (Command command : commands) {
      assertThat(registry.apply(command)).noneMatch(Outcome::hasRejection);
    }
  }

  private VmRecord vm() {
    return registry.database.read(view -> view.saves().vms().get("vm"));
  }
}
