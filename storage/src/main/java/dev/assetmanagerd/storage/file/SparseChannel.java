package dev.assetmanagerd.storage.file;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.ReadableByteChannel;

/** A channel that knows of some zeros without reading them. */
public interface SparseChannel extends ReadableByteChannel {
  /**
   * Passes over the zeros that come next, and returns their number. 0 says nothing of what follows.
   */
  long skipZeros(long maxBytes) throws IOException;

  /** Like {@link #skipZeros(long)}, for any channel. */
  static long skipZeros(ReadableByteChannel channel, long maxBytes) throws IOException {
    return channel instanceof SparseChannel sparse ? sparse.skipZeros(maxBytes) : 0;
  }

  /**
   * Copies from any channel.
   *
   * @return the number of bytes; fewer than the limit only if the channel has ended
   */
  @CanIgnoreReturnValue
  static long copy(ReadableByteChannel channel, long maxBytes, ByteSink sink) throws IOException {
    ByteBuffer buffer = Buffers.take();
    long done = 0;
    while (done < maxBytes) {
      // Even a sink that hashes the zeros returns soon, and can be stopped then.
      long count = skipZeros(channel, Math.min(maxBytes - done, 64 << 20));
      if (count > 0) {
        sink.writeZeros(count);
      } else {
        count = channel.read(buffer.clear().limit((int) Math.min(Buffers.BYTES, maxBytes - done)));
        if (count < 0) {
          break;
        }
        sink.write(buffer.flip());
      }
      done += count;
    }
    Buffers.giveBack(buffer);
    return done;
  }
}
