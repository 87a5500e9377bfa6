package dev.assetmanagerd.storage.bounded;

import dev.assetmanagerd.storage.blob.BlobStat;
import dev.assetmanagerd.storage.blob.BlockIndexStore;
import dev.assetmanagerd.storage.blob.Sha256;
import java.io.IOException;
import java.nio.channels.ReadableByteChannel;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.stream.Stream;

/** Adds timeouts to the {@link BlockIndexStore} of a {@link TimeLimitedBlobStore}. */
record TimeLimitedBlockIndexStore(BlockIndexStore indexes, TimeLimitedIoRunner steps)
    implements BlockIndexStore {
  @Override
  public ReadableByteChannel open(Sha256 blob) throws IOException {
    return TimeLimitedReadChannel.open(
        steps,
        offset -> {
          if (offset > 0) { // unlike a blob, an index may have been replaced
            throw new NoSuchFileException(DIRECTORY + "/" + blob);
          }
          return indexes.open(blob);
        },
        0);
  }

  @Override
  public void put(Sha256 blob, Path index) throws IOException {
    steps.runAction("publish an index", () -> indexes.put(blob, index));
  }

  @Override
  public void delete(Sha256 blob) throws IOException {
    steps.runAction("delete an index", () -> indexes.delete(blob));
  }

  @Override
  public Stream<BlobStat> list() throws IOException {
    return TimeLimitedListing.of(steps, indexes::list);
  }
}
