package dev.assetmanagerd.backup;

import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Path;
import java.util.OptionalLong;

/**
 * Where the cluster stores backups; all nodes see the same files. A file is identified by its
 * location, a URL below that of the place. Thread-safe. Calls block for I/O, but only for a limited
 * time: if the place does not answer, they throw {@link
 * dev.assetmanagerd.storage.blob.BlobStoreUnavailableException}.
 */
public interface BackupDestination extends AutoCloseable {
  /** Returns the location of a file with this name, whether it exists or not. */
  String location(String name);

  /**
   * Checks whether the place can be used.
   *
   * @throws IOException if not; its message has the reason
   */
  void check() throws IOException;

  /**
   * Returns whether a failure of {@link #check} means that the place did not answer, rather than
   * that it is the wrong place.
   */
  boolean isSilence(IOException failure);

  /** Returns the number of calls that currently exceed their time limit. */
  int hanging();

  /** Stores a file. It is complete and durable when this returns, and invisible before. */
  void put(Path file, String location, BackupManifest.Part part) throws IOException;

  /**
   * Opens a file; the caller closes it.
   *
   * @throws java.nio.file.NoSuchFileException if there is no such file
   */
  InputStream open(String location) throws IOException;

  /** Returns the size of a file; empty if there is none. */
  OptionalLong size(String location) throws IOException;

  /**
   * Deletes a file, and the remains of an interrupted {@link #put} of it. Succeeds if there is
   * none.
   */
  void delete(String location) throws IOException;

  @Override
  void close();
}
