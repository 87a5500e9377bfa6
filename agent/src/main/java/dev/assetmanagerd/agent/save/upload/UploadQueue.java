package dev.assetmanagerd.agent.save.upload;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.assetmanagerd.agent.catalog.ClusterAssetResolver;
import dev.assetmanagerd.agent.cluster.ClusterClient;
import dev.assetmanagerd.agent.lease.OfflineLeaseQueue;
import dev.assetmanagerd.agent.save.journal.SaveAncestry;
import dev.assetmanagerd.agent.save.journal.SaveJournal;
import dev.assetmanagerd.agent.save.upload.UploadJob.Obstacle;
import dev.assetmanagerd.agent.save.upload.UploadJob.State;
import dev.assetmanagerd.agent.v1.KnownSet;
import dev.assetmanagerd.agent.v1.SaveEntry;
import dev.assetmanagerd.agent.v1.SaveEntryOrBuilder;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.base.Await;
import dev.assetmanagerd.base.Backoff;
import dev.assetmanagerd.base.Threads;
import dev.assetmanagerd.base.VitalLoop;
import dev.assetmanagerd.call.Deadlines;
import dev.assetmanagerd.call.errors.ApiErrors;
import dev.assetmanagerd.client.ErrorReason;
import dev.assetmanagerd.packing.PackThreads;
import dev.assetmanagerd.process.FailPoint;
import dev.assetmanagerd.process.FailPoints;
import dev.assetmanagerd.set.v1.PendingSnapshot;
import dev.assetmanagerd.set.v1.Variant;
import dev.assetmanagerd.telemetry.Meters;
import io.grpc.Context;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.micrometer.core.instrument.Counter;
import java.io.IOException;
import java.time.Clock;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Uploads the pending saves of the journal, and never gives one up. Thread-safe. */
public final class UploadQueue implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(UploadQueue.class);

  private static final long POLL_MILLIS = 100;
  private static final Duration STOP_TIMEOUT = Duration.ofSeconds(5);
  private static final Backoff RETRIES = Backoff.ofMillis(200, 10_000);

  /** About half a minute of retries. With collection turned off, the wait would never end. */
  private static final int MAX_QUOTA_WAITS = 9;

  /**
   * Retries are rare, because a node may refuse a save only after all its bytes were sent. AwaitVm
   * causes a retry at once.
   */
  private static final Backoff AFTER_REFUSALS =
      new Backoff(Duration.ofSeconds(2), Duration.ofMinutes(5));

  private final VitalLoop loop = new VitalLoop();
  private final ClusterClient cluster;
  private final ClusterAssetResolver assets;
  private final SaveJournal journal;
  private final OfflineLeaseQueue leases;
  private final FailPoints failPoints;
  private final Counter refusals;
  private final ThreadPoolExecutor threads;

  /** By the numbers of their entries. */
  @GuardedBy("this")
  private final Map<Long, UploadJob> jobs = new TreeMap<>();

  /**
   * @param threads each uploads one save at a time; the queue shuts them down
   */
  public UploadQueue(
      ClusterClient cluster,
      ClusterAssetResolver assets,
      SaveJournal journal,
      OfflineLeaseQueue leases,
      ThreadPoolExecutor threads,
      Clock clock,
      FailPoints failPoints,
      Meters meters) {
    this.threads = threads;
    this.cluster = cluster;
    this.assets = assets;
    this.journal = journal;
    this.leases = leases;
    this.failPoints = failPoints;
    this.refusals =
        meters.counter(
            "assetmanager_agent_snapshots_failed",
            "Snapshots that the cluster has refused after the agent had accepted them");
    meters.gauge(
        "assetmanager_agent_snapshots_pending",
        "Snapshots that are not durable yet",
        () -> journal.pending().size() + journal.unknown().list().size());
    meters.gauge(
        "assetmanager_agent_snapshots_pending_age_seconds",
        "Age of the oldest snapshot that is not durable yet",
        () ->
            Stream.concat(
                    journal.pending().stream().map(SaveEntry::getAcceptedAt),
                    journal.unknown().list().stream().map(PendingSnapshot::getAcceptedAt))
                .mapToLong(accepted -> clock.instant().getEpochSecond() - accepted)
                .max()
                .orElse(0));
  }

  /** Why this has stopped for good; empty while it works. */
  public Optional<String> failure() {
    return loop.failure();
  }

  public void start(UploadClaimCheck claims) {
    wake();
    for (int i = 0; i < threads.getMaximumPoolSize(); i++) {
      threads.execute(() -> loop.run(() -> work(claims)));
    }
  }

  /** Queues the saves that the journal has accepted. */
  public synchronized void wake() {
    for (SaveEntry entry : journal.pending()) {
      if (!jobs.containsKey(entry.getNumber())) {
        jobs.put(entry.getNumber(), new UploadJob(entry, jobs.values()));
      }
    }
    notifyAll();
  }

  private void work(UploadClaimCheck claims) {
    try {
      while (!threads.isShutdown()) {
        try (Context.CancellableContext context = Context.ROOT.withCancellation()) {
          UploadJob job = take(context);
          context.run(() -> {
            try {
              Asset set = upload(job, claims);
              ended(job).complete(set);

            } catch (IOException | RuntimeException e) {
              failed(job, e);
            }
          });
        }
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private synchronized UploadJob take(Context.CancellableContext context)
      throws InterruptedException {
    while (true) {
      boolean offline = !cluster.isConnected();
      for (UploadJob job : jobs.values()) {
        if (job.isReady(offline)) {
          job.state = State.RUNNING;
          job.cancelAttempt = context::close;
          return job;
        }
      }
      wait(jobs.isEmpty() ? 0 : POLL_MILLIS);
    }
  }

  private Asset upload(UploadJob job, UploadClaimCheck claims) throws IOException {
    SaveEntry entry = journal.find(job.accepted.getToken()).orElseThrow();
    UploadAttempt upload =
        new UploadAttempt(cluster, assets, journal, entry, journal.files(entry).orElseThrow());
    try {

      Optional<String> lost = new SaveAncestry(journal).lost(entry);
      if (lost.isPresent()) {
        throw Status.ABORTED.withDescription(lost.get()).asRuntimeException();
      }
      Optional<String> outage = cluster.nodes().outage();
      if (outage.isPresent()) {
        throw ApiErrors.unavailable(outage.get());
      }
      upload.askCluster(claims);
      Asset set = send(job, upload, entry, claims);
      failPoints.hit(FailPoint.PUBLISH_AFTER_UPLOAD);
      KnownSet stored = upload.keep(set, claims);
      journal.markDurable(entry, set, stored, this::releaseLease);
      return set;
    } catch (StatusRuntimeException e) {
      if (e.getStatus().getCode() == Status.Code.DATA_LOSS && !entry.getDamaged()) {
        journal.markDamaged(entry);
      }
      throw e;
    }
  }

  private Asset send(UploadJob job, UploadAttempt upload, SaveEntry entry, UploadClaimCheck claims)
      throws IOException {
    Optional<Variant> earlier = upload.validPlan();
    Variant plan = earlier.isPresent() ? earlier.get() : pack(upload, entry);
    failPoints.hit(FailPoint.PUBLISH_AFTER_PLAN);
    try {
      return upload.send(plan, claims);
    } catch (StatusRuntimeException e) {
      if (ErrorReason.of(e) != ErrorReason.QUOTA_EXCEEDED) {
        throw e;
      }
      if (upload.checkQuotas(plan).isPresent() && mayWaitForQuota(job)) {
        throw ApiErrors.unavailable("its quota is full until the leader deletes replaced saves");
      }
      if (!upload.merges(plan)) {
        throw e;
      }
      return upload.send(
          pack(upload, entry), claims); // the quota has filled since the merge was chosen
    }
  }

  private synchronized boolean mayWaitForQuota(UploadJob job) {
    return job.quotaWaits++ < MAX_QUOTA_WAITS;
  }

  private Variant pack(UploadAttempt upload, SaveEntry entry) throws IOException {
    journal.clearPlan(entry);
    Variant plan = PackThreads.inBackground(upload::newPlan);
    journal.setPlan(entry, plan);
    return plan;
  }

  /** An attempt that began before the release may have taken the lease. */
  private void releaseLease(SaveEntryOrBuilder ended) {
    if (ended.getSet().hasLease() && (ended.getLeaseReleased() || ended.getDiscarded())) {
      leases.release(ended.getSet().getLease().getLeaseId(), Map.of());
    }
  }

  private synchronized CompletableFuture<Asset> ended(UploadJob job) {
    jobs.remove(job.accepted.getNumber());
    job.end();
    notifyAll();
    return job.outcome;
  }

  private void failed(UploadJob job, Exception failure) {
    // Outside the lock, because the callers' code runs with the completion.
    for (CompletableFuture<Asset> outcome : recordFailure(job, failure)) {
      outcome.completeExceptionally(staysPending(job.id(), ApiErrors.of(failure)));
    }
  }

  /** Returns the outcomes of the saves that a refusal holds up. */
  private synchronized List<CompletableFuture<Asset>> recordFailure(
      UploadJob job, Exception failure) {
    Status status =
        failure instanceof StatusRuntimeException error
            ? error.getStatus()
            : Status.UNAVAILABLE.withDescription(failure.toString());
    String problem = String.valueOf(status.getDescription());
    String id = job.id();
    boolean refused = failure instanceof StatusRuntimeException refusal && isRefusal(refusal);
    boolean offline = !cluster.isConnected();
    if (!offline
        && !problem.equals(job.problem)
        && job.state == State.RUNNING
        && !threads.isShutdown()) {
      log.warn("save {} stays pending: {}", id, problem);
    }
    if (refused && job.obstacle == Obstacle.NONE) {
      refusals.increment();
    }
    job.problem = problem;
    if (status.getCode() == Status.Code.DATA_LOSS) {
      job.obstacle = Obstacle.DAMAGED;
    } else if (job.obstacle != Obstacle.DAMAGED) {
      job.obstacle = refused ? Obstacle.REFUSED : Obstacle.NONE;
    }
    if (job.state == State.CANCELLING) {
      job.state = State.DISCARDING;
    } else {
      job.state = offline && !refused ? State.OFFLINE : State.QUEUED;
    }
    // Asking about a claim is cheap, and its saves should become durable soon after a recovery.
    boolean costly = refused && ErrorReason.of(ApiErrors.of(failure)) != ErrorReason.CLAIM_REJECTED;
    job.due =
        Deadlines.after((costly ? AFTER_REFUSALS : RETRIES).pause(offline ? 1 : job.failures++));
    List<CompletableFuture<Asset>> heldUp = new ArrayList<>();
    for (UploadJob waiting : jobs.values()) {
      if (refused && (waiting == job || waiting.waitsFor(job))) {
        heldUp.add(waiting.outcome);
        waiting.outcome = new CompletableFuture<>();
      }
    }
    notifyAll();
    return heldUp;
  }

  private static StatusRuntimeException staysPending(String id, StatusRuntimeException refusal) {
    Status status = refusal.getStatus();
    ErrorReason given = ErrorReason.of(refusal);
    ErrorReason reason =
        switch (status.getCode()) {
          case ABORTED -> ErrorReason.SAVE_LOST;
          case DATA_LOSS -> ErrorReason.SAVE_DAMAGED;
          // Here CLAIM_REJECTED may only mean that the cluster is outdated, so the guest may go on.
          default ->
              given == ErrorReason.OTHER || given == ErrorReason.CLAIM_REJECTED
                  ? ErrorReason.SAVE_BLOCKED
                  : given;
        };
    return reason.addTo(
        status
            .withDescription(
                "snapshot "
                    + ApiErrors.quoted(id)
                    + " stays pending on this host: "
                    + status.getDescription())
            .asRuntimeException(),
        Map.of("save_id", id));
  }

  /** Whether an operator must fix the cause. A busy node or a full store may recover by itself. */
  public static boolean isRefusal(StatusRuntimeException error) {
    return switch (error.getStatus().getCode()) {
      case RESOURCE_EXHAUSTED -> ErrorReason.of(error) == ErrorReason.QUOTA_EXCEEDED;
      case INVALID_ARGUMENT,
          ALREADY_EXISTS,
          PERMISSION_DENIED,
          FAILED_PRECONDITION,
          ABORTED,
          DATA_LOSS,
          OUT_OF_RANGE ->
          true;
      default -> false;
    };
  }

  /** Ends when the save is durable, discarded, or refused once more. */
  public synchronized CompletableFuture<Asset> outcome(SaveEntry entry) {
    wake();
    UploadJob job = jobs.get(entry.getNumber());
    if (job == null) {
      SaveEntry ended = journal.find(entry.getToken()).orElse(entry);
      return ended.hasDurable()
          ? CompletableFuture.completedFuture(ended.getDurable())
          : CompletableFuture.failedFuture(discarded(entry));
    }
    Stream.concat(job.blockers(), Stream.of(job))
        .filter(other -> other.obstacle != Obstacle.NONE)
        .forEach(other -> other.due = Deadlines.after(Duration.ZERO));
    return job.outcome.copy();
  }

  public static StatusRuntimeException discarded(SaveEntry entry) {
    return ErrorReason.SAVE_DISCARDED.error(
        "id: snapshot " + ApiErrors.quoted(entry.getSet().getId()) + " was discarded",
        Map.of("save_id", entry.getSet().getId()));
  }

  /** Whether an upload is running or about to, so that it will soon free space. */
  public synchronized boolean isUploading() {
    wake();
    return cluster.isConnected()
        && jobs.values().stream()
            .anyMatch(job -> job.problem.isEmpty() && job.blockers().findAny().isEmpty());
  }

  /** Why a save is not durable yet; empty if nothing has failed. */
  public synchronized String problem(SaveEntry entry) {
    UploadJob job = jobs.get(entry.getNumber());
    return job == null
        ? ""
        : job.blockers()
            .findFirst()
            .map(earlier -> "it waits for " + earlier.id())
            .orElse(job.problem);
  }

  /** Why the upload of a save needs an operator; empty if it does not. */
  public synchronized String refusal(SaveEntry entry) {
    UploadJob job = jobs.get(entry.getNumber());
    return job != null && job.obstacle != Obstacle.NONE ? job.problem : "";
  }

  /** The ids of the saves that the cluster refuses. */
  public synchronized List<String> refused() {
    return jobs.values().stream()
        .filter(job -> job.obstacle == Obstacle.REFUSED)
        .map(UploadJob::id)
        .toList();
  }

  /** Stops the upload, and deletes the save. Returns false if it has become durable. */
  public boolean discard(SaveEntry entry) throws IOException {
    UploadJob job = stopForDiscard(entry);
    if (job != null) {
      try {
        journal.discard(entry, this::releaseLease);
        ended(job).completeExceptionally(discarded(entry));
      } finally {
        synchronized (this) {
          if (job.state == State.DISCARDING) {
            job.state = State.QUEUED; // the journal could not be written
          }
        }
      }
    }
    return journal.find(entry.getToken()).filter(SaveEntry::getDiscarded).isPresent();
  }

  private synchronized @Nullable UploadJob stopForDiscard(SaveEntry entry) throws IOException {
    wake();
    UploadJob job = jobs.get(entry.getNumber());
    try {
      while (job != null && (job.state == State.RUNNING || job.state == State.CANCELLING)) {
        job.state = State.CANCELLING;
        job.cancelAttempt.run();
        wait();
      }
    } catch (InterruptedException e) {
      throw Await.interrupted("for an upload", e);
    }
    if (job == null || job.state == State.ENDED) {
      return null;
    }
    job.state = State.DISCARDING;
    return job;
  }

  /** Whether waiting may make a save durable. */
  public synchronized boolean isBusy() {
    wake();
    return cluster.isConnected()
        && jobs.values().stream()
            .anyMatch(job -> job.obstacle == Obstacle.NONE && job.blockers().findAny().isEmpty());
  }

  @Override
  public void close() {
    threads.shutdownNow();
    var _ = Threads.awaitEnd(threads, STOP_TIMEOUT);
    List<String> ids = journal.pending().stream().map(entry -> entry.getSet().getId()).toList();
    if (!ids.isEmpty()) {
      log.warn("only this host has these saves; the next start uploads them: {}", ids);
    }
  }
}
