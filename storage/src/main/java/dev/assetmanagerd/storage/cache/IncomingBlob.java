package dev.assetmanagerd.storage.cache;

import dev.assetmanagerd.base.DurableFiles;
import dev.assetmanagerd.storage.blob.Sha256;
import dev.assetmanagerd.storage.blob.SpooledFile;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;

/**
 * A file that a caller adds to a cache, with space reserved for it. Not thread-safe. Closing it
 * without {@link #adopt} deletes the file and releases the space.
 */
public final class IncomingBlob implements AutoCloseable {
  private final CacheFiles files;
  private final CacheContents contents;
  private final ReservedCacheSpace reservation;
  private final Path file;
  private boolean ended;

  /**
   * @param reservation released by this object
   */
  IncomingBlob(
      CacheFiles files, CacheContents contents, ReservedCacheSpace reservation, Path file) {
    this.files = files;
    this.contents = contents;
    this.reservation = reservation;
    this.file = file;
  }

  /** Adds a finished upload without copying it. Releases the reservation in any case. */
  static void link(
      CacheFiles files, CacheContents contents, ReservedCacheSpace reservation, SpooledFile upload)
      throws IOException {
    try (IncomingBlob blob =
        new IncomingBlob(files, contents, reservation, files.newPartialName())) {
      Files.createLink(blob.file, upload.path());
      blob.publish(upload.digest());
    }
    if (upload.index().isPresent()) {
      Path index = Files.createLink(files.newPartialName(), upload.index().get());
      try {
        new BlockIndexFiles(files).publish(upload.digest(), index);
      } finally {
        DurableFiles.discard(index);
      }
    }
  }

  /** Returns an empty file to write the bytes to. */
  public Path file() {
    return file;
  }

  /**
   * Adds the file to the cache. Call it once.
   *
   * @param digest of the file, computed by the caller
   * @throws IOException also if the file does not have the reserved size
   */
  public void adopt(Sha256 digest) throws IOException {
    long sizeBytes = CacheFiles.sizeOf(file);
    if (sizeBytes != reservation.bytes) {
      throw new IOException(file + " has " + sizeBytes + " bytes and not " + reservation.bytes);
    }
    publish(digest);
  }

  private void publish(Sha256 digest) throws IOException {
    files.seal(file, false);
    CacheEntry entry = contents.publish(file, digest, "", reservation);
    ended = true;
    contents.release(entry);
  }

  @Override
  public void close() {
    if (!ended) {
      ended = true;
      DurableFiles.discard(file);
      contents.giveBack(reservation);
    }
  }
}
