package dev.assetmanagerd.storage.blob;

import java.io.IOException;

/** Quarantines damaged blobs. Thread-safe; blocks for I/O. */
public interface BlobQuarantine {
  /**
   * How many damaged copies to keep once their blob has been restored; the oldest are deleted
   * first. A copy whose blob has not been restored is kept until people delete it.
   */
  int MAX_QUARANTINED = 8;

  /**
   * Returns whether {@link #quarantine} works in this store. If not, damaged bytes stay in place
   * until the right ones are {@linkplain BlobWriter#put put} over them.
   */
  boolean canQuarantine();

  /**
   * Moves a damaged blob to the quarantine, where operators can inspect it but clients cannot read
   * it. When this returns true, the location is free, and the blob can be put again. When this
   * throws, the blob may have been moved, or may be moved later.
   *
   * @param wrong what {@link BlobReader#stat} returned before the damage was found; a blob that has
   *     changed since is left alone
   * @return false if nothing was moved, because the blob is gone or has changed
   * @throws InvalidLocationException if the location is not valid in this store
   */
  boolean quarantine(BlobStat wrong) throws IOException;
}
