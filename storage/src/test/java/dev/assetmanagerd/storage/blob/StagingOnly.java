package dev.assetmanagerd.storage.blob;

import java.nio.file.Path;

/** Lets a test spool files in a directory that belongs to no store. */
public record StagingOnly(Path stagingDirectory) implements BlobWriter {
  @Override
  public void put(Path staged, String location, Sha256 digest, long sizeBytes) {
    throw new UnsupportedOperationException();
  }
}
