package dev.assetmanagerd.host.prepare;

import com.google.common.util.concurrent.AtomicLongMap;
import dev.assetmanagerd.storage.place.PlacedFile;
import dev.assetmanagerd.storage.place.PlacementItem;
import dev.assetmanagerd.storage.place.PlacementMethod;
import dev.assetmanagerd.storage.place.PlacementSource;
import dev.assetmanagerd.telemetry.Meters;
import java.util.List;
import java.util.Locale;
import java.util.concurrent.atomic.LongAdder;

/** Counts the preparations on this node since it started. Thread-safe. */
public final class PrepareCounters {
  /** Successful preparations. */
  final LongAdder preparations = new LongAdder();

  /** Their total time, including the wait for bytes. */
  final LongAdder nanos = new LongAdder();

  /** Failed preparations, including invalid requests. */
  final LongAdder failures = new LongAdder();

  final LongAdder bytesCopied = new LongAdder();
  final AtomicLongMap<PlacementMethod> files = AtomicLongMap.create();

  PrepareCounters() {}

  void prepared(long tookNanos) {
    preparations.increment();
    nanos.add(tookNanos);
  }

  /** Leaves out small generated files such as metadata.json, which would look like slow copies. */
  void placed(List<PlacementItem> items, List<PlacedFile> placed) {
    for (int i = 0; i < placed.size(); i++) {
      if (items.get(i).source() instanceof PlacementSource.OfBytes) {
        continue;
      }
      PlacedFile file = placed.get(i);
      files.incrementAndGet(file.method());
      if (file.method() == PlacementMethod.COPIED) {
        bytesCopied.add(file.sizeBytes());
      }
    }
  }

  void registerMetrics(Meters meters) {
    meters.timer(
        "assetmanager_prepare_duration",
        "Preparations that succeeded and how long they took",
        preparations::sum,
        nanos::sum);
    meters.counter("assetmanager_prepare_failures", "Preparations that failed", failures::sum);
    meters.counter(
        "assetmanager_prepare_copied_bytes",
        "Bytes copied because they could be neither linked nor shared",
        bytesCopied::sum);
    for (PlacementMethod method : PlacementMethod.values()) {
      meters.counter(
          "assetmanager_prepare_files",
          "Files placed, by how",
          () -> files.get(method),
          "method",
          method.name().toLowerCase(Locale.ROOT));
    }
  }
}
