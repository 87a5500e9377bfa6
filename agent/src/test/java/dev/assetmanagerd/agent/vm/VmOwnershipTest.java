package dev.assetmanagerd.agent.vm;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.awaitility.Awaitility.await;

import dev.assetmanagerd.agent.v1.Claim;
import dev.assetmanagerd.agent.v1.Claim.State;
import dev.assetmanagerd.agent.v1.SaveEntry;
import dev.assetmanagerd.base.Await;
import dev.assetmanagerd.base.JobThread;
import dev.assetmanagerd.base.Scheduler;
import dev.assetmanagerd.vm.v1.HostState;
import dev.assetmanagerd.vm.v1.HostState.Step;
import dev.assetmanagerd.vm.v1.VmOptions;
import io.grpc.Status.Code;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Clock;
import java.time.Duration;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.FutureTask;
import org.junit.jupiter.api.Test;

/** A host claims, resumes and releases a VM. */
class VmOwnershipTest extends OwnershipFixture {

  @Test
  void claimIsOnDiskAndAllowsAnOfflineResumeOfTheLastSave() throws Exception {
    cluster.vm.getOptionsBuilder().setKeep(7);
    assertThat(prepare("/a").getLastSave()).isEqualTo("head");
    save("s1", true);
    restart();
    cluster.reachable = false;
    Claim resumed = prepare("/b");
    assertThat(resumed.getLastSave()).isEqualTo("s1");
    assertThat(resumed.getOptions().getKeep()).isEqualTo(7);
    assertThat(claim().getState()).isEqualTo(State.STATE_HELD);
    assertThat(claim().getDirectory().getPath()).isEqualTo("/b");
  }

  @Test
  void pendingSaveIsResumedInsteadOfTheHead() throws Exception {
    prepare("/a");
    save("s1", true);
    assertThat(prepare("/b").getLastSave()).isEqualTo("s1");
  }

  @Test
  void findingAClaimWritesNothing() throws Exception {
    prepare("/a");
    Path file = temp.resolve("claims/vm.claim");
    byte[] before = Files.readAllBytes(file);
    save("s1", true);
    assertThat(claim().getState()).isEqualTo(State.STATE_RELEASING);
    assertThat(claim().getDirectory().getSequence()).isEqualTo(1);
    assertThat(file).hasBinaryContent(before);
  }

  @Test
  void claimRemembersASaveThatTheJournalHasForgotten() throws Exception {
    prepare("/a");
    upload(save("s1", false));
    reports.send("vm");
    Files.delete(temp.resolve("snapshots/s1"));
    restart();
    assertThat(claim().getLastSave()).isEqualTo("s1");
    upload(save("s2", false));
    restart();
    Files.delete(temp.resolve("snapshots/s2"));
    restart();
    assertThat(claim().getSaveNumber()).isEqualTo(2);
  }

  @Test
  void discardedSaveGivesWayToThePendingOneBeforeItAndThenToTheHead() throws Exception {
    prepare("/a");
    SaveEntry first = save("s1", false);
    journal.discard(save("s2", false), ended -> {});
    assertThat(claim().getLastSave()).isEqualTo("s1");
    journal.discard(first, ended -> {});
    assertNoOfflineResume();
    assertThat(prepare("/b").getLastSave()).isEqualTo("head");
  }

  @Test
  void lostSaveIsNotResumedOffline() throws Exception {
    prepare("/a");
    journal.markLost(save("s1", true), "released by force");
    assertNoOfflineResume();
  }

  @Test
  void releaseWaitsForTheLastSave() throws Exception {
    prepare("/a");
    SaveEntry save = save("s1", true);
    reports.send("vm");
    assertThat(cluster.vm.getOwner().getReleasing()).isTrue();
    assertThat(cluster.vm.getPending(0).getId()).isEqualTo("s1");
    assertThat(reports.due()).containsExactly("vm");
    upload(save);
    reports.send("vm");
    assertThat(cluster.vm.hasOwner()).isFalse();
    assertThat(reports.due()).isEmpty();
    restart();
    assertThat(claims.all()).isEmpty();
  }

  @Test
  void releaseThatMayHaveBeenSentCannotBeCancelled() throws Exception {
    Claim first = prepare("/a");
    ownership.release(first);
    HostState late = ownership.next("vm").orElseThrow();
    ownership.release(claim());
    assertNoOfflineResume();
    Claim second = prepare("/b");
    ownership.sync(late);
    assertThat(claim()).isEqualTo(second);
    assertThat(cluster.claim).isEqualTo(second.getId()).isNotEqualTo(first.getId());
  }

  @Test
  void olderHeadIsNeitherResumedNorHandedOn() throws Exception {
    prepare("/a");
    upload(save("s1", true));
    cluster.vm.getHeadBuilder().setId("head");
    assertFails(Code.DATA_LOSS, "s1", () -> prepare("/b"));
    assertFails(Code.DATA_LOSS, "s1", () -> reports.send("vm"));
    assertFails(Code.DATA_LOSS, "s1", () -> prepare("/b"));
    assertThat(cluster.claim).isEqualTo(claim().getId());
  }

  @Test
  void claimWhoseAnswerWasLostIsReturnedAfterARestart() throws Exception {
    cluster.losesAnswers = true;
    assertFails(Code.UNAVAILABLE, "lost", () -> prepare("/a"));
    cluster.losesAnswers = false;
    assertThat(ownership.activeClaims(10)).isEmpty();
    assertNoOfflineResume();
    reports.due().forEach(reports::trySend);
    assertThat(cluster.vm.hasOwner()).isFalse();
  }

