package dev.assetmanagerd.storage.cache;

import java.io.IOException;
import java.nio.channels.ReadableByteChannel;

/**
 * A file of a cache, opened for reading. It is not evicted until this is closed. Closing twice does
 * nothing.
 *
 * @param sizeBytes of the whole blob
 * @param channel positioned at the requested offset
 */
public record CachedBlob(long sizeBytes, ReadableByteChannel channel, Runnable release)
    implements AutoCloseable {
  @Override
  public void close() throws IOException {
    try {
      channel.close();
    } finally {
      release.run();
    }
  }
}
