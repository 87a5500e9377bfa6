package dev.assetmanagerd.agent.vm;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.tuple;

import dev.assetmanagerd.agent.v1.Claim;
import dev.assetmanagerd.agent.v1.SaveEntry;
import dev.assetmanagerd.vm.v1.HostState;
import dev.assetmanagerd.vm.v1.HostState.Step;
import dev.assetmanagerd.vm.v1.VmOptions;
import io.grpc.Status.Code;
import java.io.IOException;
import java.util.List;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** A claim ends when the cluster has ended it, and not when a registry merely lacks it. */
class ClaimProtocolTest extends OwnershipFixture {

  @Test
  void idleOwnerDropsItsClaimWhenANodeDoubtsIt() throws Exception {
    prepare("/a");
    reports.claimed("vm");
    cluster.forceRelease();
    assertThat(reports.doubt("vm")).isTrue();
    reports.due().forEach(reports::trySend);
    assertThat(claims.all()).isEmpty();
    assertNoOfflineResume();
  }

  @Test
  void rejectedClaimIsNotUsedOfflineUntilItIsConfirmed() throws Exception {
    ownership.dispute(prepare("/a"));
    assertNoOfflineResume();
    ownership.confirm("vm");
    cluster.reachable = false;
    assertThat(prepare("/b").getId()).isEqualTo(cluster.claim);
  }

  @Test
  void formerOwnerGetsTheHeadAndNotItsPendingSave() throws Exception {
    prepare("/a");
    SaveEntry save = save("s1", false);
    cluster.forceRelease();
    assertThat(prepare("/b").getLastSave()).isEqualTo("head");
    ownership.requireKnown(save.getSet());
    assertThat(claim().getId()).isEqualTo(cluster.claim);
  }

  @Test
  void copyOfTheAgentDirectoryOwnsNothingAndChangesNothing() throws Exception {
    ownership.release(prepare("/a"));
    hostId = "clone";
    assertNoOfflineResume();
    assertCloneIsRefused();
    hostId = "here";
    restart();
    assertThat(prepare("/b").getId()).isEqualTo(cluster.claim);
  }

  @Test
  void copiedClaimOfAnOlderAgentIsRecognizedAtTheFirstContact() throws Exception {
    claims.put(prepare("/a").toBuilder().clearGrant().build());
    hostId = "clone";
    restart();
    assertCloneIsRefused();
    assertNoOfflineResume();
  }

  @Test
  void renamedHostIsToldItsFormerId() throws Exception {
    prepare("/a");
    assertThat(ForeignClaims.in(temp, "here")).isEmpty();
    hostId = "renamed";
    restart();

    assertThat(ForeignClaims.in(temp, hostId)).contains(new ForeignClaims("here", "renamed", 1));
    assertFails(Code.FAILED_PRECONDITION, "set HOST_ID=here", () -> prepare("/a"));
  }

  private void assertCloneIsRefused() throws IOException {
    cluster.received.clear();
    reports.send("vm");
    assertFails(Code.FAILED_PRECONDITION, "HOST_ID is clone", () -> prepare("/b"));
    assertFails(
        Code.FAILED_PRECONDITION, "belongs to host here", () -> ownership.requireOwn(claim()));
    assertThat(cluster.steps()).containsOnly(Step.STEP_READ);
    assertThat(ownership.activeClaims(10)).isEmpty();
  }

  @Test
  void claimOfAnOlderAgentCanBeReleased() throws Exception {
    ownership.release(prepare("/a").toBuilder().clearGrant().build());
    reports.send("vm");
    assertThat(cluster.vm.hasOwner()).isFalse();
  }

  @Test
  void emptyClusterEndsNeitherAClaimNorItsSave() throws Exception {
    prepare("/a");
    SaveEntry save = save("s1", false);
    cluster.exists = false;
    reports.send("vm");
    assertFails(
        Code.FAILED_PRECONDITION, "right store", () -> ownership.requireKnown(save.getSet()));
    assertFails(Code.FAILED_PRECONDITION, "vm recover", () -> prepare("/b"));
    cluster.reachable = false;
    assertThat(prepare("/b").getLastSave()).isEqualTo("s1");
  }

  @Test
  void releaseThatReachedAnEmptyClusterIsRepeated() throws Exception {
    ownership.release(prepare("/a"));
    cluster.exists = false;
    assertThat(reports.trySend("vm")).isEqualTo(VmStateReporter.Result.FAILED);
    cluster.exists = true;
    reports.send("vm");
    assertThat(cluster.vm.hasOwner()).isFalse();
  }

