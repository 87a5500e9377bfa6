package dev.assetmanagerd.storage.cache;

import dev.assetmanagerd.base.DurableFiles;
import dev.assetmanagerd.storage.cache.CacheFullException.Reason;
import dev.assetmanagerd.storage.file.DiskFailure;
import dev.assetmanagerd.storage.file.DiskStat;
import dev.assetmanagerd.storage.file.SparseFiles;
import dev.assetmanagerd.storage.stream.SparseDigest;
import dev.assetmanagerd.storage.stream.StreamDigester;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.nio.channels.FileChannel;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.atomic.LongAdder;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Downloads one blob into a file, trying one source after the other until the bytes are right. Each
 * source continues where the previous one failed. If the combined bytes are wrong, the last source
 * starts again from the beginning. A source that was given up can no longer write to the file. Use
 * it once.
 */
final class BlobDownload {
  private static final Logger log = LoggerFactory.getLogger(BlobDownload.class);

  private final InFlightFetch flight;
  private final BlockReuseHints hints;
  private final CacheFiles files;
  private final CacheContents contents;
  private final CacheEvictionPolicy space;
  private final BlobCacheOptions options;
  private final CacheCounters counters;
  private final ExecutorService ranges;
  private final long deadlineNanos;
  private final Failures failures = new Failures();

  private @Nullable PartialBlob partial;
  private @Nullable ReservedCacheSpace reservation;
  private boolean deletedSpares;
  private boolean evicted;
  private boolean startedAgain;
  private boolean readTwice;

  /** The sparse digest that the file was verified against; empty if its SHA-256 was verified. */
  private String verifiedBy = "";

  /**
   * @param ranges threads that read from sources
   */
  BlobDownload(
      InFlightFetch flight,
      BlockReuseHints hints,
      CacheFiles files,
      CacheContents contents,
      CacheEvictionPolicy space,
      BlobCacheOptions options,
      CacheCounters counters,
      ExecutorService ranges) {
    this.flight = flight;
    this.hints = hints;
    this.files = files;
    this.contents = contents;
    this.space = space;
    this.options = options;
    this.counters = counters;
    this.ranges = ranges;
    this.deadlineNanos = System.nanoTime() + options.fetchTimeout().toNanos();
  }

  private enum Next {
    DONE,
    SAME_SOURCE,
    NEXT_SOURCE
  }

  /**
   * Downloads the blob into the cache. The returned entry is protected from eviction until the
   * caller releases it.
   */
  CacheEntry run() throws IOException, InterruptedException {
    try {
      return publish(download());
    } catch (IOException | InterruptedException | RuntimeException | Error e) {
      if (reservation != null) {
        contents.giveBack(reservation);
        if (reservation.revoked) {
          throw CacheFullException.inUse(
              "the fetch was cancelled, because a starting VM needed the space in the cache",
              0,
              Map.of());
        }
      }
      throw e;
    }
  }

  private CacheEntry publish(Path sealed) throws CacheDiskException {
    try {
      return contents.publish(
          sealed, flight.digest, verifiedBy, Objects.requireNonNull(reservation));
    } catch (IOException e) {
      DurableFiles.discard(sealed);
      throw new CacheDiskException("cannot add a file to the cache", e);
    }
  }

  private void reserve(long bytes) throws CacheFullException, InterruptedException {
    if (reservation != null && reservation.bytes >= bytes) {
      return;
    }
    if (reservation != null) {
      contents.giveBack(reservation);
      reservation = null;
    }
    ReservedCacheSpace wanted = new ReservedCacheSpace(flight.digest, bytes);
    space.await(wanted, () -> deadlineNanos - System.nanoTime() <= 0);
    reservation = wanted;
  }

  /** Tries each source in order, and returns the verified, synced, read-only file. */
  private Path download() throws IOException, InterruptedException {
    try {
      int number = 0;
      while (true) {
        BlobSource source = flight.source(number).orElseThrow(failures::summary);
        Next next = tryOnce(source, flight.isLastSource(number));
        if (next == Next.DONE && partial != null) {
          Path whole = partial.path();
          partial.index().ifPresent(hints::keep);
          partial.discardIndex();
          partial = null;
          return whole;
        }
        number += next == Next.NEXT_SOURCE ? 1 : 0;
      }
    } finally {
      discard();
    }
  }

  private Next tryOnce(BlobSource source, boolean isLast) throws IOException, InterruptedException {
    boolean resumes = partial != null && partial.position() > 0;
    try {
      transfer(source);
      return Next.DONE;
    } catch (CacheFullException e) {
      throw e;
    } catch (CacheDiskException e) {
      recover(e);
      return Next.SAME_SOURCE;
    } catch (WrongBytesException e) {
      discard();
      if (hints.distrust()) {
        log.warn("{}, but a block index was used; starting again without it", e.getMessage());
        return Next.SAME_SOURCE;
      }
      if (resumes) {
        log.warn(
            "{}, but other sources had sent a part of them; starting again from the beginning",
            e.getMessage());
        return Next.SAME_SOURCE;
      }
      failures.add(source, e);
      if (isLast && !readTwice) {
        readTwice = true; // retry once, in case the network corrupted the data
        return Next.SAME_SOURCE;
      }
    } catch (IOException e) {
      if (e instanceof InterruptedIOException && deadlineNanos - System.nanoTime() <= 0) {
        throw e;
      }
      failures.add(source, e);
    }
    return Next.NEXT_SOURCE;
  }

