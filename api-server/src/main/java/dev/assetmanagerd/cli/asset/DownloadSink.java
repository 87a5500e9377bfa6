package dev.assetmanagerd.cli.asset;

import com.google.common.hash.Hasher;
import com.google.common.hash.Hashing;
import dev.assetmanagerd.cli.base.OutputFile;
import dev.assetmanagerd.storage.file.SparseAppender;
import java.io.Closeable;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.channels.OverlappingFileLockException;
import java.nio.file.Files;
import java.nio.file.Path;

/** Takes the bytes of a download in order. For one thread. */
sealed interface DownloadSink extends Closeable {
  /** Number of bytes in the sink, including those of an earlier run. */
  long receivedBytes();

  /** Number of bytes that an earlier run left. */
  long earlierBytes();

  void write(ByteBuffer bytes) throws IOException;

  /** SHA-256 of all bytes in the sink, in lower-case hexadecimal. Call it once. */
  String checksum();

  /** Deletes all bytes. Call it only if an earlier run left some. */
  void restart() throws IOException;

  /** Call it when all bytes are there and right. */
  void publish() throws IOException;

  /** Call it when the bytes are wrong. */
  void discard() throws IOException;

  /** A pipe or a device, where written bytes cannot be taken back, and zeros must be written. */
  final class InPlace implements DownloadSink {
    private final Hasher digest = Hashing.sha256().newHasher();
    private final OutputStream output;
    private long receivedBytes;

    InPlace(OutputStream output) {
      this.output = output;
    }

    @Override
    public long receivedBytes() {
      return receivedBytes;
    }

    @Override
    public long earlierBytes() {
      return 0;
    }

    @Override
    public void write(ByteBuffer bytes) throws IOException {
      byte[] chunk = new byte[bytes.remaining()];
      bytes.get(chunk);
      output.write(chunk);
      digest.putBytes(chunk);
      receivedBytes += chunk.length;
    }

    @Override
    public String checksum() {
      return digest.hash().toString();
    }

    @Override
    public void restart() {
      throw new IllegalStateException("no earlier run can leave bytes here");
    }

    @Override
    public void publish() throws IOException {
      output.close();
    }

    @Override
    public void discard() {}

    @Override
    public void close() throws IOException {
      output.close();
    }
  }

  /**
   * A file beside the target, which is renamed to the target when it is complete and right. After
   * an interruption it stays, and the next download continues it.
   */
  final class PartialFile implements DownloadSink {
    private static final int BUFFER_BYTES = 1 << 20;

    private final OutputFile target;
    private final Path partial;
    private final FileChannel channel;
    private SparseAppender appender;
    private Hasher digest = Hashing.sha256().newHasher();
    private long earlierBytes;
    private long receivedBytes;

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
        receivedBytes += buffer.position();
        digest.putBytes(buffer.flip());
      }
      earlierBytes = receivedBytes;
      appender = new SparseAppender(channel, receivedBytes);
    }

    @Override
    public long receivedBytes() {
      return receivedBytes;
    }

    @Override
    public long earlierBytes() {
      return earlierBytes;
    }

    @Override
    public void write(ByteBuffer bytes) throws IOException {
      digest.putBytes(bytes.duplicate());
      int length = bytes.remaining();
      appender.append(bytes);
      receivedBytes += length; // not if writing failed: the next run continues here
    }

    @Override
    public String checksum() {
      return digest.hash().toString();
    }

    @Override
    public void restart() throws IOException {
      channel.truncate(0);
      digest = Hashing.sha256().newHasher();
      appender = new SparseAppender(channel, 0);
      earlierBytes = 0;
      receivedBytes = 0;
    }

    @Override
    public void publish() throws IOException {
      appender.finish();
      channel.force(true);
      target.publish(partial);
    }

    @Override
    public void discard() throws IOException {
      Files.deleteIfExists(partial);
    }

    /** Keeps the bytes for the next run, if there are any. */
    @Override
    public void close() throws IOException {
      try (channel) {
        if (receivedBytes == 0) {
          Files.deleteIfExists(partial);
        } else if (channel.isOpen()) {
          appender.finish();
        }
      }
    }
  }
}
