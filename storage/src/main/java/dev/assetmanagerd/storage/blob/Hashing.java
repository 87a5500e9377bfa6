package dev.assetmanagerd.storage.blob;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.channels.ReadableByteChannel;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.function.LongConsumer;

/** Computes SHA-256 digests in constant memory. Thread-safe; blocks for I/O. */
public final class Hashing {
  private static final int BUFFER_BYTES = 256 * 1024;

  private Hashing() {}

  /**
   * Size and digest of what was read.
   *
   * @param sizeBytes number of bytes
   * @param digest of all bytes
   */
  public record Content(long sizeBytes, Sha256 digest) {}

  /** Computes a digest piece by piece. For one thread. */
  public static final class Digester {
    private final MessageDigest digest = newSha256();

    private Digester() {}

    /** Adds the remaining bytes of the buffer. */
    public void update(ByteBuffer bytes) {
      digest.update(bytes);
    }

    /** Returns the digest of all bytes. Call it once. */
    public Sha256 finish() {
      return Hashing.finish(digest);
    }
  }

  /** Starts a new digest. */
  public static Digester newDigester() {
    return new Digester();
  }

  /** Digests a file. Follows symbolic links. */
  public static Content sha256(Path file) throws IOException {
    try (FileChannel channel = FileChannel.open(file, StandardOpenOption.READ)) {
      return sha256(channel);
    }
  }

  /** Digests a channel from its current position to its end. The caller closes it. */
  public static Content sha256(ReadableByteChannel channel) throws IOException {
    return sha256(channel, bytes -> {});
  }

  /**
   * Digests a channel at a limited pace.
   *
   * @param pace gets the number of bytes after each read, and may wait
   */
  public static Content sha256(ReadableByteChannel channel, LongConsumer pace) throws IOException {
    MessageDigest digest = newSha256();
    ByteBuffer buffer = ByteBuffer.allocate(BUFFER_BYTES);
    long size = 0;
    for (int n = channel.read(buffer); n >= 0; n = channel.read(buffer.clear())) {
      if (n > 0) {
        pace.accept(n);
      }
      size += n;
      digest.update(buffer.flip());
    }
    return new Content(size, finish(digest));
  }

  /** Starts to compute a SHA-256. */
  public static MessageDigest newSha256() {
    try {
      return MessageDigest.getInstance("SHA-256");
    } catch (NoSuchAlgorithmException e) {
      throw new IllegalStateException("every Java platform has SHA-256", e);
    }
  }

  /** Returns the computed digest, and resets the computation. */
  public static Sha256 finish(MessageDigest digest) {
    return Sha256.of(digest.digest());
  }
}
