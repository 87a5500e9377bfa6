package dev.assetmanagerd.storage.blob;

import java.io.IOException;
import java.time.Duration;

/**
 * All operations of a blob store. A caller that needs fewer takes one of the narrower interfaces.
 * Thread-safe; blocks for I/O.
 */
public interface BlobStore extends BlobReader, BlobWriter, BlobDeleter, BlobLister {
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

  /**
   * Deletes files that interrupted uploads left behind, also those of nodes that no longer exist.
   *
   * @param olderThan deletes only files that have not changed for this long. At least an hour: a
   *     younger file may belong to a slow upload
   * @return number of deleted files
   * @throws IllegalArgumentException if {@code olderThan} is less than an hour
   */
  int cleanUp(Duration olderThan) throws IOException;

  StoreMetadataFiles files() throws IOException;
}
