package dev.assetmanagerd.watch;

import dev.assetmanagerd.call.ApiErrors;
import dev.assetmanagerd.call.CallThreads;
import dev.assetmanagerd.raft.ChangeHistory;
import dev.assetmanagerd.raft.ChangeHistory.Position;
import dev.assetmanagerd.raft.ReplicatedRegistry;
import dev.assetmanagerd.watch.v1.WatchAssetsRequest;
import dev.assetmanagerd.watch.v1.WatchAssetsResponse;
import dev.assetmanagerd.watch.v1.WatchServiceGrpc;
import io.grpc.Deadline;
import io.grpc.StatusRuntimeException;
import io.grpc.stub.ServerCallStreamObserver;
import io.grpc.stub.StreamObserver;
import java.time.Duration;
import java.util.Optional;
import java.util.Queue;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ScheduledExecutorService;
import java.util.concurrent.TimeUnit;
import java.util.function.LongSupplier;

/** Serves WatchAssets. One thread sends to all watchers, and waits for none. Thread-safe. */
public final class Watches implements WatchServiceGrpc.AsyncService, AutoCloseable {
  private static final int WATCHERS_MAX = 1024;

  /** Changes within this time share a response. */
  private static final long TURN_MILLIS = 20;

  /** A node that is cut off must not let its watchers believe that nothing happens. */
  private static final Duration STALE_MAX = Duration.ofSeconds(5);

  /** After a step of its wall clock, a node seems stale until the next heartbeat. */
  private static final Duration GRACE = Duration.ofSeconds(1);

  private static final String STOPPING = "this node is stopping";

  private final ReplicatedRegistry registry;
  private final ChangeHistory history;
  private final LongSupplier nanoClock;
  private final ScheduledExecutorService thread = CallThreads.timer("watch");
  private final Queue<Watcher> watchers = new ConcurrentLinkedQueue<>();
  private long freshNanos;
  private boolean turning;
  private boolean closed;

  public Watches(ReplicatedRegistry registry, ChangeHistory history, LongSupplier nanoClock) {
    this.registry = registry;
    this.history = history;
    this.nanoClock = nanoClock;
  }

  @Override
  public void watchAssets(
      WatchAssetsRequest request, StreamObserver<WatchAssetsResponse> response) {
    var stream = (ServerCallStreamObserver<WatchAssetsResponse>) response;
    stream.setOnCancelHandler(() -> {});
    try {
      ChangeFilter filter = ChangeFilter.of(request);
      Optional<Position> after = Position.parse(request.getAfter());
      if (after.isEmpty() && !request.getAfter().isEmpty()) {
        throw ApiErrors.invalid(
            "after", request.getAfter(), "is not a position, such as 120 or 120.3");
      }
      var unused =
          registry
              .awaitLinearizable(Deadline.after(STALE_MAX.toMillis(), TimeUnit.MILLISECONDS))
              .thenRun(() -> add(stream, filter, after.orElseGet(history::end)))
              .whenComplete(
                  (added, failure) -> {
                    if (failure != null) {
                      stream.onError(ApiErrors.of(failure));
                    }
                  });
    } catch (StatusRuntimeException e) {
      stream.onError(e);
    }
  }

  private synchronized void add(
      ServerCallStreamObserver<WatchAssetsResponse> stream, ChangeFilter filter, Position after) {
    if (closed) {
      throw ApiErrors.unavailable(STOPPING);
    }
    if (after.index() > history.end().index()) {
      throw ApiErrors.outOfRange(
          "after: %s is not a position of this cluster, whose log ends at %s"
              .formatted(after, history.end()));
    }
    if (watchers.size() >= WATCHERS_MAX) {
      throw ApiErrors.resourceExhausted("this node has " + WATCHERS_MAX + " watchers already");
    }
    watchers.add(new Watcher(stream, filter, after, nanoClock.getAsLong()));
    if (!turning) {
      turning = true;
      freshNanos = nanoClock.getAsLong();
      thread.execute(this::turn);
    }
  }

  private void turn() {
    try {
      if (registry.staleness().compareTo(STALE_MAX) <= 0) {
        freshNanos = nanoClock.getAsLong();
      } else if (nanoClock.getAsLong() - freshNanos > GRACE.toNanos()) {
        endAll("this node has lost contact with the leader");
      }
      watchers.removeIf(watcher -> !watcher.send(history, nanoClock.getAsLong()));
    } finally {
      turnAgain();
    }
  }

  private synchronized void turnAgain() {
    turning = !closed && !watchers.isEmpty();
    if (turning) {
      var unused = thread.schedule(this::turn, TURN_MILLIS, TimeUnit.MILLISECONDS);
    }
  }

  private void endAll(String why) {
    for (Watcher watcher = watchers.poll(); watcher != null; watcher = watchers.poll()) {
      watcher.end(ApiErrors::unavailable, why);
    }
  }

  /** The number of open streams. */
  public int count() {
    return watchers.size();
  }

  /** Ends all streams, which would otherwise delay the node's stop. */
  @Override
  public synchronized void close() {
    if (!closed) {
      closed = true;
      thread.execute(() -> endAll(STOPPING));
      thread.shutdown();
    }
  }
}
