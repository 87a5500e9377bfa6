package dev.assetmanagerd.host.prepare;

import com.google.common.base.Throwables;
import com.google.common.collect.Lists;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.base.Await;
import dev.assetmanagerd.call.UnaryResponses;
import dev.assetmanagerd.call.errors.ApiErrors;
import dev.assetmanagerd.host.files.BlobsInUse;
import dev.assetmanagerd.storage.cache.CacheFullException;
import dev.assetmanagerd.storage.cache.LocalBlob;
import dev.assetmanagerd.storage.place.PlacementSource;
import io.grpc.Context;
import io.grpc.Deadline;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;

/**
 * Files of several assets and their metadata, fetched in parallel and held until this is closed.
 */
final class FetchedFiles implements AutoCloseable {
  /** Each fetch ends at the deadline. This is extra time for it to report that. */
  private static final Duration GRACE = Duration.ofSeconds(5);

  private static final long POLL_MILLIS = 100;

  private final List<CompletableFuture<LocalBlob>> files;
  private final List<CompletableFuture<Optional<PlacementSource>>> companions;

  private FetchedFiles(
      List<CompletableFuture<LocalBlob>> files,
      List<CompletableFuture<Optional<PlacementSource>>> companions) {
    this.files = files;
    this.companions = companions;
  }

  /**
   * Waits until all files are here. If one cannot be fetched or the current call ends, this throws
   * and holds none.
   *
   * @param deadline for all files together; a fetch that starts late, because all threads are busy,
   *     has the remaining time
   * @param localTime how long after the deadline files may still be expanded and checked
   * @param executor may run a task on the submitting thread
   * @param spaceLock calls that lack room release their files and retry one at a time. Otherwise
   *     each could hold the room that another waits for
   */
  static FetchedFiles hold(
      Source source,
      AssetResolver cluster,
      List<Asset> assets,
      Deadline deadline,
      Duration localTime,
      Executor executor,
      Semaphore spaceLock)
      throws IOException {
    boolean hasLock = false;
    try {
      while (true) {
        FetchedFiles fetched =
            new FetchedFiles(
                each(assets, asset -> source.hold(asset, remaining(deadline)), executor),
                each(assets, cluster::metadata, executor));
        try {
          fetched.await(remaining(deadline).plus(GRACE).plus(localTime));
          return fetched;
        } catch (RuntimeException e) {
          fetched.close();
          if (deadline.isExpired() || !fetched.lacksSpaceForNow(assets)) {
            throw e;
          }
        }
        if (hasLock) {
          Await.pauseOrThrow(Duration.ofMillis(POLL_MILLIS));
        }
        while (!hasLock && UnaryResponses.isAwaited() && !deadline.isExpired()) {
          hasLock = spaceLock.tryAcquire(1, TimeUnit.SECONDS);
        }
      }
    } catch (InterruptedException e) {
      throw Await.interrupted("for room in the cache", e);
    } finally {
      if (hasLock) {
        spaceLock.release();
      }
    }
  }

  private boolean lacksSpaceForNow(List<Asset> assets) {
    List<String> own = assets.stream().map(Asset::getChecksum).toList();
    List<Throwable> failures =
        files.stream()
            .filter(CompletableFuture::isDone)
            .flatMap(file -> Await.failure(file, Duration.ZERO).stream())
            .map(Throwables::getRootCause)
            .toList();
    return !failures.isEmpty()
        && failures.stream()
            .allMatch(cause -> cause instanceof CacheFullException full && full.isTemporary(own));
  }

  private static <T> List<CompletableFuture<T>> each(
      List<Asset> assets, Fetch<T> fetch, Executor executor) {
    Executor ofThisCall = Context.current().fixedContextExecutor(executor);
    List<CompletableFuture<T>> started = new ArrayList<>();
    for (Asset asset : assets) {
      started.add(
          CompletableFuture.supplyAsync(
              () -> {
                UnaryResponses.checkAwaited();
                try {
                  return fetch.of(asset);
                } catch (IOException e) {
                  throw new UncheckedIOException(e);
                }
              },
              ofThisCall));
    }
    return started;
  }

  private static Duration remaining(Deadline deadline) {
    return Duration.ofNanos(Math.max(0, deadline.timeRemaining(TimeUnit.NANOSECONDS)));
  }

  private void await(Duration bound) {
    List<CompletableFuture<?>> parts = new ArrayList<>(files);
    parts.addAll(companions);
    CompletableFuture<Void> all = CompletableFuture.allOf(parts.toArray(CompletableFuture[]::new));
    for (CompletableFuture<?> part : parts) {
      // The first failure ends the wait, even if other fetches are still running.
      var _ =
          part.whenComplete((had, failure) -> {
            if (failure != null) {
              all.completeExceptionally(failure);
            }
          });
    }
    Await.result(
        all,
        bound,
        failure ->
            ApiErrors.of(failure instanceof InterruptedException ? Await.asIo(failure) : failure),
        () -> ApiErrors.deadlineExceeded("the bytes of the assets did not arrive in time"));
  }

  /** Returns the file of the asset at this index. */
  Path path(int number) {
    return files.get(number).resultNow().path();
  }

  boolean areIntact() throws IOException {
    var held = Lists.transform(files, CompletableFuture::resultNow);
    return BlobsInUse.areIntact(held, /* fromDrive= */ true); // reflinks use the drive
  }

  boolean isMovable(int number) {
    return files.get(number).resultNow().isMovable();
  }

  /** Returns the metadata of the asset at this index. */
  Optional<PlacementSource> companion(int number) {
    return companions.get(number).resultNow();
  }

  /** Releases all files. Those still being fetched are released when they arrive. */
  @Override
  public void close() {
    for (CompletableFuture<LocalBlob> file : files) {
      var _ = file.thenAccept(LocalBlob::close);
    }
  }

  /** Provides the file of an asset. */
  interface Source {
    LocalBlob hold(Asset asset, Duration timeout) throws IOException;
  }

  private interface Fetch<T> {
    T of(Asset asset) throws IOException;
  }
}
