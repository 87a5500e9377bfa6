package dev.assetmanagerd.raft.propose;

import static org.assertj.core.api.Assertions.assertThat;

import dev.assetmanagerd.log.v1.AcquireAsset;
import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.log.v1.ExpireLeases;
import dev.assetmanagerd.log.v1.KeepSession;
import dev.assetmanagerd.log.v1.Outcome;
import dev.assetmanagerd.log.v1.RegisterAsset;
import dev.assetmanagerd.log.v1.ReleaseAsset;
import dev.assetmanagerd.raft.base.ClusterUnavailableException;
import dev.assetmanagerd.raft.base.ClusterUnavailableException.Reason;
import io.grpc.Deadline;
import java.time.Duration;
import java.util.ArrayDeque;
import java.util.Objects;
import java.util.Queue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Test;

/** A log with a fixed rate of commands, and callers who send more. */
class LoadShedderTest {
  private static final Command ACQUIRE =
      Command.newBuilder().setAcquireAsset(AcquireAsset.getDefaultInstance()).build();
  private static final Deadline LATER = Deadline.after(1, TimeUnit.HOURS);
  private static final CommittedOutcome DONE =
      new CommittedOutcome(Outcome.getDefaultInstance(), 1);
  private static final int STEP_MILLIS = 10;

  private record Waiting(CompletableFuture<CommittedOutcome> outcome, long sinceNanos) {}

  private long nowNanos;
  private long longestNanos;
  private final LoadShedder shedding = new LoadShedder(Duration.ofMillis(500), () -> nowNanos);
  private final Queue<Waiting> log = new ArrayDeque<>();

  @Test
  void acceptedCommandsStayFastUnderTenfoldLoad() {
    run(10, 10, 100);
    longestNanos = 0;

    int served = run(5, 10, 100);

    assertThat(served).isEqualTo(5 * 100 * 10);
    assertThat(Duration.ofNanos(longestNanos)).isLessThan(Duration.ofMillis(1_500));
    assertThat(shedding.refused()).isPositive();
  }

  @Test
  void burstIsAcceptedSecondsAfterAnOverload() {
    run(10, 10, 100);
    run(5, 10, 5);
    long before = shedding.refused();

    arrive(1_000);

    assertThat(shedding.refused()).isEqualTo(before);
  }

  @Test
  void refusalHasAKnownOutcomeAndARetryDelay() {
    run(10, 10, 100);
    arrive(100);

    ClusterUnavailableException refusal = refusal(ACQUIRE);

    assertThat(refusal.reason()).isEqualTo(Reason.OVERLOADED);
    assertThat(refusal.outcomeUnknown()).isFalse();
    assertThat(refusal.retryAfter()).isBetween(Duration.ofSeconds(1), Duration.ofSeconds(8));
  }

  @Test
  void commandIsRefusedIfItsDeadlineCannotBeMet() {
    run(5, 1, 1);
    arrive(LoadShedder.BOUND_MIN);

    assertThat(shedding.refusal(ACQUIRE, LATER)).isNull();
    assertThat(shedding.refusal(ACQUIRE, Deadline.after(1, TimeUnit.NANOSECONDS))).isNotNull();
  }

  @Test
  void onlyNewWorkIsRefused() {
    run(10, 10, 100);
    arrive(100);
    Command.Builder command = Command.newBuilder();

    assertThat(refused(command.setReleaseAsset(ReleaseAsset.getDefaultInstance()))).isFalse();
    assertThat(refused(command.setKeepSession(KeepSession.getDefaultInstance()))).isFalse();
    assertThat(refused(command.setExpireLeases(ExpireLeases.getDefaultInstance()))).isFalse();
    assertThat(refused(command.setRegisterAsset(RegisterAsset.newBuilder().setUploadId("u"))))
        .as("the end of an upload")
        .isFalse();
    assertThat(refused(command.setRegisterAsset(RegisterAsset.getDefaultInstance()))).isTrue();
    assertThat(refused(ACQUIRE.toBuilder().setOnlyInTerm(3))).isFalse();
  }

  @Test
  void waitingForALeaderDoesNotCauseRefusals() {
    arrive(1_000);
    nowNanos += TimeUnit.SECONDS.toNanos(10);
    shedding.forget();

    run(1, 1_000, 1);

    assertThat(shedding.refusal(ACQUIRE, LATER)).isNull();
    arrive(2_000);
    assertThat(shedding.refused()).isZero();
  }

  /** Returns the number of finished commands. */
  private int run(int seconds, int servedPerStep, int arrivingPerStep) {
    int served = 0;
    for (int i = 0; i < seconds * 1_000 / STEP_MILLIS; i++) {
      arrive(arrivingPerStep);
      nowNanos += TimeUnit.MILLISECONDS.toNanos(STEP_MILLIS);
      for (int n = 0; n < servedPerStep && !log.isEmpty(); n++) {
        Waiting next = log.remove();
        longestNanos = Math.max(longestNanos, nowNanos - next.sinceNanos());
        next.outcome().complete(DONE);
        served++;
      }
    }
    return served;
  }

  private void arrive(int commands) {
    for (int i = 0; i < commands; i++) {
      if (shedding.refusal(ACQUIRE, LATER) == null) {
        CompletableFuture<CommittedOutcome> outcome = new CompletableFuture<>();
        shedding.watch(outcome);
        log.add(new Waiting(outcome, nowNanos));
      }
    }
  }

  private boolean refused(Command.Builder command) {
    return shedding.refusal(command.build(), LATER) != null;
  }

  private ClusterUnavailableException refusal(Command command) {
    return Objects.requireNonNull(shedding.refusal(command, LATER));
  }
}
