package dev.assetmanagerd.agent.save;

import com.google.common.collect.Iterables;
import dev.assetmanagerd.agent.save.inventory.SaveRequest;
import dev.assetmanagerd.manifest.Manifests;
import dev.assetmanagerd.set.v1.SnapshotFile;
import dev.assetmanagerd.storage.place.VmFile;
import dev.assetmanagerd.storage.place.VmFiles;
import java.io.IOException;
import java.util.List;
import java.util.concurrent.Semaphore;

/** Admits saves by the heap that the ranges of their diffs need. Thread-safe. */
final class SaveHeapLimiter {
  /** Several lists of a diff's ranges exist at a time, and the journal serialises them. */
  private static final int BYTES_PER_RANGE = 150;

  private static final int MAX_RANGES =
      (int) Math.min(Integer.MAX_VALUE, Runtime.getRuntime().maxMemory() / 4 / BYTES_PER_RANGE);

  private final Semaphore ranges = new Semaphore(MAX_RANGES, true);

  /**
   * Waits for the memory, and returns the step that gives it back. A save without diffs never
   * waits.
   */
  Runnable acquire(VmFiles directory, List<SnapshotFile> files) throws IOException {
    long extents = 0;
    for (SnapshotFile file : Iterables.limit(files, Manifests.MAX_FILES)) {
      if (file.getDiff()) {
        extents += directory.find(SaveRequest.sourceOf(file)).map(VmFile::extents).orElse(0L);
      }
    }
    int permits = (int) Math.min(MAX_RANGES, extents);
    if (permits > 0) {
      ranges.acquireUninterruptibly(permits);
    }
    return () -> ranges.release(permits);
  }
}
