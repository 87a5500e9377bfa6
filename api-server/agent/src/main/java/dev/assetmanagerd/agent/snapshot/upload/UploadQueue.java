package dev.assetmanagerd.agent.snapshot.upload;

import dev.assetmanagerd.agent.catalog.ClusterAssets;
import dev.assetmanagerd.agent.lease.LeaseQueue;
import dev.assetmanagerd.agent.snapshot.journal.Lineage;
import dev.assetmanagerd.agent.snapshot.journal.SnapshotJournal;
import dev.assetmanagerd.agent.v1.KnownSet;
import dev.assetmanagerd.agent.v1.Publication;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.base.Await;
import dev.assetmanagerd.base.Backoff;
import dev.assetmanagerd.base.Threads;
import dev.assetmanagerd.call.ApiErrors;
import dev.assetmanagerd.call.Deadlines;
import dev.assetmanagerd.client.ErrorReason;
import dev.assetmanagerd.process.FailPoint;
import dev.assetmanagerd.process.FailPoints;
import dev.assetmanagerd.set.v1.CreateSetRequest;
import dev.assetmanagerd.set.v1.PendingSnapshot;
import dev.assetmanagerd.set.v1.Variant;
import dev.assetmanagerd.telemetry.Meters;
import io.grpc.Context;
import io.grpc.Deadline;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.micrometer.core.instrument.Counter;
import java.io.IOException;
import java.time.Clock;
import java.time.Duration;
import java.util.Collection;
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

