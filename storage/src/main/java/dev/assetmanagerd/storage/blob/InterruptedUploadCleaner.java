package dev.assetmanagerd.storage.blob;

import java.io.IOException;
import java.time.Duration;

/** Deletes the leftovers of interrupted uploads. Thread-safe; blocks for I/O. */
public interface InterruptedUploadCleaner {
  /**
   * Deletes files that interrupted uploads left behind, also those of nodes that no longer exist.
   *
   * @param olderThan deletes only files that have not changed for this long. At least an hour: a
   *     younger file may belong to a slow upload
   * @return number of deleted files
   * @throws IllegalArgumentException if {@code olderThan} is less than an hour
   */
  int cleanUp(Duration olderThan) throws IOException;
}
