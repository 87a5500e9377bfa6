package dev.assetmanagerd.storage.blob;

import dev.assetmanagerd.storage.file.ByteSink;
import dev.assetmanagerd.storage.file.IoSteps;
import dev.assetmanagerd.storage.index.BlockIndex;
import dev.assetmanagerd.storage.stream.Digests;
import dev.assetmanagerd.storage.stream.Pipeline;
import dev.assetmanagerd.storage.stream.SparseDigest;
import dev.assetmanagerd.storage.stream.SteppedFile;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Executor;

/**
 * Receives an upload: counts, hashes and writes its bytes to a staged file, through a {@link
 * Pipeline}. For one thread at a time. A failed spool stays failed; close it.
 */
public final class Spool implements ByteSink, AutoCloseable {
  private final long limitBytes;
  private final SteppedFile file;
  private final Digests sha256 = Digests.sha256();
  private final SparseDigest sparse = new SparseDigest();
  private final StagedIndex index;
  private final Pipeline pipeline;
  private final Optional<BlobWriter.Preview> preview;
  private final Hashes hashes;
  private long sizeBytes;
  private boolean finished;

  /** What a spool computes. */
  private enum Hashes {
    NONE,
    DIGESTS,
    DIGESTS_AND_INDEX
  }

  private Spool(
      IoSteps steps,
      Path directory,
      String nodeId,
      long limitBytes,
      Executor executor,
      Hashes hashes,
      Optional<BlobWriter.Preview> preview)
      throws IOException {
    this.preview = preview;
    this.hashes = hashes;
    this.limitBytes = limitBytes;
    this.index = new StagedIndex(steps, directory.resolve(StagedName.next(nodeId)));
    this.file = SteppedFile.create(steps, directory.resolve(StagedName.next(nodeId)));
    List<ByteSink> stages = new ArrayList<>(List.of(file));
    if (hashes != Hashes.NONE) {
      stages.add(sha256);
      stages.add(hashes == Hashes.DIGESTS ? sparse : sparse.andThen(index.sink()));
      preview.ifPresent(stages::add);
    }
    this.pipeline = new Pipeline(executor, stages);
  }

  /**
   * Opens a spool for a blob on its way into a store.
   *
   * @param nodeId of this node; its next start finds leftovers by it
   * @param limitBytes maximum size of the upload
   * @param executor runs the stages of the pipeline
   */
  public static Spool open(BlobWriter store, String nodeId, long limitBytes, Executor executor)
      throws IOException {
    return new Spool(
        store.steps(),
        store.stagingDirectory(),
        nodeId,
        limitBytes,
        executor,
        Hashes.DIGESTS_AND_INDEX,
        store.preview());
  }

  /**
   * Opens a spool for a pack, which gets no block index because it shares no blocks with other
   * blobs.
   */
  public static Spool openPack(BlobWriter store, String nodeId, long limitBytes, Executor executor)
      throws IOException {
    return new Spool(
        store.steps(),
        store.stagingDirectory(),
        nodeId,
        limitBytes,
        executor,
        Hashes.DIGESTS,
        store.preview());
  }

  /** Opens a spool in an existing directory on a local disk. */
  public static Spool open(Path directory, String nodeId, long limitBytes, Executor executor)
      throws IOException {
    return new Spool(
        IoSteps.DIRECT,
        directory,
        nodeId,
        limitBytes,
        executor,
        Hashes.DIGESTS_AND_INDEX,
        Optional.empty());
  }

  /** Opens a spool that hashes nothing. End it with {@link #finishFile}. */
  public static Spool openPart(BlobWriter store, String nodeId, long limitBytes, Executor executor)
      throws IOException {
    return new Spool(
        store.steps(),
        store.stagingDirectory(),
        nodeId,
        limitBytes,
        executor,
        Hashes.NONE,
        Optional.empty());
  }

  @Override
  public void write(ByteBuffer bytes) throws IOException {
    requireRoom(bytes.remaining());
    sizeBytes += bytes.remaining();
    pipeline.write(bytes);
  }

  @Override
  public void writeZeros(long count) throws IOException {
    requireRoom(count);
    sizeBytes += count;
    pipeline.writeZeros(count);
  }

  /** Throws if this many more bytes would exceed the limit. */
  public void requireRoom(long moreBytes) throws BlobTooLargeException {
    if (finished) {
      throw new IllegalStateException("the spool is finished");
    }
    if (moreBytes > limitBytes - sizeBytes) {
      throw new BlobTooLargeException(limitBytes);
    }
  }

  /** Number of bytes received so far. */
  public long sizeBytes() {
    return sizeBytes;
  }

  /**
   * Waits until everything is written and flushed to the disk. Nothing can be written afterwards.
   */
  public Path finishFile() throws IOException {
    requireRoom(0);
    finished = true;
    pipeline.drain();
    file.flush();
    long found = file.finish();
    if (found != sizeBytes) {
      throw new IOException(
          file.path() + " has " + found + " bytes after writing " + sizeBytes + " to it");
    }
    return file.path();
  }

  /** Like {@link #finishFile}, with the digests and the block index. */
  public SpooledFile finish() throws IOException {
    Path path = finishFile();
    Sha256 digest = new Sha256(sha256.finish().sha256());
    if (preview.isPresent()) {
      preview.get().finish(digest);
    }
    return new SpooledFile(
        path,
        sizeBytes,
        digest,
        sizeBytes < SparseDigest.MIN_BLOB_BYTES ? "" : sparse.finish(),
        hashes == Hashes.DIGESTS || sizeBytes < BlockIndex.MIN_BLOB_BYTES
            ? Optional.empty()
            : Optional.of(index.finish()));
  }

  /**
   * Deletes the file, unless a store has taken it. May be called again. If the file system hangs,
   * the file is deleted later, and the caller does not wait for it.
   */
  @Override
  public void close() {
    finished = true;
    index.delete();
    file.delete(); // a concurrent write then fails, which is harmless
  }
}
