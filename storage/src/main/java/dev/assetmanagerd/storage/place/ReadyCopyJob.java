package dev.assetmanagerd.storage.place;

import dev.assetmanagerd.base.Await;
import dev.assetmanagerd.storage.file.SparseChannel;
import dev.assetmanagerd.storage.file.SparseReader;
import dev.assetmanagerd.storage.stream.StreamDigester;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.concurrent.CancellationException;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeoutException;
import java.util.function.BooleanSupplier;

/**
 * One ready copy that is being made. Its flags change under the lock of the {@link ReadyCopyJobs}.
 */
final class ReadyCopyJob {
  private static final Duration POLL_INTERVAL = Duration.ofMillis(100);
  private static final int HASH_BYTES = 4 << 20;

  final ReadyCopyDirectory directory;
  final PlacementSource.OfFile source;

  /** The digest to verify the copy against; empty to use its SHA-256. */
  private final String sparseDigest;

  /** Whether this copy was started before any VM asked for it. */
  final boolean ahead;

  final CompletableFuture<Boolean> done = new CompletableFuture<>();
  volatile boolean claimed;
  volatile boolean cancelled;
  volatile long nanosLeft;

  ReadyCopyJob(
      ReadyCopyDirectory directory,
      PlacementSource.OfFile source,
      String sparseDigest,
      boolean ahead) {
    this.sparseDigest = sparseDigest;
    this.directory = directory;
    this.source = source;
    this.ahead = ahead;
  }

  /**
   * Makes the copy. If the disk is full and a VM requested this copy, deletes ready copies and
   * retries.
   */
  void run() throws IOException {
    try {
      copy();
    } catch (IOException e) {
      if ((ahead && !claimed) || !directory.freeSpaceAfter(e)) {
        throw e;
      }
      copy();
    }
  }

  private void copy() throws IOException {
    long begin = System.nanoTime();
    directory.add(
        source,
        part -> {
          stopIfCancelled();
          nanosLeft = (long) ((System.nanoTime() - begin) * (1 - part) / part);
        },
        this::verify);
  }

  /** Verifies the copy's checksum. Stops early and returns false if a VM starts waiting for it. */
  private boolean verify(Path file) throws IOException {
    StreamDigester digests = StreamDigester.toVerify(sparseDigest);
    try (SparseReader bytes = SparseReader.open(file, 0)) {
      do {
        stopIfCancelled();
        if (claimed) {
          return false;
        }
      } while (SparseChannel.copy(bytes, HASH_BYTES, digests) == HASH_BYTES);
    }
    if (!digests.finish().matches(source.content(), sparseDigest)) {
      throw new PlacementException(
          PlacementException.Reason.SOURCE_CHANGED,
          source.path(),
          "a copy of it does not have its checksum",
          null);
    }
    return true;
  }

  private void stopIfCancelled() {
    if (cancelled) {
      throw new CancellationException();
    }
  }

  /** Waits until the job has ended. Throws as soon as {@code awaited} returns false. */
  void await(BooleanSupplier awaited) throws IOException {
    while (Await.failure(done, POLL_INTERVAL).orElse(null) instanceof TimeoutException) {
      if (!awaited.getAsBoolean()) {
        throw new InterruptedIOException(
            "the caller stopped waiting; copying continues, and a retry reuses the copy");
      }
    }
    Await.result(done, Duration.ZERO, Await::asIo);
  }
}
