package dev.assetmanagerd.agent.save.journal;

import dev.assetmanagerd.packing.PackThreads;
import dev.assetmanagerd.packing.ParallelFiles;
import java.util.concurrent.Semaphore;

/** The limits that all saves of one agent share. Thread-safe. */
public final class SaveLimits {
  // One for each step, so that uploads cannot take the threads that a paused VM needs.
  public final ParallelFiles copying;
  public final ParallelFiles packing;
  public final ParallelFiles hashing;

  /** Connections to the bucket beyond each upload's own. The limit bounds their buffers. */
  public final Semaphore extraConnections = new Semaphore(24);

  SaveLimits(PackThreads threads) {
    copying = new ParallelFiles(threads);
    packing = new ParallelFiles(threads);
    hashing = new ParallelFiles(threads);
  }
}
