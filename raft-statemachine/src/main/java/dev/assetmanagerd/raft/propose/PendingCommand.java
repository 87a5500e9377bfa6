package dev.assetmanagerd.raft.propose;

import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.raft.base.Timers;
import io.grpc.Deadline;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.Supplier;

/** A command whose caller waits for the outcome. Thread-safe. */
final class PendingCommand {
  private enum State {
    WAITING,
    SENT,
    EXPIRED_WAITING,
    EXPIRED_SENT
  }

  private final Command command;
  private final int bytes;
  private final Deadline deadline;
  private final boolean hereOnly;
  private volatile boolean largeOutcome;
  private final long queuedNanos = System.nanoTime();
  private final CompletableFuture<CommittedOutcome> future = new CompletableFuture<>();
  private final AtomicReference<State> state = new AtomicReference<>(State.WAITING);

  /**
   * @param hereOnly whether to fail instead of forwarding the command to another node
   */
  PendingCommand(Command command, Deadline deadline, boolean hereOnly) {
    this.command = command;
    this.bytes = command.getSerializedSize();
    this.deadline = deadline;
    this.hereOnly = hereOnly;
  }

  Command command() {
    return command;
  }

  int bytes() {
    return bytes;
  }

  Deadline deadline() {
    return deadline;
  }

  boolean hereOnly() {
    return hereOnly;
  }

  /** Records whether the outcome is known to be large, before the command is queued. */
  PendingCommand withLargeOutcome(boolean large) {
    largeOutcome = large;
    return this;
  }

  boolean largeOutcome() {
    return largeOutcome;
  }

  /** Whether the command has less time left than it has waited since a moment. */
  boolean isLate(long sinceNanos) {
    long now = System.nanoTime();
    return deadline.timeRemaining(TimeUnit.NANOSECONDS)
        < Math.min(now - queuedNanos, now - sinceNanos);
  }

  CompletableFuture<CommittedOutcome> future() {
    return future;
  }

  /** Marks the command as sent. Returns false if it has expired and must not be sent. */
  boolean markSent() {
    return state.compareAndSet(State.WAITING, State.SENT);
  }

  /**
   * Marks the command for a retry after it was certainly not proposed. Returns false if its
   * deadline has passed.
   */
  boolean markWaiting() {
    return state.compareAndSet(State.SENT, State.WAITING);
  }

  /** Whether the command may have been proposed. */
  boolean sent() {
    State now = state.get();
    return now == State.SENT || now == State.EXPIRED_SENT;
  }

  void expireWith(Timers timers, Supplier<Throwable> failure) {
    Future<?> timer =
        timers.at(
            deadline,
            () -> {
              state.updateAndGet(
                  now -> now == State.WAITING ? State.EXPIRED_WAITING : State.EXPIRED_SENT);
              future.completeExceptionally(failure.get());
            });
    var _ = future.whenComplete((done, thrown) -> timer.cancel(false));
  }

  void complete(CommittedOutcome committed) {
    future.complete(committed);
  }

  void fail(Throwable failure) {
    future.completeExceptionally(failure);
  }

  /** Returns the exception with which a command's future failed. */
  static RuntimeException failureOf(CompletableFuture<CommittedOutcome> failed) {
    try {
      var unexpected = failed.join();
      throw new IllegalStateException("has not failed: " + unexpected);
    } catch (CompletionException e) {
      return e.getCause() instanceof RuntimeException cause ? cause : e;
    }
  }
}
