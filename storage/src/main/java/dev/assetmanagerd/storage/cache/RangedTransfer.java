package dev.assetmanagerd.storage.cache;

import dev.assetmanagerd.storage.file.SparseFiles;
import dev.assetmanagerd.storage.file.SparseReader;
import java.io.EOFException;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.channels.ReadableByteChannel;
import java.nio.file.NoSuchFileException;
import java.util.ArrayDeque;
import java.util.Deque;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ExecutionException;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Future;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;
import java.util.concurrent.atomic.LongAdder;
import java.util.function.IntConsumer;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One attempt to fetch the missing bytes of a blob from one source.
 *
 * <p>Once the source has started to send the first range, several ranges are fetched at a time, and
 * each is written to its place. The thread that runs the transfer reads complete ranges back in
 * order and hashes them. So the digest is that of the bytes in the file, and hashing happens during
 * the transfer. The bytes are still in the page cache, because only a few ranges are ahead.
 *
 * <p>A range that breaks off is resumed a few times. Use it once.
 */
final class RangedTransfer {
  private static final Logger log = LoggerFactory.getLogger(RangedTransfer.class);
  private static final int BUFFER_BYTES = 256 * 1024;
  private static final int MAX_TRIES = 3;

  private final BlobSource source;
  private final PartialBlob partial;
  private final long sizeBytes;
  private final long startBytes;
  private final FileChannel file;
  private final ExecutorService threads;
  private final BlobCacheOptions options;
  private final Tally tally;
  private final LongSupplier nanoClock;
  private final LongAdder received = new LongAdder();
  private final Set<ReadableByteChannel> open = ConcurrentHashMap.newKeySet();

  /** Completes when the first bytes arrive, or fails with the first range. */
  private final CompletableFuture<Boolean> answered = new CompletableFuture<>();

  private volatile boolean abandoned;

  /**
   * @param partial the file so far; also gets what arrives before a failure
   * @param file the same file, open for reading and writing. The caller closes it, which ends all
   *     writes
   * @param threads that ranges are read on
   */
  RangedTransfer(
      BlobSource source,
      PartialBlob partial,
      FileChannel file,
      ExecutorService threads,
      BlobCacheOptions options,
      Tally tally,
      LongSupplier nanoClock) {
    this.source = source;
    this.partial = partial;
    this.sizeBytes = partial.sizeBytes();
    this.startBytes = partial.position();
    this.file = file;
    this.threads = threads;
    this.options = options;
    this.tally = tally;
    this.nanoClock = nanoClock;
  }

  /** Counts bytes as {@link dev.assetmanagerd.storage.index.ByteCounts} does. */
  interface Tally {
    void add(long moved, long skipped, long reused);
  }

  private record Range(long start, long end, Future<?> done) {}

  /**
   * Fetches all missing bytes.
   *
   * @param plan tells which blocks need not be fetched; null if there is no index
   * @param deadlineNanos when to give up, by the clock
   * @throws CacheDiskException if the local file failed
   * @throws InterruptedIOException if the deadline has passed
   * @throws IOException if the source failed
   */
  void run(@Nullable BlockPlan plan, long deadlineNanos) throws IOException, InterruptedException {
    Deque<Range> running = new ArrayDeque<>();
    try {
      long next = partial.position();
      clearFrom(next);
      boolean ranged = (plan != null || sizeBytes > options.rangeBytes()) && source.hasRanges();
      long rangeBytes = ranged ? options.rangeBytes() : sizeBytes;
      while (next < sizeBytes || !running.isEmpty()) {
        int atATime = answered.isDone() ? options.rangesAtATime() : 1;
        while (next < sizeBytes && running.size() < atATime) {
          Range range =
              begin(part(next, Math.min(sizeBytes, next + rangeBytes), ranged ? plan : null));
          running.add(range);
          next = range.end();
        }
        if (!answered.isDone()) {
          await(answered, deadlineNanos);
        } else {
          await(running.getFirst().done(), deadlineNanos);
          hash(running.removeFirst());
        }
      }
    } finally {
      abandon(running);
    }
  }

  /** Zeros are not written, so they would not replace wrong bytes that another source has left. */
  private void clearFrom(long position) throws CacheDiskException {
    try {
      if (position < sizeBytes) {
        file.truncate(position).write(ByteBuffer.allocate(1), sizeBytes - 1);
      }
    } catch (IOException e) {
      throw new CacheDiskException("cannot write to the cache", e);
    }
  }

  private BlobPart part(long start, long end, @Nullable BlockPlan plan) throws CacheDiskException {
    IntConsumer moved = bytes -> tally.add(bytes, 0, 0);
    if (plan == null) {
      return new BlobPart(start, end - start, null, moved, bytes -> tally.add(0, bytes, 0));
    }
    try {
      BlockPlan.Missing missing = plan.copyKnown(start, end, file);
      tally.add(0, missing.zeroBytes(), missing.reusedBytes());
      return new BlobPart(start, end - start, missing.wanted(), moved, bytes -> {});
    } catch (IOException e) {
      throw new CacheDiskException("cannot copy blocks within the cache", e);
    }
  }

