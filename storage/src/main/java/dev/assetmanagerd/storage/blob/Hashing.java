package dev.assetmanagerd.storage.blob;

import dev.assetmanagerd.storage.file.ByteSink;
import dev.assetmanagerd.storage.file.SparseChannel;
import dev.assetmanagerd.storage.file.SparseReader;
import dev.assetmanagerd.storage.stream.StreamDigester;
import java.io.IOException;
import java.nio.channels.ReadableByteChannel;
import java.nio.file.Path;
import java.security.MessageDigest;
import java.util.function.LongConsumer;

/** Computes SHA-256 digests in constant memory. Thread-safe; blocks for I/O. */
public final class Hashing {

  private Hashing() {}

  /**
   * Size and digest of what was read.
   *
   * @param sizeBytes number of bytes
   * @param digest of all bytes
   */
  public record Content(long sizeBytes, Sha256 digest) {}

  /** Digests a file. Follows symbolic links. */
  public static Content sha256(Path file) throws IOException {
    try (SparseReader channel = SparseReader.open(file, 0)) {
      return sha256(channel);
    }
  }

  /** Digests a channel from its current position to its end. The caller closes it. */
  public static Content sha256(ReadableByteChannel channel) throws IOException {
    return sha256(channel, bytes -> {});
  }

  /**
   * Hashes a channel at a limited rate.
   *
   * @param pace gets the number of bytes after each read, and may wait
   */
  public static Content sha256(ReadableByteChannel channel, LongConsumer pace) throws IOException {
    StreamDigester digest = StreamDigester.sha256();
    long size =
        SparseChannel.copy(channel, Long.MAX_VALUE, ByteSink.counting(pace).andThen(digest));
    return new Content(size, new Sha256(digest.finish().sha256()));
  }

  /** Returns the computed digest, and resets the computation. */
  public static Sha256 finish(MessageDigest digest) {
    return Sha256.of(digest.digest());
  }
}
