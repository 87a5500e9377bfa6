package dev.assetmanagerd.storage.cache;

import dev.assetmanagerd.storage.blob.Sha256;
import java.io.IOException;
import java.nio.file.Path;

/**
 * A file that a caller adds to a cache, with space reserved for it. Not thread-safe. Closing it
 * without {@link #adopt} deletes the file and releases the space.
 */
public interface IncomingBlob extends AutoCloseable {
  /** Returns an empty file to write the bytes to. */
  Path file();

  /**
   * Adds the file to the cache. Call it once.
   *
   * @param digest of the file, computed by the caller
   * @throws IOException also if the file does not have the reserved size
   */
  void adopt(Sha256 digest) throws IOException;

  @Override
  void close();
}
