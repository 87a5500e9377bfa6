package dev.assetmanagerd.storage.cache;

import java.io.IOException;
import java.nio.channels.ReadableByteChannel;
import java.nio.file.Path;
import java.util.Optional;

/** A place to fetch one blob from. The caller verifies the bytes. Thread-safe. */
public interface BlobSource {
  /**
   * Returns a name for logs, errors and metrics, from a small set like {@code s3} or {@code peer}.
   */
  String name();

  /**
   * Opens a byte range of the blob. The caller closes the channel, which also ends an unfinished
   * transfer.
   *
   * @param offset where to begin
   * @param length number of bytes that will be read; the channel may have more or fewer
   * @throws java.nio.file.NoSuchFileException if it does not have the blob
   */
  ReadableByteChannel open(long offset, long length) throws IOException;

  /**
   * Opens a byte range of which the reader already has some blocks. The channel spans the whole
   * range, but the content of unwanted blocks is undefined.
   */
  default ReadableByteChannel open(BlobRangeRequest part) throws IOException {
    return new BlockRangeReader(this, part);
  }

  /**
   * Opens the block index of the blob; empty if the source has none. The caller closes it.
   *
   * @throws java.nio.file.NoSuchFileException if the source knows that it lacks the blob
   */
  default Optional<ReadableByteChannel> openIndex() throws IOException {
    return Optional.empty();
  }

  /** Offers the source a block index that was made from the verified blob. */
  default void keepIndex(Path index) throws IOException {}

  /**
   * Whether the source supports reading from an offset. If not, the blob is read in one request.
   */
  default boolean hasRanges() throws IOException {
    return true;
  }

  /** Whether this is an object store, which serves many requests at a time, but each one slowly. */
  default boolean isBucket() {
    return false;
  }

  /**
   * Whether this source combines several others, and updates {@link CacheCounters#received} itself.
   */
  default boolean countsItsBytes() {
    return false;
  }
}
