package dev.assetmanagerd.storage.file;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.function.LongConsumer;

/** Consumes the bytes of a stream in order. For one thread at a time. */
public interface ByteSink {
  ByteSink NONE = counting(count -> {});

  /**
   * Consumes the remaining bytes. It may move the buffer's position, but must not keep the buffer.
   */
  void write(ByteBuffer bytes) throws IOException;

  /** Consumes {@code count} zero bytes. Most sinks override this to avoid processing each one. */
  default void writeZeros(long count) throws IOException {
    for (long left = count; left > 0; ) {
      ByteBuffer zeros = SparseFiles.zeros(left);
      left -= zeros.remaining();
      write(zeros);
    }
  }

  /** Returns a sink that passes everything to this one, and then to another. */
  default ByteSink andThen(ByteSink next) {
    ByteSink first = this;
    return new ByteSink() {
      @Override
      public void write(ByteBuffer bytes) throws IOException {
        first.write(bytes.duplicate());
        next.write(bytes);
      }

      @Override
      public void writeZeros(long count) throws IOException {
        first.writeZeros(count);
        next.writeZeros(count);
      }
    };
  }

  /** Returns a sink that only reports byte counts. The listener may block or throw. */
  static ByteSink counting(LongConsumer listener) {
    return new ByteSink() {
      @Override
      public void write(ByteBuffer bytes) {
        listener.accept(bytes.remaining());
      }

      @Override
      public void writeZeros(long count) {
        listener.accept(count);
      }
    };
  }
}