  private void transfer(BlobSource source) throws IOException, InterruptedException {
    PartialBlob blob;
    if (flight.isOver()) {
      throw new InterruptedException(); // system calls may have lost the interrupt
    }
    try (CachedBlockCopier plan =
        options.rangeBytes() % SparseFiles.BLOCK_BYTES == 0 ? hints.plan(source) : null) {
      // With a block index, space is needed only for the non-zero blocks.
      reserve(plan != null && source.hasRanges() ? hints.dataBytes() : flight.sizeBytes);
      blob = partial == null ? new PartialBlob(files, flight.sizeBytes, digestsInOrder()) : partial;
      partial = blob;
      flight.partial = blob;
      // Each source writes through its own channel, so that closing it ends all of its writes.
      try (FileChannel file = open(blob.path())) {
        new FetchAttempt(source, blob, file, ranges, options, byteCounter(source))
            .run(plan, deadlineNanos);
      }
    }
    StreamDigester.Result found = blob.finish();
    if (!found.matches(flight.digest.hex(), flight.sparseDigest)) {
      String digest =
          found.sha256().isEmpty() ? "sparse digest " + found.sparse() : "digest " + found.sha256();
      throw new WrongBytesException(
          source.name() + " sent bytes with " + digest + " for " + flight.digest);
    }
    if (found.sha256().isEmpty()) {
      verifiedBy = found.sparse();
    } else if (flight.learned != null) {
      flight.learned.accept(found.sparse());
    }
    try {
      files.seal(blob.path(), flight.secret);
      files.makeDirectoryOf(flight.digest);
    } catch (IOException e) {
      throw new CacheDiskException("cannot finish a file of the cache", e);
    }
  }

  /**
   * Chooses the digests to compute sequentially; null if the sparse digest is enough. The last
   * attempt always uses SHA-256, so that a wrong sparse digest cannot stop VMs from starting.
   */
  private @Nullable StreamDigester digestsInOrder() {
    if (!flight.sparseDigest.isEmpty()
        && !readTwice
        && options.rangeBytes() % SparseDigest.SEGMENT_BYTES == 0) {
      return null;
    }
    return flight.learned == null ? StreamDigester.sha256() : StreamDigester.all(flight.sizeBytes);
  }

  private FetchAttempt.ByteCounter byteCounter(BlobSource source) {
    LongAdder ofSource = counters.received(source.name());
    return (moved, skipped, reused) -> {
      flight.counts.add(moved, skipped, reused);
      ofSource.add(source.countsItsBytes() ? 0 : moved);
      counters.skippedBytes.add(skipped);
      counters.reusedBytes.add(reused);
    };
  }

  private static FileChannel open(Path file) throws CacheDiskException {
    try {
      return FileChannel.open(file, StandardOpenOption.READ, StandardOpenOption.WRITE);
    } catch (IOException e) {
      throw new CacheDiskException("cannot open a file of the cache", e);
    }
  }

  /**
   * Prepares a retry after a local disk error, or throws. If the disk is full, deletes spare files
   * outside the cache the first time, and evicts cached files the second time.
   */
  private void recover(CacheDiskException e) throws IOException, InterruptedException {
    boolean noInodes = DiskStat.lacksInodes(files.directory()); // before discard() frees one
    discard();
    if (Thread.interrupted() || flight.isOver()) {
      throw new InterruptedException();
    }
    IOException cause = e.getCause() instanceof IOException io ? io : e;
    DiskFailure failure = DiskFailure.of(cause, files.directory(), 0);
    boolean hadHints = hints.distrust(); // closes reused files, so eviction frees their space
    if (hadHints && failure != DiskFailure.NO_SPACE) {

      return; // the error may have come from the block index or a reused cached file
    }
    if (failure == DiskFailure.NOT_FOUND && !startedAgain) {
      startedAgain = true; // somebody has emptied the cache meanwhile
      return;
    }
    if (failure != DiskFailure.NO_SPACE) {
      throw e;
    }
    if (!deletedSpares) {
      deletedSpares = true;
      if (space.deleteSpares(files.directory())) {
        return;
      }
    }
    if (evicted
        || !space.giveWay(
            flight.digest, reservation == null ? flight.sizeBytes : reservation.bytes)) {
      throw new CacheFullException(
          Reason.DISK_FULL,
          "the disk of the cache has no "
              + (noInodes ? "inodes" : "space")
              + " left for "
              + flight.sizeBytes
              + " bytes, and nothing in the cache can be evicted for them; see CACHE_DIR",
          e);
    }
    evicted = true;
  }

  private void discard() {
    if (partial != null) {
      flight.partial = null;
      partial.discardIndex();
      DurableFiles.discard(partial.path());
      partial = null;
    }
  }

  /** Collects the failures of sources and chooses the one to report. */
  private final class Failures {
    private @Nullable IOException missing;
    private @Nullable IOException wrong;
    private @Nullable IOException broken;

    void add(BlobSource source, IOException failure) {
      if (failure instanceof NoSuchFileException) {
        missing = failure;
        return;
      }
      counters.failures(source.name()).increment();
      log.warn("Cannot get {} from {}: {}", flight.digest, source.name(), failure.toString());
      if (failure instanceof WrongBytesException) {
        wrong = failure;
      } else {
        broken = failure;
      }
    }

    /**
     * Returns the failure to report: an I/O error first, then wrong content, then "not found". A
     * source that failed may still have the blob.
     */
    IOException summary() {
      IOException reported = broken != null ? broken : wrong != null ? wrong : missing;
      return reported == null ? new NoSuchFileException(flight.digest + " (no source)") : reported;
    }
  }
}
