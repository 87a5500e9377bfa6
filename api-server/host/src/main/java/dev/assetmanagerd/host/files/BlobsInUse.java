package dev.assetmanagerd.host.files;

import dev.assetmanagerd.storage.blob.Sha256;
import dev.assetmanagerd.storage.cache.BlobCache;
import dev.assetmanagerd.storage.cache.LocalBlob;
import dev.assetmanagerd.storage.file.FileVersion;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/**
 * Blobs of the cache that are checked after they were read, so that no damage can come between the
 * check and the use. For one thread.
 */
public final class BlobsInUse implements AutoCloseable {
  private final BlobCache cache;
  private final List<LocalBlob> blobs = new ArrayList<>();
  private final Map<Sha256, FileVersion> versions = new HashMap<>();

  public BlobsInUse(BlobCache cache) {
    this.cache = cache;
  }

  public void add(Sha256 name, LocalBlob blob) throws IOException {
    blobs.add(blob);
    versions.put(name, FileVersion.of(blob.path()));
  }

  /** In the order in which they were added. */
  public List<Path> paths() {
    return blobs.stream().map(LocalBlob::path).toList();
  }

  /**
   * Reads them, and quarantines the damaged ones. Also false if somebody else has replaced one
   * meanwhile.
   */
  public boolean areIntact() throws IOException {
    boolean intact = true;
    for (var blob : versions.entrySet()) {
      Optional<Path> path =
          cache.verifyQuickly(blob.getKey()) ? cache.peek(blob.getKey()) : Optional.empty();
      intact &= path.isPresent() && FileVersion.of(path.get()).equals(blob.getValue());
    }
    return intact;
  }

  @Override
  public void close() {
    blobs.forEach(LocalBlob::close);
  }
}
