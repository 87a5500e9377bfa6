package dev.assetmanagerd.storage.blob;

import java.io.IOException;
import java.util.List;

/**
 * Small files that the cluster keeps in its store beside the blobs. Their names begin with a dot,
 * so they cannot collide with blob locations. Thread-safe; blocks for I/O.
 */
public interface StoreMetadataFiles {
  /** Creates or replaces a file atomically. It is durable when this returns. */
  void put(String name, byte[] content) throws IOException;

  /**
   * Reads a file.
   *
   * @throws java.nio.file.NoSuchFileException if there is none
   */
  byte[] read(String name) throws IOException;

  /** Deletes a file, if it exists. */
  void delete(String name) throws IOException;

  /**
   * Lists up to {@code limit} names with a prefix, in any order. The prefix must contain a slash.
   */
  List<String> list(String prefix, int limit) throws IOException;

  default List<String> list(String prefix) throws IOException {
    return list(prefix, Integer.MAX_VALUE);
  }
}
