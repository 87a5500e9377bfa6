package dev.assetmanagerd.storage.cache;

import dev.assetmanagerd.storage.blob.Hashing;
import dev.assetmanagerd.storage.blob.Sha256;
import java.nio.ByteBuffer;
import java.nio.file.Path;

/**
 * An unfinished download, with the digest of the bytes it has so far. If a source fails, the next
 * one continues from there. One thread writes, any thread may read.
 */
final class PartialBlob {
  private final Path path;
  private final long sizeBytes;
  private final Hashing.Digester digester = Hashing.newDigester();
  private volatile long position;
  private volatile long arrived;

  /**
   * @param path of the file, which already has its final size
   * @param sizeBytes of the whole blob
   */
  PartialBlob(Path path, long sizeBytes) {
    this.path = path;
    this.sizeBytes = sizeBytes;
  }

  Path path() {
    return path;
  }

  long sizeBytes() {
    return sizeBytes;
  }

  /** Returns how many bytes are in the file and digested. */
  long position() {
    return position;
  }

  /** Returns how many bytes are in the file, also in ranges that are not digested yet. */
  long arrived() {
    return arrived;
  }

  void arrived(long bytes) {
    arrived = bytes;
  }

  /** Adds the next bytes of the file to the digest. */
  void digest(ByteBuffer bytes) {
    long end = position + bytes.remaining();
    digester.update(bytes);
    position = end;
  }

  /** Returns the digest of the complete file. Call it once. */
  Sha256 finish() {
    return digester.finish();
  }
}
