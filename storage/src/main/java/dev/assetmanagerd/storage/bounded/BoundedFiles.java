package dev.assetmanagerd.storage.bounded;

import dev.assetmanagerd.storage.blob.StoreFiles;
import java.io.IOException;
import java.util.List;

/** Adds timeouts to the {@link StoreFiles} of a {@link BoundedBlobStore}. */
record BoundedFiles(StoreFiles files, BoundedSteps steps) implements StoreFiles {
  @Override
  public void put(String name, byte[] content) throws IOException {
    steps.runAction("write a file", () -> files.put(name, content));
  }

  @Override
  public byte[] read(String name) throws IOException {
    return steps.run("read a file", () -> files.read(name));
  }

  @Override
  public void delete(String name) throws IOException {
    steps.runAction("delete a file", () -> files.delete(name));
  }

  @Override
  public List<String> list(String prefix, int limit) throws IOException {
    return steps.run("list files", () -> files.list(prefix, limit));
  }
}
