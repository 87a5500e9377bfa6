package dev.assetmanagerd.storage.file;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.ReadableByteChannel;

/** A channel that can skip runs of zeros, such as file holes, without reading them. */
public interface SparseChannel extends ReadableByteChannel {
  /**
   * Skips known zeros at the current position and returns their count. More zeros may still follow.
   */
  long skipZeros(long maxBytes) throws IOException;

  /** Like {@link #skipZeros(long)}, for any channel. */
  static long skipZeros(ReadableByteChannel channel, long maxBytes) throws IOException {
    return channel instanceof SparseChannel sparse ? sparse.skipZeros(maxBytes) : 0;
  }

  /**
   * Copies from a channel to a sink, skipping zeros if the channel supports that.
   *
   * @return the number of bytes; fewer than the limit only if the channel has ended
   */
  @CanIgnoreReturnValue
  static long copy(ReadableByteChannel channel, long maxBytes, ByteSink sink) throws IOException {
    ByteBuffer buffer = BufferPool.take();
    long done = 0;
    while (done < maxBytes) {
      // Limit each run of zeros, so that a sink that hashes them can be cancelled promptly.
      long count = skipZeros(channel, Math.min(maxBytes - done, 64 << 20));
      if (count > 0) {
        sink.writeZeros(count);
      } else {
        count =
            channel.read(buffer.clear().limit((int) Math.min(BufferPool.BYTES, maxBytes - done)));
        if (count < 0) {
          break;
        }
        sink.write(buffer.flip());
      }
      done += count;
    }
    BufferPool.giveBack(buffer);
    return done;
  }
}
