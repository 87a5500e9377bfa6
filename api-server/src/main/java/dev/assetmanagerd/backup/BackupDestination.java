package dev.assetmanagerd.backup;

import dev.assetmanagerd.storage.blob.BlobLocationSyntax;
import dev.assetmanagerd.storage.blob.NonBlobFiles;
import dev.assetmanagerd.storage.blob.Sha256;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Path;
import java.util.OptionalLong;

/**
 * Where the cluster stores backups; all nodes see the same files. The registry identifies a file by
 * its location, a URL. A location in another place is refused, as after a change of the
 * configuration. Thread-safe.
 */
public record BackupDestination(NonBlobFiles files) implements AutoCloseable {
  /** Returns the location of a file with this name, whether it exists or not. */
  public String location(String name) {
    return files.url() + name;
  }

  public void put(Path file, String location, Sha256 digest, long sizeBytes) throws IOException {
    files.put(file, name(location), digest, sizeBytes);
  }

  public InputStream open(String location) throws IOException {
    return files.open(name(location));
  }

  OptionalLong size(String location) throws IOException {
    return files.size(name(location));
  }

  void delete(String location) throws IOException {
    files.delete(name(location));
  }

  boolean isDirectory() {
    return files.url().startsWith("file:");
  }

  /** Whether a location is in this place. Its file need not exist. */
  boolean covers(String location) {
    return location.startsWith(files.url())
        && BlobLocationSyntax.isPlainName(location.substring(files.url().length()));
  }

  private String name(String location) throws IOException {
    String root = files.url();
    if (!covers(location)) {
      throw new IOException(location + " is not in the configured place for backups, " + root);
    }
    return location.substring(root.length());
  }

  @Override
  public void close() {
    files.close();
  }
}
