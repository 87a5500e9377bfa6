package dev.assetmanagerd.storage.stream;

import dev.assetmanagerd.storage.file.ByteSink;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.HexFormat;
import java.util.concurrent.Semaphore;
import org.jspecify.annotations.Nullable;

/**
 * Computes the SHA-256 of a stream, its {@link SparseDigest}, or both. Results are in lower-case
 * hexadecimal.
 */
public final class StreamDigester implements ByteSink {
  /**
   * Limits the hashing of zeros to half of the cores, because a tiny request can describe many
   * zeros.
   */
  private static final Semaphore ZERO_TURNS =
      new Semaphore(Math.max(1, Runtime.getRuntime().availableProcessors() / 2), true);

  private static final long TURN_BYTES = 8 << 20;

  /** Hashing in small pieces makes the JIT switch to the CPU's SHA instructions sooner. */
  private static final int UPDATE_BYTES = 8 << 10;

  private final @Nullable MessageDigest sha256;
  private final @Nullable SparseDigest sparse;

  /** The digests of a stream. One that was not computed is an empty string. */
  public record Result(String sha256, String sparse) {
    /** Whether the content has the expected SHA-256 or, if that was not computed, sparse digest. */
    public boolean matches(String checksum, String sparseDigest) {
      return sha256.isEmpty() ? sparse.equals(sparseDigest) : sha256.equals(checksum);
    }
  }

  private StreamDigester(boolean withSha256, boolean withSparse) {
    sha256 = withSha256 ? newSha256() : null;
    sparse = withSparse ? new SparseDigest() : null;
  }

  public static StreamDigester sha256() {
    return new StreamDigester(true, false);
  }

  public static StreamDigester sparse() {
    return new StreamDigester(false, true);
  }

  /** Computes the SHA-256, and also the sparse digest if the blob is large enough to have one. */
  public static StreamDigester all(long sizeBytes) {
    return new StreamDigester(true, sizeBytes >= SparseDigest.MIN_BLOB_BYTES);
  }

  /** Computes the sparse digest if an expected value is given, and otherwise the SHA-256. */
  public static StreamDigester toVerify(String sparseDigest) {
    return new StreamDigester(sparseDigest.isEmpty(), !sparseDigest.isEmpty());
  }

  public static MessageDigest newSha256() {
    try {
      return MessageDigest.getInstance("SHA-256");
    } catch (NoSuchAlgorithmException e) {
      throw new IllegalStateException("every Java platform has SHA-256", e);
    }
  }

  @Override
  public void write(ByteBuffer bytes) throws IOException {
    if (sha256 != null) {
      update(sha256, bytes);
    }
    if (sparse != null) {
      sparse.write(bytes);
    }
  }

  /** Hashes a buffer without consuming it. */
  public static void update(MessageDigest digest, ByteBuffer bytes) {
    for (int at = bytes.position(); at < bytes.limit(); at += UPDATE_BYTES) {
      digest.update(bytes.slice(at, Math.min(UPDATE_BYTES, bytes.limit() - at)));
    }
  }

  @Override
  public void writeZeros(long count) throws IOException {
    if (sparse != null) {
      sparse.writeZeros(count);
    }
    if (sha256 != null) {
      hashZeros(count, bytes -> update(sha256, bytes));
    }
  }

  /**
   * Feeds zeros to a digest that cannot skip them, sharing a limited number of cores with other
   * callers.
   */
  public static void hashZeros(long count, ByteSink digest) throws IOException {
    ByteSink plain = bytes -> digest.write(bytes);
    for (long left = count; left > 0; left -= TURN_BYTES) {
      ZERO_TURNS.acquireUninterruptibly();
      try {
        plain.writeZeros(Math.min(left, TURN_BYTES));
      } finally {
        ZERO_TURNS.release();
      }
    }
  }

  /** Returns the digests. Call it only once. */
  public Result finish() throws IOException {
    return new Result(
        sha256 == null ? "" : HexFormat.of().formatHex(sha256.digest()),
        sparse == null ? "" : sparse.finish());
  }
}
