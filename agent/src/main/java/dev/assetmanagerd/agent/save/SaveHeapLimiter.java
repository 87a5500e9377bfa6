package dev.assetmanagerd.agent.save;

import dev.assetmanagerd.agent.save.inventory.SaveFile;
import dev.assetmanagerd.set.v1.SnapshotFile;
import dev.assetmanagerd.storage.place.VmFiles;
import java.io.IOException;
import java.util.List;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicInteger;

/**
 * Shares a third of the heap among the data ranges of concurrent saves. One save can take only
 * {@link VmFiles#MAX_RANGES} of it. Thread-safe.
 */
final class SaveHeapLimiter {
  /** Each save has these without asking, so that a small one never waits for large ones. */
  private static final int OWN_RANGES = 4096;

  private static final int STEP = 1024;

  private final Semaphore ranges;
  private final int rangesPerSave;

  SaveHeapLimiter() {
    this(VmFiles.MAX_RANGES / 3 * 4);
  }

  SaveHeapLimiter(int ranges) {
    this.ranges = new Semaphore(permits(OWN_RANGES + ranges), true);
    this.rangesPerSave = Math.min(VmFiles.MAX_RANGES, OWN_RANGES + ranges);
  }

  private static int permits(int count) {
    return Math.max(0, count - OWN_RANGES);
  }

  /**
   * Waits for the memory that the diffs seem to need, and returns the step that gives it back. A
   * VM's user can make that estimate wrong, so the directory gets further ranges only while some
   * are free.
   */
  Runnable acquire(VmFiles directory, List<SnapshotFile> files) throws IOException {
    long extents = 0;
    for (SnapshotFile file : files) {
      if (file.getDiff()) {
        extents += directory.file(SaveFile.sourceOf(file)).extents();
      }
    }
    AtomicInteger held =
        new AtomicInteger((int) Math.max(OWN_RANGES, Math.min(rangesPerSave, extents)));
    if (held.get() > OWN_RANGES) {
      ranges.acquireUninterruptibly(permits(held.get()));
    }
    directory.limitRanges(
        rangesPerSave,
        count -> {
          if (count > held.get()
              && ranges.tryAcquire(permits(held.get() + STEP) - permits(held.get()))) {
            held.addAndGet(STEP);
          }
          return count <= held.get();
        });
    return () -> ranges.release(permits(held.get()));
  }
}
