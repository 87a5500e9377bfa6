package dev.assetmanagerd.storage.cache;

import dev.assetmanagerd.base.DurableFiles;
import dev.assetmanagerd.storage.blob.Sha256;
import dev.assetmanagerd.storage.index.BlockIndex;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.function.Predicate;

/**
 * The block indexes of a cache's files, and of those that are being fetched. They take 0.2 % of
 * their blobs' data, and do not count against the cache's size limit. Thread-safe.
 */
record BlockIndexFiles(CacheFiles files) {
  private Path directory() {
    return files.directory().resolve("blocks");
  }

  Path path(Sha256 blob) {
    return directory().resolve(blob.hex());
  }

  /** Installs a fully written temporary file as a blob's block index. */
  void publish(Sha256 blob, Path partial) throws IOException {
    Files.createDirectories(directory());
    Files.move(partial, path(blob), StandardCopyOption.ATOMIC_MOVE);
  }

  /** Makes the index of a cached file. */
  void make(Sha256 blob) throws IOException {
    Path partial = files.newPartial();
    try {
      BlockIndex.write(files.path(blob), partial);
      publish(blob, partial);
    } finally {
      DurableFiles.discard(partial);
    }
  }

  void delete(Sha256 blob) {
    DurableFiles.discard(path(blob));
  }

  void deleteUnless(Predicate<Sha256> needed) throws IOException {
    if (Files.isDirectory(directory())) {
      DurableFiles.list(directory(), "*").stream()
          .map(file -> String.valueOf(file.getFileName()))
          .filter(Sha256::isDigest)
          .map(Sha256::new)
          .filter(needed.negate())
          .forEach(this::delete);
    }
  }
}
