package dev.assetmanagerd.prefetch;

import dev.assetmanagerd.storage.cache.BlobSource;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.ReadableByteChannel;
import java.util.function.IntConsumer;

/**
 * A source that is read no faster than a rate allows.
 *
 * @param pace gets the number of bytes after each read, and may wait
 */
record PacedSource(BlobSource source, IntConsumer pace) implements BlobSource {
  @Override
  public String name() {
    return source.name();
  }

  @Override
  public boolean hasRanges() throws IOException {
    return source.hasRanges();
  }

  @Override
  public ReadableByteChannel open(long offset, long length) throws IOException {
    ReadableByteChannel channel = source.open(offset, length);
    return new ReadableByteChannel() {
      @Override
      public int read(ByteBuffer target) throws IOException {
        int bytes = channel.read(target);
        if (bytes > 0) {
          pace.accept(bytes);
        }
        return bytes;
      }

      @Override
      public boolean isOpen() {
        return channel.isOpen();
      }

      @Override
      public void close() throws IOException {
        channel.close();
      }
    };
  }
}
