package dev.assetmanagerd.storage.blob;

import java.io.IOException;

/** Deletes blobs from a store. Thread-safe; blocks for I/O. */
public interface BlobDeleter {
  /**
   * Deletes the blob, its sidecar metadata file and its block index. The deletion is durable when
   * this returns.
   *
   * @return false if the store can tell that the blob did not exist
   * @throws InvalidLocationException if the location is not valid in this store
   */
  boolean delete(String location) throws IOException;
}
