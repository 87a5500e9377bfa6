package dev.assetmanagerd.garbage;

import com.google.common.util.concurrent.RateLimiter;
import dev.assetmanagerd.api.v1.GarbageCollectRequest;
import dev.assetmanagerd.api.v1.GarbageCollectResponse;
import dev.assetmanagerd.api.v1.StorageBackend;
import dev.assetmanagerd.asset.StoredContent;
import dev.assetmanagerd.base.Threads;
import dev.assetmanagerd.call.CallScope;
import dev.assetmanagerd.call.RegistryAccess;
import dev.assetmanagerd.garbage.v1.GarbageServiceGrpc;
import dev.assetmanagerd.leader.LeaderSchedule;
import dev.assetmanagerd.leader.LeaderTerm;
import dev.assetmanagerd.process.FailPoints;
import dev.assetmanagerd.raft.LeadershipListener;
import dev.assetmanagerd.raft.ReplicatedRegistry;
import dev.assetmanagerd.storage.blob.BlobParts;
import dev.assetmanagerd.storage.blob.BlobStore;
import dev.assetmanagerd.telemetry.Meters;
import io.grpc.ServerServiceDefinition;
import java.time.Clock;
import java.time.Duration;
import java.util.List;
import java.util.Random;
import java.util.concurrent.ScheduledExecutorService;
import java.util.function.LongSupplier;

/**
 * The leader's work on garbage: the {@link Reaper}, the {@link GarbageCollection} and the {@link
 * OrphanSweep}. Each has a thread, and the latter two have schedules.
 */
public final class GarbageDuties implements LeadershipListener, AutoCloseable {
  private static final Duration REAPER_INTERVAL = Duration.ofSeconds(1);
  private static final Duration PART_SWEEP_INTERVAL = Duration.ofHours(1);
  private static final LongSupplier NANO_CLOCK = System::nanoTime;
  private static final long NOT_LEADING = -1;

  private final ScheduledExecutorService reaperThread = Threads.timer("asset-reaper");
  private final ScheduledExecutorService collectorThread = Threads.timer("asset-collector");
  private final ScheduledExecutorService sweeperThread = Threads.timer("asset-sweeper");
  private final LeaderTerm leader = new LeaderTerm();
  private final GarbageCounters counters = new GarbageCounters();
  private final Reaper reaper;
  private final GarbageCollection collection;
  private final OrphanSweep sweep;
  private final ServerServiceDefinition service;
  private final List<LeaderSchedule> schedules;
  private final GarbageOptions options;
  private final Clock clock;
  private volatile long leadingSinceSeconds = NOT_LEADING;

  public GarbageDuties(
      GarbageOptions options,
      StorageBackend backend,
      ReplicatedRegistry registry,
      RegistryAccess calls,
      BlobStore blobs,
      BlobParts parts,
      StoredContent content,
      Clock clock,
      FailPoints failPoints) {
    this.options = options;
    this.clock = clock;
    LeaderRegistry leaderRegistry = new LeaderRegistry(registry);
    this.reaper =
        new Reaper(
            leaderRegistry,
            leader,
            backend,
            blobs,
            RateLimiter.create(options.rateLimit()),
            counters,
            failPoints,
            reaperThread,
            REAPER_INTERVAL,
            NANO_CLOCK);
    this.collection =
        new GarbageCollection(
            calls,
            leaderRegistry,
            leader,
            options,
            RateLimiter.create(options.rateLimit()),
            reaper,
            counters,
            failPoints,
            clock,
            NANO_CLOCK);
    PartSweep partSweep = new PartSweep(leaderRegistry, leader, parts, blobs, counters);
    this.sweep =
        new OrphanSweep(
            calls,
            leaderRegistry,
            leader,
            options,
            new OrphanBlobs(leaderRegistry, backend, blobs, reaper, failPoints),
            new MissingBlobs(leaderRegistry, backend, blobs, blobs),
            blobs,
            partSweep,
            counters);
    this.service =
        GarbageServiceGrpc.bindService(
            new GarbageService(
                new Explanation(calls, backend, options, clock),
                sweep,
                new DeletedAssets(calls, backend, blobs, content)));
    Random chance = new Random();
    this.schedules =
        options.enabled()
            ? List.of(
                new LeaderSchedule(
                    "garbage collection",
                    collection::runOnSchedule,
                    collectorThread,
                    options.interval(),
                    chance::nextDouble),
                new LeaderSchedule(
                    "the sweep of the store",
                    sweep::runOnSchedule,
                    sweeperThread,
                    options.sweepInterval(),
                    chance::nextDouble),
                new LeaderSchedule(
                    "the sweep of uploads",
                    partSweep::runOnSchedule,
                    sweeperThread,
                    PART_SWEEP_INTERVAL,
                    chance::nextDouble))
            : List.of();
  }

  /** The service with all calls except {@link #collect}. */
  public ServerServiceDefinition service() {
    return service;
  }

  /** Collects on request. Blocks until it is done or the deadline has passed. */
  public GarbageCollectResponse collect(GarbageCollectRequest request) {
    return collection.run(CallScope.current(), request);
  }

  /** Starts the reaper, because there is something to delete. */
  public void reap() {
    reaper.kick();
  }

  /** Returns the counters of this node. */
  public GarbageCounters counters() {
    return counters;
  }

  /** Registers the metrics, including one that shows whether collections are overdue. */
  public void registerMetrics(Meters meters) {
    counters.registerMetrics(meters);
    double intervalSeconds = options.enabled() ? options.interval().toMillis() / 1000.0 : 0;
    meters.gauge(
        "assetmanager_gc_interval_seconds",
        "Configured pause between two garbage collections; 0 where there are none by themselves",
        () -> intervalSeconds);
    meters.gauge(
        "assetmanager_gc_last_run_timestamp_seconds",
        "On the leader: when the last garbage collection ended here, or when this node began to"
            + " lead, where that was later",
        this::lastCollection);
  }

  /**
   * Counts from the start of leadership: a new leader first collects within a tenth of the
   * interval.
   */
  private double lastCollection() {
    long since = leadingSinceSeconds;
    return since == NOT_LEADING ? Double.NaN : Math.max(since, counters.lastSeconds);
  }

  @Override
  public void onLeaderReady(long term) {
    leadingSinceSeconds = clock.instant().getEpochSecond();
    leader.onLeaderReady(term);
    reaper.kick();
    schedules.forEach(schedule -> schedule.onLeaderReady(term));
  }

  @Override
  public void onLeadershipLost() {
    leadingSinceSeconds = NOT_LEADING;
    leader.onLeadershipLost();
    schedules.forEach(LeaderSchedule::onLeadershipLost);
  }

  /** Stops all work, and waits briefly for that. */
  @Override
  public void close() {
    onLeadershipLost();
    schedules.forEach(LeaderSchedule::close);
    reaper.close();
    Threads.stop(reaperThread);
    Threads.stop(collectorThread);
    Threads.stop(sweeperThread);
  }
}
