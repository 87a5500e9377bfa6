package dev.assetmanagerd.clustertests.chaos.history;

import java.io.BufferedWriter;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.ArrayBlockingQueue;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.LongSupplier;
import org.jspecify.annotations.Nullable;

/**
 * Writes a history during the run: one JSON object per line, when a call has ended. Thread-safe.
 *
 * <p>A separate thread writes. Clients wait only if its bounded queue is full. Each event is in the
 * file within a second, so a run that is killed leaves its history.
 */
public final class HistoryWriter implements AutoCloseable {
  private static final int QUEUE_MAX = 16_384;
  private static final int BATCH_MAX = 1024;
  private static final long FLUSH_MILLIS = 500;
  private static final long CLOSE_MILLIS = 30_000;

  private final LongSupplier clock;
  private final long startNanos;
  private final AtomicLong sequence = new AtomicLong();
  private final BlockingQueue<HistoryEvent> queue = new ArrayBlockingQueue<>(QUEUE_MAX);
  private final Set<PendingCall> pending = ConcurrentHashMap.newKeySet();
  private final BufferedWriter out;
  private final Thread thread;
  private final AtomicReference<ActivityCounts> amounts =
      new AtomicReference<>(ActivityCounts.NONE);
  private volatile boolean closed;
  private volatile @Nullable IOException failure;

  private HistoryWriter(BufferedWriter out, LongSupplier clock) {
    this.out = out;
    this.clock = clock;
    this.startNanos = clock.getAsLong();
    this.thread = new Thread(this::write, "history-writer");
    thread.setDaemon(true);
  }

  /**
   * Starts a run's history now.
   *
   * @param file created, or emptied if it exists
   */
  public static HistoryWriter open(Path file) throws IOException {
    return open(file, System::nanoTime);
  }

  static HistoryWriter open(Path file, LongSupplier clock) throws IOException {
    HistoryWriter writer = new HistoryWriter(Files.newBufferedWriter(file), clock);
    writer.thread.start();
    return writer;
  }

  /** Returns the nanoseconds since the run began. */
  public long nowNanos() {
    return clock.getAsLong() - startNanos;
  }

  /**
   * Converts a time of the clock, by default {@link System#nanoTime}, to nanoseconds since the run
   * began.
   */
  public long sinceBegin(long clockNanos) {
    return clockNanos - startNanos;
  }

  /** Returns the amounts of what has been recorded so far, even if it is not written yet. */
  public ActivityCounts amounts() {
    return Objects.requireNonNull(amounts.get());
  }

  /**
   * Records the start of a call. If nobody reports how it ended, it has an unknown outcome at the
   * end.
   */
  public PendingCall invoke(int process, Kind kind, List<String> assets, Input input, String key) {
    PendingCall call =
        new PendingCall(this, process, nextSequence(), kind, assets, input, key, nowNanos());
    pending.add(call);
    return call;
  }

  long nextSequence() {
    return sequence.incrementAndGet();
  }

  /** Records the start of a fault. Must be called before the fault is injected. */
  public void faultBegins(String fault, List<String> nodes, String detail, boolean quorum) {
    add(new FaultEvent(fault, true, nodes, detail, quorum, nowNanos()));
  }

  /** Records the end of a fault. Must be called after the fault was removed. */
  public void faultEnds(String fault, List<String> nodes, String detail, boolean quorum) {
    add(new FaultEvent(fault, false, nodes, detail, quorum, nowNanos()));
  }

  void ended(PendingCall pendingCall, Call call) {
    pending.remove(pendingCall);
    add(call);
  }

  /**
   * Writes an event that was recorded elsewhere with the same clock.
   *
   * @throws IllegalStateException if the writer is closed or its file cannot be written
   */
  public void add(HistoryEvent event) {
    try {
      amounts.updateAndGet(before -> before.with(event));
      while (!queue.offer(event, FLUSH_MILLIS, TimeUnit.MILLISECONDS)) {
        checkAlive();
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
      throw new IllegalStateException("interrupted while recording " + event, e);
    }
    checkAlive();
  }

  private void checkAlive() {
    IOException broken = failure;
    if (broken != null || !thread.isAlive()) {
      throw new IllegalStateException("the history cannot be written", broken);
    }
  }

  /**
   * Records an unknown outcome for all calls that have not ended, and ends the history.
   *
   * @throws IOException if not everything could be written
   */
  @Override
  public void close() throws IOException {
    for (PendingCall call :
        pending.stream().sorted(Comparator.comparingLong(PendingCall::sequence)).toList()) {
      call.unknown("not_ended", "the run ended first");
    }
    closed = true;
    try {
      thread.join(CLOSE_MILLIS);
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
    IOException broken = failure;
    if (broken != null) {
      throw new IOException("the history could not be written", broken);
    }
    if (thread.isAlive()) {
      throw new IOException("the history was not written within " + CLOSE_MILLIS + " ms");
    }
  }

  private void write() {
    try (out) {
      List<HistoryEvent> batch = new ArrayList<>(BATCH_MAX);
      boolean last;
      do {
        last = closed; // read before the queue, so that no earlier event is missed
        HistoryEvent first = queue.poll(last ? 0 : FLUSH_MILLIS, TimeUnit.MILLISECONDS);
        if (first == null) {
          out.flush();
          continue;
        }
        last = false;
        batch.add(first);
        queue.drainTo(batch, BATCH_MAX - 1);
        write(batch);
        batch.clear();
      } while (!last);
    } catch (IOException e) {
      failure = e;
    } catch (InterruptedException e) {
      failure = new IOException("the writer of the history was interrupted", e);
    }
  }

  private void write(List<HistoryEvent> batch) throws IOException {
    for (HistoryEvent event : batch) {
      out.write(EventJson.toJson(event));
      out.write('\n');
    }
    if (queue.isEmpty()) {
      out.flush();
    }
  }
}
