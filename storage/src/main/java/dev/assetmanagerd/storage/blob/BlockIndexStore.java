package dev.assetmanagerd.storage.blob;

import java.io.IOException;
import java.nio.channels.ReadableByteChannel;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.stream.Stream;

/**
 * The {@linkplain dev.assetmanagerd.storage.index.BlockIndex block indexes} of a store, as {@code
 * .indexes/DIGEST}. They can be rebuilt from the blobs, so deleting them is always safe.
 * Thread-safe; blocks for I/O.
 */
public interface BlockIndexStore {
  String DIRECTORY = ".indexes";

  /** Stores nothing, for stores that cannot hold indexes. */
  BlockIndexStore NONE =
      new BlockIndexStore() {
        @Override
        public ReadableByteChannel open(Sha256 blob) throws IOException {
          throw new NoSuchFileException(DIRECTORY + "/" + blob);
        }

        @Override
        public void put(Sha256 blob, Path index) {}

        @Override
        public void delete(Sha256 blob) {}

        @Override
        public Stream<BlobStat> list() {
          return Stream.empty();
        }
      };

  /**
   * Opens the index of a blob. The caller closes the channel.
   *
   * @throws NoSuchFileException if there is none
   */
  ReadableByteChannel open(Sha256 blob) throws IOException;

  /** Stores a copy of a file as the index of a blob, replacing any other. */
  void put(Sha256 blob, Path index) throws IOException;

  /** Deletes the index of a blob, if there is one. */
  void delete(Sha256 blob) throws IOException;

  /**
   * Lists the indexes, with the digests of their blobs as locations. The caller closes the stream.
   */
  Stream<BlobStat> list() throws IOException;
}
