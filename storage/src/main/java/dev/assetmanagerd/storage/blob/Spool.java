package dev.assetmanagerd.storage.blob;

import dev.assetmanagerd.storage.file.IoSteps;
import dev.assetmanagerd.storage.index.BlockIndex;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.security.MessageDigest;
import java.util.Optional;
import java.util.concurrent.Executor;
import org.jspecify.annotations.Nullable;

/**
 * Receives an upload: counts, hashes and writes its bytes to a file in one pass, in constant
 * memory.
 *
 * <p>The caller's thread hashes while a thread of an executor writes, so a large upload takes only
 * as long as the slower of the two. The caller waits if the disk cannot keep up.
 *
 * <p>For one thread at a time. A failed spool stays failed; close it.
 */
public final class Spool implements AutoCloseable {
  private final long limitBytes;
  private final SteppedFile file;
  private final WriteBehind writer;
  private final MessageDigest digest = Hashing.newSha256();
  private long sizeBytes;
  private boolean finished;
  private @Nullable StagedIndex index;

  private Spool(SteppedFile file, long limitBytes, Executor executor) {
    this.file = file;
    this.limitBytes = limitBytes;
    this.writer = new WriteBehind(file, executor);
  }

  /** Opens a spool that does all its work in the caller's thread. */
  public static Spool open(Path stagingDirectory, String nodeId, long limitBytes)
      throws IOException {
    return open(stagingDirectory, nodeId, limitBytes, Runnable::run);
  }

  /**
   * Opens a spool for files on their way into a store.
   *
   * @param store the file is created in its staging directory
   * @param nodeId of this node; its next start finds leftovers by it
   * @param limitBytes maximum size of the upload
   * @param executor runs the writes. Each task ends when there is nothing left to write. If the
   *     number of threads is limited, they must not call this spool themselves, or they could wait
   *     for each other
   */
  public static Spool open(BlobWriter store, String nodeId, long limitBytes, Executor executor)
      throws IOException {
    return open(store.steps(), store.stagingDirectory(), nodeId, limitBytes, executor);
  }

  /** Opens such a spool for a whole blob, which also makes its block index. */
  public static Spool openIndexing(
      BlobWriter store, String nodeId, long limitBytes, Executor executor) throws IOException {
    StagedIndex index =
        new StagedIndex(store.steps(), store.stagingDirectory().resolve(StagedName.next(nodeId)));
    Spool spool = open(store, nodeId, limitBytes, executor);
    spool.index = index;
    return spool;
  }

  /** Opens a spool in an existing directory on a local disk. */
  public static Spool open(Path stagingDirectory, String nodeId, long limitBytes, Executor executor)
      throws IOException {
    return open(IoSteps.DIRECT, stagingDirectory, nodeId, limitBytes, executor);
  }

  private static Spool open(
      IoSteps steps, Path directory, String nodeId, long limitBytes, Executor executor)
      throws IOException {
    if (limitBytes < 0) {
      throw new IllegalArgumentException("limit of " + limitBytes + " bytes");
    }
    Path file = directory.resolve(StagedName.next(nodeId));
    return new Spool(SteppedFile.create(steps, file), limitBytes, executor);
  }

  /**
   * Appends the remaining bytes of the buffers, which can be reused when this returns.
   *
   * @throws BlobTooLargeException if the upload would exceed the limit; nothing is appended then
   */
  public void write(ByteBuffer... data) throws IOException {
    if (finished) {
      throw new IllegalStateException("the spool is finished");
    }
    long more = 0;
    for (ByteBuffer buffer : data) {
      more += buffer.remaining();
    }
    requireRoom(more);
    for (ByteBuffer buffer : data) {
      writer.append(buffer, this::digest);
    }
    sizeBytes += more;
  }

  /** Throws if this many more bytes would exceed the limit. */
  public void requireRoom(long moreBytes) throws BlobTooLargeException {
    if (moreBytes > limitBytes - sizeBytes) {
      throw new BlobTooLargeException(limitBytes);
    }
  }

  private void digest(ByteBuffer bytes) throws IOException {
    digest.update(bytes.duplicate());
    if (index != null) {
      index.add(bytes);
    }
  }

  /** Number of bytes received so far. */
  public long sizeBytes() {
    return sizeBytes;
  }

  /**
   * Waits until everything is written and flushed to the disk. Nothing can be written afterwards.
   */
  public SpooledFile finish() throws IOException {
    if (finished) {
      throw new IllegalStateException("the spool is finished");
    }
    finished = true;
    writer.finish();
    long found = file.finish();
    if (found != sizeBytes) {
      throw new IOException(
          file.path() + " has " + found + " bytes after writing " + sizeBytes + " to it");
    }
    Path blocks = index != null && sizeBytes >= BlockIndex.MIN_BLOB_BYTES ? index.finish() : null;
    return new SpooledFile(
        file.path(), sizeBytes, Hashing.finish(digest), Optional.ofNullable(blocks));
  }

  /**
   * Deletes the file, unless a store has taken it. May be called again. If the file system hangs,
   * the file is deleted later, and the caller does not wait for it.
   */
  @Override
  public void close() {
    finished = true;
    if (index != null) {
      index.delete();
    }
    file.delete(); // a write in another thread fails, which nobody notices
  }
}
