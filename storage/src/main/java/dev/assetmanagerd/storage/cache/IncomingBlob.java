package dev.assetmanagerd.storage.cache;

import dev.assetmanagerd.storage.blob.Sha256;
import java.io.IOException;
import java.nio.file.Path;

/**
 * A file that a caller adds to a cache, with space reserved for it. For one thread. Closing it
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

  /**
   * Adds a file that other users must not read. Its holes need no reserved space.
   *
   * @param sparseDigest by which the caller has verified it; empty for the SHA-256
   */
  void adoptSecret(Sha256 digest, String sparseDigest) throws IOException;

  @Override
  void close();
}
