package dev.assetmanagerd.backup;

import dev.assetmanagerd.storage.blob.BlobStoreUnavailableException;
import dev.assetmanagerd.storage.bounded.TimeLimitedDirectory;
import dev.assetmanagerd.storage.bounded.TimeLimitedIoRunner;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Path;
import java.util.OptionalLong;

/** Stores backups in a directory that all nodes share. */
public final class DirectoryBackupDestination implements BackupDestination {
  private final TimeLimitedDirectory files;
  private final TimeLimitedIoRunner steps;
  private final BackupUrls locations;

  /**
   * @param directory absolute path; must exist when it is used
   * @param steps run all I/O in the directory; closed with this place
   */
  public DirectoryBackupDestination(Path directory, TimeLimitedIoRunner steps) {
    this.files = new TimeLimitedDirectory(directory, steps);
    this.steps = steps;
    this.locations = new BackupUrls("file://" + (directory.getNameCount() == 0 ? "" : directory));
  }

  @Override
  public String location(String name) {
    return locations.of(name);
  }

  @Override
  public void check() throws IOException {
    files.check();
  }

  @Override
  public boolean isSilence(IOException failure) {
    return failure instanceof BlobStoreUnavailableException;
  }

  @Override
  public int hanging() {
    return steps.hanging();
  }

  @Override
  public void put(Path file, String location, BackupManifest.Part part) throws IOException {
    files.put(file, locations.name(location));
  }

  @Override
  public InputStream open(String location) throws IOException {
    return files.open(locations.name(location));
  }

  @Override
  public OptionalLong size(String location) throws IOException {
    return files.size(locations.name(location));
  }

  @Override
  public void delete(String location) throws IOException {
    files.delete(locations.name(location));
  }

  @Override
  public void close() {
    steps.close();
  }
}
