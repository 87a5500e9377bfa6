package dev.assetmanagerd.storage.bounded;

import dev.assetmanagerd.storage.blob.BlobStat;
import dev.assetmanagerd.storage.blob.BlobStore;
import dev.assetmanagerd.storage.blob.BlockIndexStore;
import dev.assetmanagerd.storage.blob.Sha256;
import dev.assetmanagerd.storage.blob.StoreMetadataFiles;
import java.io.IOException;
import java.nio.channels.ReadableByteChannel;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.Optional;
import java.util.stream.Stream;

/** Forwards all calls to another store. Tests override some of them. */
class ForwardingStore implements BlobStore {
  private final BlobStore store;

  ForwardingStore(BlobStore store) {
    this.store = store;
  }

  @Override
  public Optional<BlobStat> stat(String location) throws IOException {
    return store.stat(location);
  }

  @Override
  public ReadableByteChannel open(String location, long offset) throws IOException {
    return store.open(location, offset);
  }

  @Override
  public Optional<Path> localFile(String location) throws IOException {
    return store.localFile(location);
  }

  @Override
  public BlockIndexStore indexes() {
    return store.indexes();
  }

  @Override
  public Path stagingDirectory() {
    return store.stagingDirectory();
  }

  @Override
  public void put(Path staged, String location, Sha256 digest, long sizeBytes) throws IOException {
    store.put(staged, location, digest, sizeBytes);
  }

  @Override
  public boolean delete(String location) throws IOException {
    return store.delete(location);
  }

  @Override
  public boolean canQuarantine() {
    return store.canQuarantine();
  }

  @Override
  public boolean quarantine(BlobStat wrong) throws IOException {
    return store.quarantine(wrong);
  }

  @Override
  public Stream<BlobStat> list() throws IOException {
    return store.list();
  }

  @Override
  public Instant storeTime() throws IOException {
    return store.storeTime();
  }

  @Override
  public int cleanUp(Duration olderThan) throws IOException {
    return store.cleanUp(olderThan);
  }

  @Override
  public StoreMetadataFiles files() throws IOException {
    return store.files();
  }
}
