package dev.assetmanagerd.backup;

import dev.assetmanagerd.telemetry.Meters;
import java.util.concurrent.atomic.LongAdder;

/** Counts the backups of this node since it started. Thread-safe. */
final class BackupCounters {
  /** Backups that were made in the configured place and verified. */
  final LongAdder made = new LongAdder();

  /** Backups that could not be made or verified. */
  final LongAdder failed = new LongAdder();

  /** Complete backups whose file was missing at this node's last check. */
  volatile long filesMissing;

  /** Size of the last backup; 0 before the first. */
  volatile long lastSizeBytes;

  private final LongAdder nanos = new LongAdder();

  void made(long tookNanos, long sizeBytes) {
    made.increment();
    nanos.add(tookNanos);
    lastSizeBytes = sizeBytes;
  }

  void registerMetrics(Meters meters) {
    meters.timer(
        "assetmanager_backup_duration",
        "Backups made and verified by this node, and how long they took",
        made::sum,
        nanos::sum);
    meters.counter(
        "assetmanager_backup_failures",
        "Backups that this node could not make or verify",
        failed::sum);
    meters.gauge(
        "assetmanager_backup_last_size_bytes",
        "Size of the last backup that this node made",
        () -> lastSizeBytes);
    meters.gauge(
        "assetmanager_backup_files_missing",
        "Complete backups whose file this node did not find when it led",
        () -> filesMissing);
  }
}
