package dev.assetmanagerd.storage.bounded;

import dev.assetmanagerd.storage.blob.BlobIndexes;
import dev.assetmanagerd.storage.blob.BlobStat;
import dev.assetmanagerd.storage.blob.Sha256;
import java.io.IOException;
import java.nio.channels.ReadableByteChannel;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.stream.Stream;

/** Adds timeouts to the {@link BlobIndexes} of a {@link BoundedBlobStore}. */
record BoundedIndexes(BlobIndexes indexes, BoundedSteps steps) implements BlobIndexes {
  @Override
  public ReadableByteChannel open(Sha256 blob) throws IOException {
    return BoundedChannel.open(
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
    return BoundedListing.of(steps, indexes::list);
  }
}
