package dev.assetmanagerd.storage.blob;

import java.io.IOException;
import java.nio.channels.ReadableByteChannel;
import java.nio.file.Path;
import java.util.Optional;

/** Read access to blobs. Thread-safe; blocks for I/O. */
public interface BlobReader {
  /**
   * Looks up a blob; empty if there is none. The location in the result is its canonical form; use
   * that one from then on.
   *
   * @throws InvalidLocationException when the location is not one of this store's
   */
  Optional<BlobStat> stat(String location) throws IOException;

  /**
   * Whether a blob of this size is at the location. False if the location is invalid in this store.
   */
  default boolean has(String location, long sizeBytes) throws IOException {
    try {
      return stat(location).filter(blob -> blob.sizeBytes() == sizeBytes).isPresent();
    } catch (InvalidLocationException e) {
      return false;
    }
  }

  /**
   * Opens the blob for reading from an offset. Beyond the blob's end there is nothing to read. The
   * caller closes the channel.
   *
   * @throws java.nio.file.NoSuchFileException when there is no blob
   * @throws InvalidLocationException when the location is not one of this store's
   */
  ReadableByteChannel open(String location, long offset) throws IOException;

  /**
   * Like {@link #open(String, long)}, for callers that read at most {@code length} bytes. The
   * channel may have more, but a remote store need not send more.
   */
  default ReadableByteChannel open(String location, long offset, long length) throws IOException {
    return open(location, offset);
  }

  /**
   * Returns the blob's file, if the store keeps files on this host; empty if the blob has to be
   * fetched. The file must not be written to.
   *
   * @throws java.nio.file.NoSuchFileException when there is no blob
   * @throws InvalidLocationException when the location is not one of this store's
   */
  Optional<Path> localFile(String location) throws IOException;

  /**
   * Drops the blob from this host's memory, as far as possible, so that the next read comes from
   * the disk or the server.
   *
   * @throws java.nio.file.NoSuchFileException when there is no blob
   * @throws InvalidLocationException when the location is not one of this store's
   */
  default void dropCached(String location) throws IOException {}

  /** Whether a part of the blob can be read without the bytes before it. */
  default boolean hasRanges(String location) throws IOException {
    return true;
  }

  default BlockIndexStore indexes() {
    return BlockIndexStore.NONE;
  }
}