  @Test
  void lostClaimIsRestoredBeforeItsSaveIsUploaded() throws Exception {
    Claim claim = prepare("/a");
    SaveEntry save = save("s1", false);
    cluster.forgetOwner();
    cluster.history.setRegistry("recovered");
    ownership.requireKnown(save.getSet());
    assertThat(cluster.claim).isEqualTo(claim.getId());
    assertThat(claim().getGrant().getHistory().getRegistry()).isEqualTo("recovered");
    assertThat(ownership.activeClaims(10).values())
        .extracting(HostState::getUid, HostState::getLastSave, state -> state.getOwner().getSince())
        .containsExactly(tuple("uid", "head", 100L));
  }

  @Test
  void lostClaimOfAVmThatHasMovedOnIsKeptUntilItIsAbandoned() throws Exception {
    prepare("/a");
    SaveEntry save = save("s1", false);
    cluster.giveToAnotherHost();
    assertFails(
        Code.FAILED_PRECONDITION, "host other", () -> ownership.requireKnown(save.getSet()));
    assertNoOfflineResume();
    assertThat(List.of(reports.doubt("vm"), reports.doubt("vm"))).containsExactly(true, false);
    ownership.abandon(claim());
    assertThat(claims.all()).isEmpty();
    assertThat(cluster.ended).containsExactly(save.getSet().getClaim());
  }

  @Test
  void claimThatHoldsIsNotAbandoned() throws Exception {
    ownership.abandon(prepare("/a"));
    assertThat(claim().getId()).isEqualTo(cluster.claim);
  }

  @Test
  void claimIsNotOfferedToAnotherVmOrAnOlderFormatLevel() throws Exception {
    prepare("/a");
    cluster.forgetOwner();
    cluster.vm.setUid("another");
    ownership.confirm("vm");
    cluster.vm.setUid("uid");
    cluster.history.setSupportsRuns(false);
    ownership.confirm("vm");
    assertThat(cluster.steps()).doesNotContain(Step.STEP_RECLAIM);
    assertThat(claim().getDisputed()).isTrue();
  }

  @ParameterizedTest
  @CsvSource({
    "true, first, 11, true",
    "false, first, 11, false",
    "true, recovered, 11, false",
    "true, first, 10, false"
  })
  void onlyTheRegistryThatGrantedAClaimCanHaveForgottenItsEnd(
      boolean truncated, String registry, long sequence, boolean ended) throws IOException {
    prepare("/a");
    cluster.giveToAnotherHost();
    cluster.history.setTruncated(truncated).setRegistry(registry).setSequence(sequence);
    ownership.confirm("vm");
    assertThat(claims.all().isEmpty()).isEqualTo(ended);
  }

  @Test
  void claimWhoseEndTheRegistryHasForgottenIsNotRestored() throws IOException {
    prepare("/a");
    cluster.forgetOwner();
    cluster.history.setTruncated(true).setSequence(11);

    ownership.confirm("vm");

    assertThat(cluster.vm.hasOwner()).isFalse();
    assertThat(claims.all()).isEmpty();
  }

  @Test
  void claimThatARollbackHasLostIsRestoredHoweverOftenTheVmHasRun() throws IOException {
    cluster.history.setEpoch(7);
    Claim claim = prepare("/a");
    cluster.forgetOwner();
    cluster.history.setTruncated(true).setEpoch(9).setSequence(11);

    ownership.confirm("vm");

    assertThat(cluster.claim).isEqualTo(claim.getId());
    assertThat(ownership.activeClaims(1).values())
        .map(state -> state.getHeldEpoch() + "@" + state.getHeldSequence())
        .containsExactly("9@11");
  }

  @Test
  void saveWithoutAStoredClaimWaitsUnlessTheClusterMayHaveForgottenIt() throws Exception {
    prepare("/a");
    SaveEntry save = save("s1", false);
    claims.remove(claim());
    ownership.requireKnown(save.getSet());
    cluster.forgetOwner();
    assertFails(
        Code.FAILED_PRECONDITION, "does not know", () -> ownership.requireKnown(save.getSet()));
    cluster.history.setTruncated(true);
    ownership.requireKnown(save.getSet());
  }

  @Test
  void vmThatTheClusterHasLostIsAdoptedWithItsPendingSaves() throws Exception {
    Claim claim = prepare("/a");
    save("s1", false);
    cluster.forgetOwner();
    cluster.exists = false;
    assertThat(
            ownership
                .adopt("vm", directory("/a"), VmOptions.getDefaultInstance())
                .getOwnershipToken())
        .isEqualTo(VmOwnership.tokenOf(claim));
    assertThat(cluster.claim).isEqualTo(claim.getId());
    assertThat(claim().getLastSave()).isEqualTo("s1");
  }
}