  private Range begin(BlobPart part) throws IOException {
    if (part.nextWanted(part.offset()) == part.end()) {
      passed(part.length());
      return new Range(part.offset(), part.end(), CompletableFuture.completedFuture(true));
    }
    try {
      return new Range(
          part.offset(),
          part.end(),
          threads.submit(
              () -> {
                try {
                  fetch(part);
                } catch (IOException | RuntimeException | Error e) {
                  answered.completeExceptionally(e);
                  throw e;
                }
                return null;
              }));
    } catch (RejectedExecutionException e) {
      throw new IOException("all download threads are waiting for sources that do not answer", e);
    }
  }

  private void await(Future<?> event, long deadlineNanos) throws IOException, InterruptedException {
    long seen = received.sum();
    long stalledAt = nanoClock.getAsLong() + options.stallTimeout().toNanos();
    while (true) {
      long now = nanoClock.getAsLong();
      if (received.sum() != seen) {
        seen = received.sum();
        stalledAt = now + options.stallTimeout().toNanos();
      }
      if (deadlineNanos - now <= 0) {
        throw new InterruptedIOException(
            "not fetched in time: " + seen + " of " + sizeBytes + " bytes arrived");
      }
      if (stalledAt - now <= 0) {
        throw new IOException("sent no data for " + options.stallTimeout().toMillis() + " ms");
      }
      try {
        var unused =
            event.get(Math.min(stalledAt - now, deadlineNanos - now), TimeUnit.NANOSECONDS);
        return;
      } catch (TimeoutException e) {
        log.trace("{}: {} bytes so far", source.name(), seen);
      } catch (ExecutionException e) {
        throw failure(e.getCause());
      }
    }
  }

  private static IOException failure(@Nullable Throwable cause) {
    if (cause instanceof IOException io) {
      return io;
    }
    if (cause instanceof Error error) {
      throw error;
    }
    return new IOException("reading failed: " + cause, cause);
  }

  private void fetch(BlobPart part) throws IOException {
    long at = part.offset();
    long end = part.end();
    for (int attempt = 1; at < end; attempt++) {
      long before = at;
      IOException failure = null;
      try (ReadableByteChannel in = source.open(part.from(at))) {
        open.add(in);
        try {
          at = copy(in, part.from(at));
        } finally {
          open.remove(in);
        }
      } catch (NoSuchFileException | CacheDiskException e) {
        throw e;
      } catch (Cut e) {
        if (e.reason instanceof NoSuchFileException lacking) {
          throw lacking;
        }
        at = e.at;
        failure = e.reason;
      } catch (IOException e) {
        failure = e;
      }
      if (at < end && (attempt == MAX_TRIES || abandoned)) {
        throw failure == null
            ? new EOFException("ended at byte " + at + " of " + sizeBytes)
            : failure;
      }
      log.debug("{}: bytes {} to {} of {}", source.name(), before, at, end);
    }
  }

  /** The source failed in the middle of a range. The bytes before that are kept. */
  private static final class Cut extends IOException {
    private static final long serialVersionUID = 1L;

    final long at;
    final transient IOException reason;

    Cut(long at, IOException reason) {
      super(reason);
      this.at = at;
      this.reason = reason;
    }
  }

  private long copy(ReadableByteChannel in, BlobPart part) throws IOException {
    ByteBuffer buffer = ByteBuffer.allocate((int) Math.min(BUFFER_BYTES, part.length()));
    long at = part.offset();
    long end = part.end();
    while (at < end) {
      buffer.clear().limit((int) Math.min(buffer.capacity(), end - at));
      int n;
      try {
        n = in.read(buffer);
      } catch (IOException e) {
        throw new Cut(at, e);
      }
      if (n < 0) {
        return at;
      }
      if (abandoned) {
        throw new IOException("abandoned");
      }
      passed(n);
      write(buffer.flip(), at, part);
      at += n;
    }
    return at;
  }

  private void passed(long bytes) {
    received.add(bytes);
    partial.arrived(startBytes + received.sum());
    answered.complete(true);
  }

  /** Writes the wanted blocks of a buffer. */
  private void write(ByteBuffer buffer, long at, BlobPart part) throws CacheDiskException {
    long end = at + buffer.remaining();
    try {
      for (long from = part.nextWanted(at); from < end; ) {
        long to = Math.min(end, part.nextUnwanted(from));
        SparseFiles.write(file, buffer.slice((int) (from - at), (int) (to - from)), from);
        from = part.nextWanted(to);
      }
    } catch (IOException e) {
      throw new CacheDiskException("cannot write to the cache", e);
    }
  }

  private void hash(Range range) throws CacheDiskException {
    ByteBuffer buffer = ByteBuffer.allocate(BUFFER_BYTES);
    try (SparseReader written = SparseReader.open(partial.path(), range.start())) {
      for (long at = range.start(); at < range.end(); ) {
        buffer.clear().limit((int) Math.min(buffer.capacity(), range.end() - at));
        int n = written.read(buffer);
        if (n <= 0) {
          throw new EOFException("the file ends at byte " + at);
        }
        partial.digest(buffer.flip());
        at += n;
      }
    } catch (IOException e) {
      throw new CacheDiskException("cannot read back what was written to the cache", e);
    }
  }

  private void abandon(Deque<Range> running) {
    abandoned = true;
    running.forEach(range -> range.done().cancel(true));
    for (ReadableByteChannel channel : open) {
      try {
        channel.close();
      } catch (IOException e) {
        log.debug("closing {}: {}", source.name(), e.toString());
      }
    }
  }
}
