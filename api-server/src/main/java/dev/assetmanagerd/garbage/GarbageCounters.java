package dev.assetmanagerd.garbage;

import dev.assetmanagerd.telemetry.Meters;
import java.util.concurrent.atomic.LongAdder;

/** Counts the garbage collection on this node since it started. Thread-safe. */
public final class GarbageCounters {
  final LongAdder assetsMarked = new LongAdder();
  final LongAdder bytesFreed = new LongAdder();
  final LongAdder blobsDeleted = new LongAdder();
  final LongAdder deletionsFailed = new LongAdder();
  final LongAdder orphansCondemned = new LongAdder();
  final LongAdder uploadsSwept = new LongAdder();

  /** Completed sweeps, without dry runs. */
  final LongAdder sweeps = new LongAdder();

  /** Sweeps that changed nothing because store and registry do not seem to match. */
  final LongAdder sweepsRefused = new LongAdder();

  final LongAdder collections = new LongAdder();
  private final LongAdder collectionNanos = new LongAdder();

  /** When the last collection was completed, in Unix time; 0 if there was none. */
  volatile long lastSeconds;

  GarbageCounters() {}

  /**
   * Records a completed collection.
   *
   * @param nanos its duration
   * @param atSeconds Unix time now
   */
  void collected(long nanos, long atSeconds) {
    lastSeconds = atSeconds;
    collections.increment();
    collectionNanos.add(nanos);
  }

  void registerMetrics(Meters meters) {
    meters.timer(
        "assetmanager_gc_duration",
        "Garbage collections on this node and how long they took",
        collections::sum,
        collectionNanos::sum);
    meters.counter("assetmanager_gc_assets", "Assets collected", assetsMarked::sum);
    meters.counter("assetmanager_gc_bytes", "Bytes freed", bytesFreed::sum);
    meters.counter("assetmanager_blobs_deleted", "Blobs deleted", blobsDeleted::sum);
    meters.counter(
        "assetmanager_blob_deletions_failed",
        "Attempts to delete a blob that failed",
        deletionsFailed::sum);
    meters.counter(
        "assetmanager_orphan_blobs",
        "Blobs without a record that sweeps found and condemned",
        orphansCondemned::sum);
    meters.counter(
        "assetmanager_sweeps_refused",
        "Sweeps that left the store alone, as it or the registry looks like the wrong one",
        sweepsRefused::sum);
    meters.counter(
        "assetmanager_uploads_swept",
        "Uploads that had ended and whose parts sweeps deleted",
        uploadsSwept::sum);
  }
}
