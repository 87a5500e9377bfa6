package dev.assetmanagerd.storage.blob;

import java.io.IOException;
import java.util.List;

/**
 * Small files that the cluster keeps in its store beside the blobs. Their names begin with a dot,
 * so no location leads to them. Thread-safe; blocks for I/O.
 */
public interface StoreFiles {
  /** When this returns, the file is whole and durable. It replaces any other of its name. */
  void put(String name, byte[] content) throws IOException;

  /**
   * Reads a file.
   *
   * @throws java.nio.file.NoSuchFileException if there is none
   */
  byte[] read(String name) throws IOException;

  /** Deletes a file, if it exists. */
  void delete(String name) throws IOException;

  /** Returns at most so many names that begin like this, in any order. The prefix has a slash. */
  List<String> list(String prefix, int limit) throws IOException;

  default List<String> list(String prefix) throws IOException {
    return list(prefix, Integer.MAX_VALUE);
  }
}