/** Uploads the pending snapshots of the journal, and never gives one up. Thread-safe. */
public final class UploadQueue implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(UploadQueue.class);

  private static final long POLL_MILLIS = 100;
  private static final Duration STOP_TIMEOUT = Duration.ofSeconds(5);
  private static final Backoff RETRIES = Backoff.ofMillis(200, 10_000);

  /** A refusal may come only when all bytes are sent. AwaitSnapshot retries at once. */
  private static final Backoff AFTER_REFUSALS =
      new Backoff(Duration.ofSeconds(2), Duration.ofMinutes(5));

  /** The attempts for one snapshot. This object's lock guards them. */
  private static final class Job {
    final Publication accepted;

    /** Ends with the snapshot, or with the next refusal. */
    CompletableFuture<Asset> outcome = new CompletableFuture<>();

    Context.@Nullable CancellableContext running;
    Deadline due = Deadlines.after(Duration.ZERO);
    int failures;
    String problem = "";
    boolean refused;
    boolean discarding;
    boolean damaged;
    boolean ended;

    /** Whether it has failed in an outage. It is not tried again while that lasts. */
    boolean away;

    /** The jobs that it may have to wait for. */
    List<Job> earlier;

    Job(Publication accepted, Collection<Job> others) {
      this.accepted = accepted;
      this.damaged = accepted.getDamaged();
      this.earlier =
          others.stream()
              .filter(
                  other ->
                      isParent(other)
                          || Lineage.isOfSameVm(accepted.getSet(), other.accepted.getSet()))
              .toList();
    }

    private boolean isParent(Job other) {
      return other.accepted.getToken().equals(accepted.getParent().getPublication());
    }

    /** A VM's snapshots become durable in their order. Others wait only to get a base. */
    boolean waitsFor(Job earlier) {
      CreateSetRequest own = accepted.getSet();
      CreateSetRequest other = earlier.accepted.getSet();
      boolean sameVm = Lineage.isOfSameVm(own, other);
      return earlier.accepted.getNumber() < accepted.getNumber()
          && !earlier.damaged
          && !earlier.ended
          && (sameVm
              ? !earlier.refused || SnapshotJournal.comesFrom(accepted, earlier.accepted)
              : !earlier.refused && isParent(earlier));
    }
  }

  private final ClusterAssets assets;
  private final SnapshotJournal journal;
  private final LeaseQueue leases;
  private final FailPoints failPoints;
  private final Counter refusals;
  private final ThreadPoolExecutor threads;

  /** By the numbers of their entries. */
  private final Map<Long, Job> jobs = new TreeMap<>();

  public UploadQueue(
      ClusterAssets assets,
      SnapshotJournal journal,
      LeaseQueue leases,
      int uploadsAtOnce,
      FailPoints failPoints,
      Meters meters) {
    this.threads = Threads.pool("agent-snapshot-%d", uploadsAtOnce);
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
                    journal.pending().stream().map(Publication::getAcceptedAt),
                    journal.unknown().list().stream().map(PendingSnapshot::getAcceptedAt))
                .mapToLong(accepted -> Clock.systemUTC().instant().getEpochSecond() - accepted)
                .max()
                .orElse(0));
  }

  public void start() {
    wake();
    for (int i = 0; i < threads.getMaximumPoolSize(); i++) {
      threads.execute(this::work);
    }
  }

  /** Takes up the entries that the journal has accepted. */
  public synchronized void wake() {
    journal
        .pending()
        .forEach(
            entry ->
                jobs.computeIfAbsent(
                    entry.getNumber(), number -> new Job(entry, List.copyOf(jobs.values()))));
    notifyAll();
  }

  private void work() {
    try {
      while (!threads.isShutdown()) {
        try (Context.CancellableContext context = Context.ROOT.withCancellation()) {
          Job job = take(context);
          context.run(
              () -> {
                try {
                  Asset set = upload(job);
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

  private synchronized Job take(Context.CancellableContext context) throws InterruptedException {
    while (true) {
      boolean away = assets.cluster().nodes().outage().isPresent();
      for (Job job : jobs.values()) {
        if (job.running == null
            && !job.discarding
            && job.due.isExpired()
            && !(away && job.away)
            && job.earlier.stream().noneMatch(job::waitsFor)) {
          job.running = context;
          return job;
        }
      }
      wait(jobs.isEmpty() ? 0 : POLL_MILLIS);
    }
  }

  private Asset upload(Job job) throws IOException {
    Publication entry = journal.find(job.accepted.getToken()).orElseThrow();
    try (UploadAttempt upload =
        new UploadAttempt(assets, journal, entry, journal.files(entry).orElseThrow())) {

      Optional<String> lost = new Lineage(journal).lost(entry);
      if (lost.isPresent()) {
        throw Status.ABORTED.withDescription(lost.get()).asRuntimeException();
      }
      Optional<String> outage = assets.cluster().nodes().outage();
      if (outage.isPresent()) {
        throw ApiErrors.unavailable(outage.get());
      }
      upload.askCluster();
      Variant plan = upload.validPlan().orElse(null);
      if (plan == null) {
        if (entry.hasPlan()) {
          journal.update(entry, Publication.Builder::clearPlan); // its packs are replaced now
        }
        Variant made = upload.newPlan();
        journal.update(entry, planned -> planned.setPlan(made));
        plan = made;
      }
      failPoints.hit(FailPoint.PUBLISH_AFTER_PLAN);
      Asset set = upload.send(plan);
      failPoints.hit(FailPoint.PUBLISH_AFTER_UPLOAD);
      KnownSet stored = upload.keep(set);
      journal.end(entry, ended -> releaseLease(ended.setDurable(set).setContent(stored)));
      return set;
    } catch (StatusRuntimeException e) {
      if (e.getStatus().getCode() == Status.Code.DATA_LOSS && !entry.getDamaged()) {
        journal.update(entry, next -> next.setDamaged(true));
      }
      throw e;
    }
  }

  /** An attempt that began before the release may have taken the lease. */
  private void releaseLease(Publication.Builder ended) {
    if (ended.getSet().hasLease() && (ended.getLeaseReleased() || ended.getDiscarded())) {
      leases.release(ended.getSet().getLease().getLeaseId(), Map.of());
    }
  }

  private synchronized CompletableFuture<Asset> ended(Job job) {
    jobs.remove(job.accepted.getNumber());
    job.ended = true;
    job.earlier = List.of();
    job.running = null;
    notifyAll();
    return job.outcome;
  }

  private synchronized void failed(Job job, Exception failure) {
    Status status =
        failure instanceof StatusRuntimeException error
            ? error.getStatus()
            : Status.UNAVAILABLE.withDescription(failure.toString());
    String problem = String.valueOf(status.getDescription());
    String id = job.accepted.getSet().getId();
    boolean refused = failure instanceof StatusRuntimeException refusal && isRefusal(refusal);
    boolean away = assets.cluster().nodes().outage().isPresent();
    if (!away && !problem.equals(job.problem) && !job.discarding && !threads.isShutdown()) {
      log.warn("snapshot {} stays pending: {}", id, problem);
    }
    if (refused && !job.refused) {
      refusals.increment();
    }
    job.problem = problem;
    job.refused = refused;
    job.away = away && !refused;
    job.damaged |= status.getCode() == Status.Code.DATA_LOSS;
    job.running = null;
    job.due =
        Deadlines.after((refused ? AFTER_REFUSALS : RETRIES).pause(away ? 1 : job.failures++));
    for (Job told : jobs.values()) {
      if (refused && (told == job || told.waitsFor(job))) {
        told.outcome.completeExceptionally(
            status
                .withDescription(
                    "snapshot " + ApiErrors.quoted(id) + " stays pending on this host: " + problem)
                .asRuntimeException());
        told.outcome = new CompletableFuture<>();
      }
    }
    notifyAll();
  }

  /** Whether somebody has to act. A busy node or a full store may be over in a moment. */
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

  /** Ends when the snapshot is durable, discarded, or refused once more. */
  public synchronized CompletableFuture<Asset> outcome(Publication entry) {
    wake();
    Job job = jobs.get(entry.getNumber());
    if (job == null) {
      Publication ended = journal.find(entry.getToken()).orElse(entry);
      return ended.hasDurable()
          ? CompletableFuture.completedFuture(ended.getDurable())
          : CompletableFuture.failedFuture(discarded(entry));
    }
    Stream.concat(job.earlier.stream(), Stream.of(job))
        .filter(other -> other.refused && (other == job || job.waitsFor(other)))
        .forEach(other -> other.due = Deadlines.after(Duration.ZERO));
    return job.outcome.copy();
  }

  public static StatusRuntimeException discarded(Publication entry) {
    return ApiErrors.notFound(
        "id: snapshot " + ApiErrors.quoted(entry.getSet().getId()) + " was discarded");
  }

  /** Why a snapshot is not durable yet; empty if nothing has failed. */
  public synchronized String problem(Publication entry) {
    Job job = jobs.get(entry.getNumber());
    return job == null
        ? ""
        : job.earlier.stream()
            .filter(job::waitsFor)
            .findFirst()
            .map(earlier -> "it waits for " + earlier.accepted.getSet().getId())
            .orElse(job.problem);
  }

  /** Why somebody has to act for a snapshot; empty if nobody has. */
  public synchronized String refusal(Publication entry) {
    Job job = jobs.get(entry.getNumber());
    return job != null && job.refused ? job.problem : "";
  }

  /** The ids of the snapshots that the cluster refuses. */
  public synchronized List<String> refused() {
    return jobs.values().stream()
        .filter(job -> job.refused && !job.damaged)
        .map(job -> job.accepted.getSet().getId())
        .toList();
  }

  /** Stops the upload, and deletes the snapshot. Returns false if it has become durable. */
  public boolean discard(Publication entry) throws IOException {
    Job job = halt(entry);
    if (job != null) {
      try {
        journal.end(entry, ended -> releaseLease(ended.setDiscarded(true)));
        ended(job).completeExceptionally(discarded(entry));
      } finally {
        synchronized (this) {
          job.discarding = false;
        }
      }
    }
    return journal.find(entry.getToken()).filter(Publication::getDiscarded).isPresent();
  }

  private synchronized @Nullable Job halt(Publication entry) throws IOException {
    wake();
    Job job = jobs.get(entry.getNumber());
    try {
      while (job != null) {
        job.discarding = true;
        if (job.running == null) {
          break;
        }
        job.running.cancel(null);
        wait();
      }
    } catch (InterruptedException e) {
      throw Await.interrupted("for an upload", e);
    }
    return jobs.get(entry.getNumber());
  }

  /** Whether waiting may make a snapshot durable. */
  public synchronized boolean isBusy() {
    wake();
    return assets.cluster().nodes().outage().isEmpty()
        && jobs.values().stream()
            .anyMatch(
                job ->
                    !job.refused && !job.damaged && job.earlier.stream().noneMatch(job::waitsFor));
  }

  @Override
  public void close() {
    threads.shutdownNow();
    var unused = Threads.awaitEnd(threads, STOP_TIMEOUT);
    List<String> ids = journal.pending().stream().map(entry -> entry.getSet().getId()).toList();
    if (!ids.isEmpty()) {
      log.warn("only this host has these snapshots; the next start uploads them: {}", ids);
    }
  }
}
