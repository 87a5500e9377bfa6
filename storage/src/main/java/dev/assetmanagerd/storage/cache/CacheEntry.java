package dev.assetmanagerd.storage.cache;

import dev.assetmanagerd.storage.blob.Sha256;
import dev.assetmanagerd.storage.file.SparseCrc;
import java.util.OptionalInt;

/** A file of a cache. Its {@link CacheContents} guards the fields that change. */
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

  /** Whether its bytes were verified as of {@link #modifiedNanos}. */
  boolean verified;

  /** What it was verified by; empty for its SHA-256. */
  volatile String sparseDigest = "";

  /** The {@link SparseCrc} of its verified bytes, if that is known. */
  volatile OptionalInt crc = OptionalInt.empty();

  /** Before this time, a glance trusts the last one. This entry's own lock guards it. */
  long nextGlanceNanos = System.nanoTime();

  long lastUseMillis;

  /** False once it was evicted or set aside. */
  boolean present = true;

  CacheEntry(Sha256 digest, long sizeBytes, long usedBytes, long modifiedNanos, boolean verified) {
    this.digest = digest;
    this.sizeBytes = sizeBytes;
    this.usedBytes = usedBytes;
    this.modifiedNanos = modifiedNanos;
    this.verified = verified;
  }

  /** Whether its verification is enough for a caller that trusts this sparse digest, or none. */
  boolean satisfies(String trusted) {
    return sparseDigest.isEmpty() || sparseDigest.equals(trusted);
  }
}
