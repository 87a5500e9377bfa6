package dev.assetmanagerd.storage.cache;

import java.io.IOException;
import java.nio.channels.ReadableByteChannel;

/**
 * A file of a cache, opened for reading. It is not evicted until this is closed. Closing twice does
 * nothing.
 */
public final class CachedBlob implements AutoCloseable {
  private final long sizeBytes;
  private final ReadableByteChannel channel;
  private final Runnable release;

  public CachedBlob(long sizeBytes, ReadableByteChannel channel, Runnable release) {
    this.sizeBytes = sizeBytes;
    this.channel = channel;
    this.release = release;
  }

  /** Returns the size of the whole blob. */
  public long sizeBytes() {
    return sizeBytes;
  }

  /** Returns the open file, positioned at the requested offset. */
  public ReadableByteChannel channel() {
    return channel;
  }

  @Override
  public void close() throws IOException {
    try {
      channel.close();
    } finally {
      release.run();
    }
  }
}
