package dev.assetmanagerd.audit;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.assetmanagerd.cluster.peer.NodeErrors;
import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.log.v1.KeepAudit;
import dev.assetmanagerd.raft.Committed;
import dev.assetmanagerd.raft.LeadershipListener;
import dev.assetmanagerd.raft.ReplicatedRegistry;
import dev.assetmanagerd.registry.AuditPolicy;
import io.grpc.Deadline;
import java.time.Duration;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Sets how much of the audit trail the registry keeps to this node's configuration, while this node
 * leads. All replicas then delete the same events at the same position of the log. Thread-safe.
 *
 * <p>Checks this repeatedly, because the registry has no audit trail until its format level is
 * raised.
 */
public final class AuditRetention implements LeadershipListener {
  private static final Logger log = LoggerFactory.getLogger(AuditRetention.class);
  private static final int FORMAT_LEVEL = 3;
  private static final Duration PAUSE = Duration.ofSeconds(5);
  private static final Duration STEP_MAX = Duration.ofSeconds(10);

  private final ReplicatedRegistry registry;
  private final AuditPolicy wanted;
  private final Executor executor;

  @GuardedBy("this")
  private long leadingTerm = -1;

  /**
   * @param wanted the configured retention
   * @param executor runs the checks; blocked for one query at most
   */
  public AuditRetention(ReplicatedRegistry registry, AuditPolicy wanted, Executor executor) {
    this.registry = registry;
    this.wanted = wanted;
    this.executor = executor;
  }

  @Override
  public void onLeaderReady(long term) {
    synchronized (this) {
      leadingTerm = term;
    }
    executor.execute(() -> run(term));
  }

  @Override
  public synchronized void onLeadershipLost() {
    leadingTerm = -1;
  }

  private synchronized boolean leads(long term) {
    return leadingTerm == term;
  }

  private void run(long term) {
    if (!leads(term)) {
      return;
    }
    var unused =
        CompletableFuture.completedFuture(term)
            .thenCompose(this::look)
            .whenComplete(
                (done, failure) -> {
                  if (failure != null) {
                    log.info(
                        "cannot change the retention of the audit trail; will try again: {}",
                        NodeErrors.unwrap(failure).toString());
                  }
                  CompletableFuture.delayedExecutor(
                          PAUSE.toMillis(), TimeUnit.MILLISECONDS, executor)
                      .execute(() -> run(term));
                });
  }

  /**
   * Checks the retention once. Completes when the registry has the wanted one, or does not support
   * it yet.
   */
  CompletableFuture<Void> look(long term) {
    boolean asWanted =
        registry.query(
            view -> view.formatLevel() < FORMAT_LEVEL || view.auditPolicy().equals(wanted));
    if (asWanted) {
      return CompletableFuture.completedFuture(null);
    }
    Command command =
        Command.newBuilder()
            .setRequestId(UUID.randomUUID().toString())
            .setOnlyInTerm(term)
            .setKeepAudit(
                KeepAudit.newBuilder()
                    .setRetentionMillis(wanted.retentionMillis())
                    .setMaxEvents(wanted.maxEvents()))
            .build();
    return registry
        .propose(command, Deadline.after(STEP_MAX.toMillis(), TimeUnit.MILLISECONDS))
        .thenAccept(AuditRetention::check);
  }

  private static void check(Committed committed) {
    if (committed.outcome().hasRejection()) {
      throw new IllegalStateException(committed.outcome().getRejection().getMessage());
    }
  }
}
