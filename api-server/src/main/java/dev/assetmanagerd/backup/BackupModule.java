package dev.assetmanagerd.backup;

import com.google.common.util.concurrent.ThreadFactoryBuilder;
import dev.assetmanagerd.api.v1.StorageBackend;
import dev.assetmanagerd.backup.v1.BackupServiceGrpc;
import dev.assetmanagerd.raft.LeadershipListener;
import dev.assetmanagerd.raft.ReplicatedRegistry;
import dev.assetmanagerd.registry.LogPosition;
import dev.assetmanagerd.storage.blob.BlobReader;
import dev.assetmanagerd.telemetry.Meters;
import io.grpc.ServerServiceDefinition;
import java.io.IOException;
import java.nio.file.Path;
import java.time.Clock;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.SynchronousQueue;
import java.util.concurrent.ThreadPoolExecutor;
import java.util.concurrent.TimeUnit;
import java.util.function.Function;
import java.util.function.LongSupplier;

/**
 * Creates and closes everything that backups need on one node.
 *
 * <p>Register {@link #leadershipListener()} with the Raft node, and {@link #service()} with the
 * server. Close the module before the registry. Thread-safe.
 */
public final class BackupModule implements AutoCloseable {
  private static final int CALLS_MAX = 8;
  private static final int IDLE_THREAD_SECONDS = 30;
  private static final Duration STOP_TIMEOUT = Duration.ofSeconds(10);

  private final ScheduledExecutorService dutyThread =
      Executors.newSingleThreadScheduledExecutor(
          new ThreadFactoryBuilder().setNameFormat("backup-duty").setDaemon(true).build());
  private final ExecutorService makerThread =
      Executors.newSingleThreadExecutor(
          new ThreadFactoryBuilder().setNameFormat("backup-maker").setDaemon(true).build());
  private final ExecutorService callThreads =
      new ThreadPoolExecutor(
          0,
          CALLS_MAX,
          IDLE_THREAD_SECONDS,
          TimeUnit.SECONDS,
          new SynchronousQueue<>(),
          new ThreadFactoryBuilder().setNameFormat("backup-call-%d").setDaemon(true).build());
  private final BackupCounters counters = new BackupCounters();
  private final Optional<BackupPlace> place;
  private final BackupMaker maker;
  private final BackupDuty duty;
  private final ServerServiceDefinition service;

  /**
   * @param place where the cluster stores backups; empty if none is configured; the caller closes
   *     it
   * @param registry of this node; the caller closes it
   * @param copier writes a consistent copy of this node's registry
   * @param blobs the cluster's blob store
   * @param backend backend of that store in the registry
   * @param clock wall time
   * @param nanoClock monotonic clock
   * @throws IOException if files of an earlier process cannot be removed
   */
  public BackupModule(
      BackupOptions options,
      Optional<BackupPlace> place,
      ReplicatedRegistry registry,
      Function<Path, LogPosition> copier,
      BlobReader blobs,
      StorageBackend backend,
      Clock clock,
      LongSupplier nanoClock)
      throws IOException {
    BackupWork.clear(options.work());
    BackupRegistry catalogue = new BackupRegistry(registry, options.lineage());
    this.place = place;
    this.maker = new BackupMaker(options, catalogue, copier, counters, clock, nanoClock);
    BackupRetention retention =
        new BackupRetention(options.keep(), place, catalogue, maker, counters);
    this.duty =
        new BackupDuty(
            options, place, catalogue, maker, retention, dutyThread, makerThread, clock, nanoClock);
    this.service =
        BackupServiceGrpc.bindService(
            new BackupService(
                options, place, catalogue, maker, duty, retention, blobs, backend, callThreads));
  }

  /** The service for operators. */
  public ServerServiceDefinition service() {
    return service;
  }

  /** Must be told when this node starts and stops leading, because the leader makes the backups. */
  public LeadershipListener leadershipListener() {
    return duty;
  }

  /** Registers the metrics of this node's backups. */
  public void registerMetrics(Meters meters) {
    counters.registerMetrics(meters);
    meters.gauge(
        "assetmanager_backup_last_success_timestamp_seconds",
        "When the cluster's last verified backup was completed; 0 before the first",
        duty::lastSuccessSeconds);
    meters.gauge(
        "assetmanager_backup_running_seconds",
        "How long this node's backup in progress has taken; 0 without one",
        () -> maker.makingFor().toMillis() / 1000.0);
    meters.gauge(
        "assetmanager_backup_place_hanging",
        "Calls into the backup directory that exceed their time limit",
        () -> place.map(BackupPlace::hanging).orElse(0));
  }

  /** Stops the background work. The next leader drops an unfinished backup. */
  @Override
  public void close() {
    duty.close();
    stop(dutyThread);
    stop(makerThread);
    stop(callThreads);
  }

  private static void stop(ExecutorService executor) {
    executor.shutdownNow();
    try {
      var unused = executor.awaitTermination(STOP_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }
}
