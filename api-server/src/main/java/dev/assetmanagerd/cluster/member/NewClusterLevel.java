package dev.assetmanagerd.cluster.member;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.assetmanagerd.cluster.peer.NodeErrors;
import dev.assetmanagerd.raft.LeadershipListener;
import dev.assetmanagerd.raft.RaftNode;
import dev.assetmanagerd.registry.FormatLevels;
import io.grpc.Deadline;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Raises the format level of a new cluster to the highest one without an operator, because nobody
 * can want to return to an older program there. The leader does so as soon as all members have
 * reported that they support the level, and retries while it leads. Thread-safe.
 *
 * <p>An interrupted first start continues here; see {@link RaftNode#isFounding}. The level of any
 * other cluster is raised only by its operator.
 */
public final class NewClusterLevel implements LeadershipListener {
  private static final Logger log = LoggerFactory.getLogger(NewClusterLevel.class);

  /** Short, because the nodes of a new cluster start at about the same time. */
  private static final Duration FIRST_PAUSE = Duration.ofMillis(100);

  private static final Duration LAST_PAUSE = Duration.ofSeconds(2);
  private static final Duration ATTEMPT_MAX = Duration.ofSeconds(10);

  private final RaftNode raft;
  private final FormatUpgrade upgrade;
  private final Executor executor;

  @GuardedBy("this")
  private long leadingTerm = -1;

  /**
   * @param executor starts the next attempt; not blocked
   */
  public NewClusterLevel(RaftNode raft, FormatUpgrade upgrade, Executor executor) {
    this.raft = raft;
    this.upgrade = upgrade;
    this.executor = executor;
  }

  @Override
  public void onLeaderReady(long term) {
    synchronized (this) {
      leadingTerm = term;
    }
    if (raft.isFounding()) {
      attempt(term, FIRST_PAUSE);
    }
  }

  @Override
  public synchronized void onLeadershipLost() {
    leadingTerm = -1;
  }

  private synchronized boolean leads(long term) {
    return leadingTerm == term;
  }

  private void attempt(long term, Duration pause) {
    if (!leads(term) || raft.formatLevel() >= FormatLevels.HIGHEST) {
      return;
    }
    var unused =
        upgrade
            .upgrade(Deadline.after(ATTEMPT_MAX.toMillis(), TimeUnit.MILLISECONDS))
            .whenComplete((raised, failure) -> ended(term, pause, failure));
  }

  private void ended(long term, Duration pause, @Nullable Throwable failure) {
    if (failure == null || !leads(term)) {
      return;
    }
    Throwable cause = NodeErrors.unwrap(failure);
    if (pause.equals(LAST_PAUSE)) {
      log.debug("cannot raise the format level of the new cluster yet: {}", cause.toString());
    } else {
      log.info("cannot raise the format level of the new cluster yet: {}", cause.toString());
    }
    Duration next = pause.multipliedBy(2);
    CompletableFuture.delayedExecutor(pause.toMillis(), TimeUnit.MILLISECONDS, executor)
        .execute(() -> attempt(term, next.compareTo(LAST_PAUSE) < 0 ? next : LAST_PAUSE));
  }
}
