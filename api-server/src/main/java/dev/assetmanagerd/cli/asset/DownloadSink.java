package dev.assetmanagerd.cli.asset;

import com.google.common.hash.Hasher;
import com.google.common.hash.Hashing;
import dev.assetmanagerd.cli.base.OutputFile;
import dev.assetmanagerd.storage.file.EarlyFlush;
import dev.assetmanagerd.storage.file.SparseAppender;
import java.io.Closeable;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.channels.OverlappingFileLockException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.jspecify.annotations.Nullable;

/** Takes the bytes of a download in order. For one thread. */
abstract sealed class DownloadSink implements Closeable {
  private Hasher digest = Hashing.sha256().newHasher();
  private long receivedBytes;

  /** Number of bytes in the sink, including those of an earlier run. */
  final long receivedBytes() {
    return receivedBytes;
  }

  final void write(ByteBuffer bytes) throws IOException {
    store(bytes.duplicate());
    count(bytes); // not if writing failed: the next run continues here
  }

  /** SHA-256 of all bytes in the sink, in lower-case hexadecimal. Call it once. */
  final String checksum() {
    return digest.hash().toString();
  }

  final void count(ByteBuffer bytes) {
    receivedBytes += bytes.remaining();
    digest.putBytes(bytes);
  }

  final void resetCount() {
    digest = Hashing.sha256().newHasher();
    receivedBytes = 0;
  }

  abstract void store(ByteBuffer bytes) throws IOException;

  /** Deletes all bytes if an earlier run left some of them. Returns whether it did. */
  boolean restartIfResumed() throws IOException {
    return false;
  }

  /** Call it when all bytes are there and right. */
  abstract void publish() throws IOException;

  /** Call it when the bytes are wrong. */
  void discard() throws IOException {}

  /** A pipe or a device, where written bytes cannot be taken back, and zeros must be written. */
  static final class InPlace extends DownloadSink {
    private final OutputStream output;

    InPlace(OutputStream output) {
      this.output = output;
    }

    @Override
    void store(ByteBuffer bytes) throws IOException {
      byte[] chunk = new byte[bytes.remaining()];
      bytes.get(chunk);
      output.write(chunk);
    }

    @Override
    void publish() throws IOException {
      output.close();
    }

    @Override
    public void close() throws IOException {
      output.close();
    }
  }

  /**
   * A file beside the target, which is renamed to the target when it is complete and right. After
   * an interruption it stays, and the next download continues it.
   */
  static final class PartialFile extends DownloadSink {
    private static final int BUFFER_BYTES = 1 << 20;

    /** A smaller file is flushed sooner than the C library is loaded. */
    private static final long EARLY_FLUSH_BYTES = 64 << 20;

    private final OutputFile target;
    private final Path partial;
    private final FileChannel channel;
    private SparseAppender appender;
    private boolean resumed;
    private @Nullable EarlyFlush flush;

    private PartialFile(OutputFile target, FileChannel channel) {
      this.target = target;
      this.partial = target.resumablePart();
      this.channel = channel;
      this.appender = new SparseAppender(channel, 0);
    }

    /**
     * Opens the file, unless another process has it open.
     *
     * @param resume whether to keep the bytes that an earlier run left
     */
    static PartialFile open(OutputFile target, boolean resume) throws IOException {
      FileChannel channel = target.openResumablePart();
      boolean opened = false;
      try {
        PartialFile file = new PartialFile(target, channel);
        file.lock();
        if (resume) {
          file.readEarlier();
        } else {
          channel.truncate(0);
        }
        opened = true;
        return file;
      } finally {
        if (!opened) {
          channel.close();
        }
      }
    }

    private void lock() throws IOException {
      try {
        if (channel.tryLock() == null) {
          throw new IOException(partial + " is in use by another download");
        }
      } catch (OverlappingFileLockException e) {
        throw new IOException(partial + " is in use by another download", e);
      }
    }

    private void readEarlier() throws IOException {
      ByteBuffer buffer = ByteBuffer.allocate(BUFFER_BYTES);
      while (channel.read(buffer.clear()) >= 0) {
        count(buffer.flip());
      }
      resumed = receivedBytes() > 0;
      appender = new SparseAppender(channel, receivedBytes());
    }

    @Override
    void store(ByteBuffer bytes) throws IOException {
      int length = bytes.remaining();
      appender.append(bytes);
      if (flush == null && receivedBytes() >= EARLY_FLUSH_BYTES) {
        flush = new EarlyFlush(partial);
      }
      if (flush != null) {
        flush.wrote(receivedBytes(), length);
      }
    }

    @Override
    boolean restartIfResumed() throws IOException {
      if (!resumed) {
        return false;
      }
      channel.truncate(0);
      appender = new SparseAppender(channel, 0);
      resetCount();
      resumed = false;
      return true;
    }

    @Override
    void publish() throws IOException {
      appender.finish();
      channel.force(true);
      target.publish(partial);
    }

    @Override
    void discard() throws IOException {
      Files.deleteIfExists(partial);
    }

    /** Keeps the bytes for the next run, if there are any. */
    @Override
    public void close() throws IOException {
      try (channel) {
        if (receivedBytes() == 0) {
          Files.deleteIfExists(partial);
        } else if (channel.isOpen()) {
          appender.finish();
        }
      } finally {
        if (flush != null) {
          flush.close();
        }
      }
    }
  }
}
