package dev.assetmanagerd.raft.propose;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.google.common.reflect.Reflection;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.log.v1.AcquireAsset;
import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.node.v1.ProposeRequest;
import dev.assetmanagerd.node.v1.ProposeResponse;
import dev.assetmanagerd.raft.TestCommands;
import dev.assetmanagerd.raft.apply.ChangeHistory;
import dev.assetmanagerd.raft.base.ClusterUnavailableException;
import dev.assetmanagerd.raft.base.ClusterUnavailableException.Reason;
import dev.assetmanagerd.raft.base.PeerLink;
import dev.assetmanagerd.raft.base.RaftView;
import dev.assetmanagerd.raft.base.Timers;
import dev.assetmanagerd.watch.v1.Change;
import io.grpc.Deadline;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CopyOnWriteArrayList;
import java.util.concurrent.TimeUnit;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.server.DivisionInfo;
import org.apache.ratis.server.RaftServer;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;

/** The queue of a follower whose batches are never answered. */
class ProposalQueueTest {
  private static final int LARGE_BYTES = 290_000;

  private record Batch(String leader, int commands) {}

  private final List<Batch> batches = new CopyOnWriteArrayList<>();
  private final List<CompletableFuture<ProposeResponse>> answers = new CopyOnWriteArrayList<>();
  private final Timers timers = new Timers("test");
  private final ChangeHistory history = new ChangeHistory(System::nanoTime);
  private volatile OutcomeSizes.Scan scan = new OutcomeSizes.Scan(5, 100);
  private volatile String leader = "n1";
  private final ProposalQueue queue =
      new ProposalQueue(
          new RaftView(follower(), ""),
          null,
          silentLink(),
          timers,
          Runnable::run,
          new LoadShedder(Duration.ofSeconds(1), System::nanoTime),
          new OutcomeSizes(
              history,
              () -> scan,
              command -> command.getAcquireAsset().getAssetId().equals("large") ? LARGE_BYTES : 100,
              Runnable::run));

  @AfterEach
  void close() {
    timers.close();
  }

  @Test
  void lostBatchHoldsUpNoLaterCommand() {
    propose();
    propose();

    await().until(() -> batches.size() == 2);
  }

  @Test
  void batchesToAFormerLeaderHoldUpNothing() {
    for (int i = 1; i <= 4; i++) {
      int sent = i;
      propose();
      await().until(() -> batches.size() == sent);
    }
    propose();
    propose();
    assertThat(batches).hasSize(4);

    leader = "n2";
    queue.wake();

    await().until(() -> batches.contains(new Batch("n2", 2)));
  }

  @Test
  void batchesAreFullOnceTheLabelsAreKnownToBeSmall() {
    assertThat(largestBatchOfLeases()).isEqualTo(ProposalQueue.BATCH_COMMANDS_MAX);
  }

  @Test
  void outcomesOfABatchFitIfTheRegistryHasLargeLabels() {
    scan = new OutcomeSizes.Scan(5, LARGE_BYTES);

    assertOutcomesFit();
  }

  @Test
  void outcomesOfABatchFitIfLargeLabelsCameAfterTheScan() {
    Asset large = Asset.newBuilder().putLabels("k", "v".repeat(LARGE_BYTES)).build();
    history.add(6, List.of(Change.newBuilder().setAsset(large).build()));

    assertOutcomesFit();
  }

  @Test
  void outcomesOfABatchFitIfChangesAfterTheScanAreUnknown() {
    history.beginAfter(6);

    assertOutcomesFit();
  }