  @Test
  void anotherOwnerIsAFinalErrorUnlessItIsReleasing() throws Exception {
    cluster.giveToAnotherHost();
    assertFails(Code.FAILED_PRECONDITION, "host other", () -> prepare("/a"));
    cluster.vm.getOwnerBuilder().setReleasing(true);
    assertFails(Code.UNAVAILABLE, "Try again", () -> prepare("/a"));
    cluster.vm.addPendingBuilder().setProblem("quota");
    assertFails(Code.FAILED_PRECONDITION, "quota", () -> prepare("/a"));
    cluster.exists = false;
    assertFails(Code.NOT_FOUND, "no VM", () -> prepare("/a"));
    assertThat(claims.all()).isEmpty();
  }

  @Test
  void onlyTheOwnersDirectoryCanBeAdoptedAgain() throws Exception {
    VmOptions options = VmOptions.newBuilder().setKeep(3).build();
    String token = ownership.adopt("vm", directory("/a"), options).getOwnershipToken();
    assertThat(cluster.received.getFirst().getOptions()).isEqualTo(options);
    assertThat(ownership.adopt("vm", directory("/a"), options).getOwnershipToken())
        .isEqualTo(token);
    assertFails(
        Code.ALREADY_EXISTS, "exists", () -> ownership.adopt("vm", directory("/b"), options));
    assertThat(claim().getLastSave()).isEqualTo("head");
  }

  @Test
  void saveIsReportedOnlyIfItStaysPending() throws Exception {
    prepare("/a");
    reports.claimed("vm");
    SaveEntry save = save("s1", false);
    reports.send("vm");
    assertThat(cluster.steps()).containsExactly(Step.STEP_CLAIM);
    clock = Clock.offset(clock, Duration.ofSeconds(3));
    restart();
    reports.send("vm");
    assertThat(cluster.vm.getPending(0).getLost()).isFalse();
    upload(save);
    reports.send("vm");
    assertThat(cluster.steps()).containsExactly(Step.STEP_CLAIM, Step.STEP_REPORT);
  }

  @Test
  void nothingIsSentWhileACallWorksOnTheVm() throws Exception {
    ownership.prepare(
        "vm",
        "/a",
        grant -> {
          assertThat(CompletableFuture.supplyAsync(() -> reports.trySend("vm")).join())
              .isEqualTo(VmStateReporter.Result.BUSY);
          return directory("/a");
        });
    assertThat(cluster.steps()).containsExactly(Step.STEP_CLAIM);
    assertThat(reports.due()).containsExactly("vm");
  }

  @Test
  void awaitedReleaseIsSentAfterTheCallThatWorksOnTheVm() throws Exception {
    prepare("/a");
    upload(save("s1", true));
    FutureTask<List<Step>> awaited =
        new FutureTask<>(() -> {
          reports.sendWhenIdle("vm");
          return cluster.steps();
        });

    ownership.with(
        "vm",
        claim -> {
          new Thread(awaited).start();
          await("the first attempt").until(() -> reports.due().contains("vm"));
          return claim;
        });

    assertThat(awaited.get()).contains(Step.STEP_RELEASE);
  }

  @Test
  void releaseIsAnnouncedWhileTheBackgroundThreadsAndTheNodeAreBusy() throws Exception {
    JobThread background = new Scheduler().thread("busy");
    try {
      background.execute(() -> {
        var _ = Await.opens(new CountDownLatch(1), Await.FOREVER);
      });
      VmReportSchedule schedule =
          new VmReportSchedule(
              reports, () -> cluster.reachable, background, background, Runnable::run);
      prepare("/a");
      reports.claimed("vm");
      save("s1", true);
      cluster.reachable = false;
      assertThat(schedule.announceRelease("vm").orElseThrow().getMessage()).contains("vm wait vm");
      cluster.reachable = true;
      cluster.overloadedOnce = true;
      assertThat(schedule.announceRelease("vm")).isEmpty();
      assertThat(cluster.vm.getOwner().getReleasing()).isTrue();
    } finally {
      background.interrupt();
    }
  }

  @Test
  void onlyAReleaseMayUseTheReservedSpace() throws Exception {
    Claim claim = prepare("/a");
    assertThat(temp.resolve("reserve")).isNotEmptyFile();
    // The next write gets ENOSPC, and removes the link.
    Path temporary = temp.resolve("claims/vm.claim.tmp");
    Files.createSymbolicLink(temporary, Path.of("/dev/full"));
    assertThatThrownBy(() -> prepare("/b")).isInstanceOf(IOException.class);
    Files.createSymbolicLink(temporary, Path.of("/dev/full"));
    ownership.release(claim);
    restart();
    assertThat(claim().getState()).isEqualTo(State.STATE_RELEASING);
    assertThat(temp.resolve("reserve")).isNotEmptyFile();
  }

  @Test
  void saveOfADeletedVmDoesNotBelongToTheNextOfItsName() throws Exception {
    prepare("/a");
    SaveEntry save = save("s1", false);
    cluster.history.setFirstRevision(5);
    assertThat(ownership.isOfEarlierVm(save)).isFalse();
    cluster.history.setFirstRevision(6);
    assertThat(ownership.isOfEarlierVm(save)).isTrue();

    // The entries of older agents have no revision.
    save = save.toBuilder().setSet(save.getSet().toBuilder().clearSeenRevision()).build();
    cluster.vm.setCreatedAt(save.getAcceptedAt());
    assertThat(ownership.isOfEarlierVm(save)).isFalse();
    cluster.vm.setCreatedAt(save.getAcceptedAt() + 1);
    assertThat(ownership.isOfEarlierVm(save)).isTrue();
  }
}
