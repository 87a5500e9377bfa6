package dev.assetmanagerd.storage.file;

import java.io.Closeable;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.FileStore;
import java.nio.file.Files;
import java.nio.file.LinkOption;
import java.nio.file.OpenOption;
import java.nio.file.Path;
import java.util.Objects;
import java.util.Queue;
import java.util.Set;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.Semaphore;
import org.jspecify.annotations.Nullable;

/**
 * A file that is read or written past the page cache, in units of its buffer. For a large file that
 * passes once, filling that cache can take more CPU than all other work, and evicts what VMs need.
 */
record DirectFile(FileChannel channel, ByteBuffer buffer) implements Closeable {
  static final int BUFFER_BYTES = 1 << 20;

  /** So much of a file's data goes through the page cache in any case. */
  static final long CACHED_BYTES = 32 << 20;

  /** Others refuse direct I/O, or wait for a server at each call. */
  private static final Set<String> FILE_SYSTEMS = Set.of("ext4", "xfs");

  /** Limits the memory outside the heap. */
  private static final Semaphore PERMITS = new Semaphore(8);

  private static final Queue<ByteBuffer> FREE = new ConcurrentLinkedQueue<>();

  /** Returns null if the page cache must be used. */
  static @Nullable DirectFile open(Path path, OpenOption mode) {
    if (!PERMITS.tryAcquire()) {
      return null;
    }
    try {
      FileStore store = Files.getFileStore(path);
      if (FILE_SYSTEMS.contains(store.type()) && store.getBlockSize() <= SparseFiles.BLOCK_BYTES) {
        // Naming this class would make the compiler warn.
        var direct =
            (OpenOption)
                Class.forName("com.sun.nio.file.ExtendedOpenOption").getField("DIRECT").get(null);
        return new DirectFile(
            FileChannel.open(path, mode, LinkOption.NOFOLLOW_LINKS, direct),
            Objects.requireNonNullElseGet(FREE.poll(), DirectFile::alignedBuffer));
      }
    } catch (IOException | ReflectiveOperationException | UnsupportedOperationException e) {
      // The page cache always works.
    }
    PERMITS.release();
    return null;
  }

  private static ByteBuffer alignedBuffer() {
    return ByteBuffer.allocateDirect(BUFFER_BYTES + SparseFiles.BLOCK_BYTES)
        .alignedSlice(SparseFiles.BLOCK_BYTES)
        .slice(0, BUFFER_BYTES);
  }

  /** Call it once, when nobody uses the buffer. */
  @Override
  public void close() throws IOException {
    FREE.add(buffer.clear());
    PERMITS.release();
    channel.close();
  }
}
