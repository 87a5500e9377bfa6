package dev.assetmanagerd.storage.cache;

import dev.assetmanagerd.storage.blob.Sha256;
import dev.assetmanagerd.storage.file.SparseCrc;
import java.util.OptionalInt;

/** A cached file. The lock of {@link CacheContents} guards the mutable fields. */
final class CacheEntry {
  final Sha256 digest;
  final long sizeBytes;

  /** Space that it takes on the disk, which is less if it has holes. */
  final long usedBytes;

  /**
   * Modification time, to notice changes of the file. The inode's change time cannot be used,
   * because hard links change it.
   */
  long modifiedNanos;

  /** Whether the file was verified as of {@link #modifiedNanos}. */
  boolean verified;

  /** The sparse digest that the file was verified against; empty if its SHA-256 was verified. */
  volatile String sparseDigest = "";

  /** The {@link SparseCrc} of its verified bytes, if that is known. */
  volatile OptionalInt crc = OptionalInt.empty();

  /**
   * Until this time, the result of the last quick check is reused. Guarded by this entry's lock.
   */
  long nextQuickCheckNanos = System.nanoTime();

  long lastUseMillis;

  /** False once it was evicted or found damaged. */
  boolean present = true;

  CacheEntry(Sha256 digest, long sizeBytes, long usedBytes, long modifiedNanos, boolean verified) {
    this.digest = digest;
    this.sizeBytes = sizeBytes;
    this.usedBytes = usedBytes;
    this.modifiedNanos = modifiedNanos;
    this.verified = verified;
  }

  /** A file with a made-up name cannot be verified once the index has lost its digest. */
  boolean isVerifiable() {
    return !sparseDigest.isEmpty() || !Sha256.isMadeUp(digest.hex());
  }

  /** Whether the file was verified by its SHA-256, or against the sparse digest {@code trusted}. */
  boolean satisfies(String trusted) {
    return sparseDigest.isEmpty() || sparseDigest.equals(trusted);
  }
}
