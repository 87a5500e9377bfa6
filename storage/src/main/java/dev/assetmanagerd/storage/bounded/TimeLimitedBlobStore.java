package dev.assetmanagerd.storage.bounded;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.assetmanagerd.storage.blob.BlobStat;
import dev.assetmanagerd.storage.blob.BlobStore;
import dev.assetmanagerd.storage.blob.BlockIndexStore;
import dev.assetmanagerd.storage.blob.Sha256;
import dev.assetmanagerd.storage.blob.StoreMetadataFiles;
import dev.assetmanagerd.storage.blob.UploadPartStore;
import dev.assetmanagerd.storage.file.IoRunner;
import dev.assetmanagerd.storage.file.StaleNfsHandleRetry.IoCall;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.nio.channels.ReadableByteChannel;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.HashMap;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * Adds timeouts to a store whose file system may hang. A call that times out throws {@link
 * StoreHangsException}, but may still take effect when the file system recovers.
 *
 * <p>The timeout applies to each file system operation ("step"). Reading, listing and {@linkplain
 * #steps() spooling} take many steps, and other calls one. A step blocks for at most twice the
 * timeout: once to get a thread, once for the work. Thread-safe.
 */
public final class TimeLimitedBlobStore implements BlobStore {
  private final BlobStore store;
  private final UploadPartStore parts;
  private final TimeLimitedIoRunner steps;

  /** Deletions that have timed out but are still running, by location. */
  @GuardedBy("lateDeletions")
  private final Map<String, LateDeletion> lateDeletions = new HashMap<>();

  private static final class LateDeletion {
    private boolean begun;
    private boolean ended;
    private boolean abandoned;
  }

  /**
   * Wraps a store.
   *
   * @param store a store that keeps its blobs in a directory
   * @param parts the store for upload parts in the same directory
   * @param steps runs all file system calls; the caller closes it
   */
  public TimeLimitedBlobStore(BlobStore store, UploadPartStore parts, TimeLimitedIoRunner steps) {
    this.store = store;
    this.parts = new TimeLimitedUploadPartStore(parts, steps);
    this.steps = steps;
  }

  /** Returns the store for the parts of unfinished uploads, with the same timeouts. */
  public UploadPartStore parts() {
    return parts;
  }

  @Override
  public BlockIndexStore indexes() {
    return new TimeLimitedBlockIndexStore(store.indexes(), steps);
  }

  @Override
  public StoreMetadataFiles files() throws IOException {
    return new TimeLimitedMetadataFiles(store.files(), steps);
  }

  @Override
  public Path stagingDirectory() {
    return store.stagingDirectory();
  }

  @Override
  public IoRunner steps() {
    return steps;
  }

  @Override
  public Optional<BlobStat> stat(String location) throws IOException {
    return steps.run("stat a blob", () -> store.stat(location));
  }

  @Override
  public ReadableByteChannel open(String location, long offset) throws IOException {
    return TimeLimitedReadChannel.open(steps, at -> store.open(location, at), offset);
  }

  @Override
  public Optional<Path> localFile(String location) throws IOException {
    return steps.run("find a file", () -> store.localFile(location));
  }

  @Override
  public void dropCached(String location) throws IOException {
    steps.runAction("drop a file from the page cache", () -> store.dropCached(location));
  }

  @Override
  public void put(Path staged, String location, Sha256 digest, long sizeBytes) throws IOException {
    StagedFileOperation step = new StagedFileOperation(steps, staged);
    step.run(
        "publish a blob",
        () -> {
          requireNoLateDeletion(location);
          store.put(staged, location, digest, sizeBytes);
        });
  }

  @Override
  public void putAt(Path staged, String location, Sha256 digest, long sizeBytes)
      throws IOException {
    new StagedFileOperation(steps, staged)
        .run(
            "publish a file",
            () -> {
              requireNoLateDeletion(location);
              store.putAt(staged, location, digest, sizeBytes);
            });
  }

  /**
   * Deletes the blob. A deletion that hangs may happen later, and could then hit a blob that was
   * put again. So until it has ended, this node neither puts nor deletes blobs at the same
   * location.
   */
  @Override
  public boolean delete(String location) throws IOException {
    return removing("delete a blob", location, () -> store.delete(location));
  }

  @Override
  public boolean canQuarantine() {
    return store.canQuarantine();
  }

  /**
   * Quarantines the blob. As with {@link #delete}, a call that hangs blocks the location until it
   * ends.
   */
  @Override
  public boolean quarantine(BlobStat wrong) throws IOException {
    return removing("set a blob aside", wrong.location(), () -> store.quarantine(wrong));
  }

  private boolean removing(String what, String location, IoCall<Boolean> call) throws IOException {
    requireNoLateDeletion(location);
    LateDeletion deletion = new LateDeletion();
    try {
      return steps.run(
          what,
          () -> {
            begin(deletion);
            try {
              return call.run();
            } finally {
              ended(location, deletion);
            }
          });
    } catch (StoreHangsException | InterruptedIOException e) {
      late(location, deletion);
      throw e;
    }
  }

  private void begin(LateDeletion deletion) throws IOException {
    synchronized (lateDeletions) {
      if (deletion.abandoned) {
        throw new IOException("the deletion was skipped, because its caller stopped waiting");
      }
      deletion.begun = true;
    }
  }

  private void late(String location, LateDeletion deletion) {
    synchronized (lateDeletions) {
      deletion.abandoned = true;
      if (deletion.begun && !deletion.ended) {
        lateDeletions.put(location, deletion);
      }
    }
  }

  private void ended(String location, LateDeletion deletion) {
    synchronized (lateDeletions) {
      deletion.ended = true;
      lateDeletions.remove(location, deletion);
    }
  }

  private void requireNoLateDeletion(String location) throws StoreHangsException {
    synchronized (lateDeletions) {
      if (lateDeletions.containsKey(location)) {
        throw steps.hangs("an earlier deletion of the same blob has not ended");
      }
    }
  }

  @Override
  public Stream<BlobStat> list() throws IOException {
    return TimeLimitedListing.of(steps, store::list);
  }

  @Override
  public Instant storeTime() throws IOException {
    return steps.run("ask for the time", store::storeTime);
  }

  @Override
  public int cleanUp(Duration olderThan) throws IOException {
    return steps.run("delete leftovers", () -> store.cleanUp(olderThan));
  }
}
