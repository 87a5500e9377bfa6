package dev.assetmanagerd.storage.cache;

import java.io.IOException;
import java.nio.channels.FileChannel;

/**
 * A file of a cache, opened for reading. It is not evicted until this is closed. Closing twice does
 * nothing.
 */
public final class CachedBlob implements AutoCloseable {
  private final long sizeBytes;
  private final FileChannel channel;
  private final Runnable release;

  public CachedBlob(long sizeBytes, FileChannel channel, Runnable release) {
    this.sizeBytes = sizeBytes;
    this.channel = channel;
    this.release = release;
  }

  /** Returns the size of the whole blob. */
  public long sizeBytes() {
    return sizeBytes;
  }

  /** Returns the open file, positioned at the requested offset. */
  public FileChannel channel() {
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
