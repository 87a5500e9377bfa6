package dev.assetmanagerd.storage.cache;

import dev.assetmanagerd.storage.blob.Sha256;
import dev.assetmanagerd.storage.index.TransferByteCounts;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Future;
import java.util.function.Consumer;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * One fetch of one blob, and all callers that wait for it. Each of them gets its own hold on the
 * file, which prevents eviction until the caller releases it.
 *
 * <p>A running fetch continues even if all callers give up. So a blob that takes longer than any
 * caller waits is still fetched, and a later request finds it or joins the fetch. Thread-safe.
 */
final class InFlightFetch {
  private static final int MAX_SOURCES = 64;

  final Sha256 digest;
  final long sizeBytes;
  final Supplier<List<Sha256>> similar;
  final String sparseDigest;
  final boolean secret;
  final @Nullable Consumer<String> learned;
  final TransferByteCounts counts = new TransferByteCounts();

  private final CacheContents contents;
  private final CompletableFuture<CacheEntry> landed = new CompletableFuture<>();
  private final List<BlobSource> sources = new ArrayList<>();
  private @Nullable Runnable task;
  private int waiting;
  private boolean begun;
  private boolean ended;
  private boolean outOfSources;

  /** The file being downloaded, from which peers can already read. */
  volatile @Nullable PartialBlob partial;

  InFlightFetch(BlobFetchRequest wanted, CacheContents contents) {
    this.digest = wanted.digest();
    this.sizeBytes = wanted.sizeBytes();
    this.similar = wanted.similar();
    this.sparseDigest = wanted.sparseDigest();
    this.secret = wanted.secret();
    this.learned = wanted.learned();
    this.contents = contents;
  }

  /**
   * Joins the fetch, and adds the caller's sources. Returns false if it has ended, or is about to
   * fail because all sources were tried.
   */
  synchronized boolean join(List<BlobSource> more) {
    if (ended || outOfSources) {
      return false;
    }
    waiting++;
    for (BlobSource source : more) {
      if (sources.size() < MAX_SOURCES && !sources.contains(source)) {
        sources.add(source);
      }
    }
    return true;
  }

  synchronized void runsAs(Runnable task) {
    this.task = task;
  }

  /**
   * Marks the fetch as started. Returns false if it has already ended, for example because all
   * callers gave up.
   */
  synchronized boolean begin() {
    begun = true;
    return !ended;
  }

  /**
   * Returns a source by its number. If there are no more, returns empty, and nobody can add any
   * from then on.
   */
  synchronized Optional<BlobSource> source(int number) {
    if (number < sources.size()) {
      return Optional.of(sources.get(number));
    }
    outOfSources = true;

    return Optional.empty();
  }

  synchronized BlobSource lastSource() {
    return sources.getLast();
  }

  synchronized boolean isLastSource(int number) {
    return number == sources.size() - 1;
  }

  /** Completes when the fetch ends. Each caller that joined then holds the entry. */
  CompletableFuture<CacheEntry> landed() {
    return landed;
  }

  /** Returns whether the fetch has succeeded, failed, or was given up before it started. */
  synchronized boolean isOver() {
    return ended;
  }

  /**
   * Gives up waiting.
   *
   * @return the task to cancel, if nobody is waiting any more and it has not started; else empty
   */
  synchronized Optional<Runnable> leave() {
    if (ended) {
      if (landed.state() == Future.State.SUCCESS) {
        contents.release(landed.resultNow());
      }
      return Optional.empty();
    }
    waiting--;
    if (waiting > 0 || begun) {
      return Optional.empty();
    }
    ended = true;
    return Optional.ofNullable(task);
  }

  /**
   * Completes the fetch, giving each waiter its own hold on the entry. The fetching thread's hold
   * is released first, so that the file can be evicted as soon as the waiters release it.
   */
  synchronized void land(CacheEntry entry) {
    if (!ended) {
      for (int i = 0; i < waiting; i++) {
        contents.holdAgain(entry);
      }
    }
    contents.release(entry);
    if (!ended) {
      ended = true;
      landed.complete(entry);
    }
  }

  synchronized void fail(Throwable failure) {
    if (!ended) {
      ended = true;
      landed.completeExceptionally(failure);
    }
  }
}