  @Test
  void smallCommandsOvertakeLargeOnesWhichGoAlone() {
    scan = new OutcomeSizes.Scan(5, LARGE_BYTES);
    Command.Builder manyAssets = Command.newBuilder();
    manyAssets.getAcquireLeasesBuilder().addAllAssetIds(Collections.nCopies(64, "a"));
    Command manyBytes = Command.newBuilder().setRequestId("x".repeat(LARGE_BYTES)).build();
    leader = null;
    for (int i = 0; i < 32; i++) {
      var _ = queue.propose(manyAssets.build(), Deadline.after(1, TimeUnit.HOURS));
      var _ = queue.propose(manyBytes, Deadline.after(1, TimeUnit.HOURS));
    }
    propose();
    propose();

    leader = "n1";
    queue.wake();

    await().until(() -> batches.size() == 3);
    assertThat(batches).extracting(Batch::commands).containsExactlyInAnyOrder(1, 1, 2);
  }

  @Test
  void leaseOnASmallAssetOvertakesThoseOnLargeAssets() {
    history.add(6, List.of(Change.newBuilder().setId("x".repeat(LARGE_BYTES)).build()));
    for (int i = 0; i < 200; i++) {
      var _ = queue.propose(lease("large"), Deadline.after(1, TimeUnit.HOURS));
    }
    await().until(() -> batches.size() == 2);

    var _ = queue.propose(lease("small"), Deadline.after(1, TimeUnit.HOURS));

    await().until(() -> batches.size() == 3);
    assertThat(batches).extracting(Batch::commands).containsOnly(1);
  }

  @Test
  void commandThatOtherBatchesHaveDelayedForHalfOfItsTimeIsNotSent() {
    for (int i = 1; i <= 4; i++) {
      int sent = i;
      propose();
      await().until(() -> batches.size() == sent);
    }
    Deadline deadline = Deadline.after(2, TimeUnit.SECONDS);
    var late = queue.propose(lease("a"), deadline);
    await()
        .pollInterval(Duration.ofMillis(10))
        .until(() -> deadline.timeRemaining(TimeUnit.MILLISECONDS) < 500);

    answers
        .getFirst()
        .completeExceptionally(new ClusterUnavailableException(Reason.DEADLINE, true, "lost"));

    await().until(late::isDone);
    assertThat(late.exceptionNow())
        .isInstanceOfSatisfying(
            ClusterUnavailableException.class, e -> assertThat(e.outcomeUnknown()).isFalse());
    assertThat(batches).hasSize(4);
  }

  private static Command lease(String assetId) {
    return Command.newBuilder()
        .setAcquireAsset(AcquireAsset.newBuilder().setAssetId(assetId))
        .build();
  }

  private void assertOutcomesFit() {
    assertThat(largestBatchOfLeases())
        .isBetween(10, ProposalQueue.BATCH_OUTCOME_BYTES_MAX / LARGE_BYTES);
  }

  private int largestBatchOfLeases() {
    Command lease = lease("a");
    leader = null;
    for (int i = 0; i < 3000; i++) {
      var _ = queue.propose(lease, Deadline.after(1, TimeUnit.HOURS));
    }
    leader = "n1";
    queue.wake();
    await().until(() -> batches.size() == 4);
    return batches.stream().mapToInt(Batch::commands).max().orElseThrow();
  }

  private void propose() {
    var _ = queue.propose(TestCommands.register("a"), Deadline.after(1, TimeUnit.HOURS));
  }

  private RaftServer.Division follower() {
    DivisionInfo info =
        Reflection.newProxy(
            DivisionInfo.class,
            (proxy, method, arguments) ->
                method.getName().equals("getLeaderId") ? RaftPeerId.getRaftPeerId(leader) : false);
    return Reflection.newProxy(
        RaftServer.Division.class,
        (proxy, method, arguments) ->
            method.getName().equals("getInfo") ? info : RaftPeerId.valueOf("n3"));
  }

  private PeerLink silentLink() {
    return Reflection.newProxy(
        PeerLink.class,
        (proxy, method, arguments) -> {
          int commands = ((ProposeRequest) arguments[1]).getCommandsCount();
          var answer = new CompletableFuture<ProposeResponse>();
          answers.add(answer);
          batches.add(new Batch((String) arguments[0], commands));
          return answer;
        });
  }
}
