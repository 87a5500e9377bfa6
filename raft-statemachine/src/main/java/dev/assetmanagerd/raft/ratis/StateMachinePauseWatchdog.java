package dev.assetmanagerd.raft.ratis;

import java.util.concurrent.atomic.AtomicLong;
import java.util.function.BooleanSupplier;
import java.util.function.Consumer;
import java.util.function.ObjLongConsumer;

/**
 * Notices a state machine that stays paused for a snapshot.
 *
 * <p>Without it, the node would apply nothing any more and wait for ever: Ratis pauses the state
 * machine before it moves a received snapshot into place, and does not resume it if that fails.
 * RATIS-2430 shortened the pause, but does not end it after a failure.
 *
 * <p>{@code StateMachinePauseWatchdogTest} tests it. Delete this class when Ratis resumes the state
 * machine, or closes the server, after a failed installation.
 *
 * <p>Loading an installed snapshot, however long, is not a pause.
 */
public final class StateMachinePauseWatchdog {
  /** The pause is reported after this many polls. It normally takes milliseconds. */
  static final int POLLS_MAX = 30;

  /**
   * The polling interval. The limit counts polls rather than time, so that suspending the process
   * does not cause a false alarm.
   */
  private static final long POLL_MILLIS = 1_000;

  private final ObjLongConsumer<Runnable> later;
  private final BooleanSupplier paused;
  private final Consumer<Throwable> onStuck;
  private final AtomicLong pauses = new AtomicLong();

  /**
   * @param later runs a task after that many milliseconds
   * @param paused whether the state machine is paused
   * @param onStuck told of a pause that does not end
   */
  public StateMachinePauseWatchdog(
      ObjLongConsumer<Runnable> later, BooleanSupplier paused, Consumer<Throwable> onStuck) {
    this.later = later;
    this.paused = paused;
    this.onStuck = onStuck;
  }

  /** Starts watching a pause of the state machine that has just begun. */
  public void begin() {
    pollLater(pauses.incrementAndGet(), 1);
  }

  private void pollLater(long pause, int poll) {
    later.accept(() -> poll(pause, poll), POLL_MILLIS);
  }

  private void poll(long pause, int poll) {
    if (!paused.getAsBoolean() || pause != pauses.get()) {
      return;
    }
    if (poll < POLLS_MAX) {
      pollLater(pause, poll + 1);
    } else {
      onStuck.accept(
          new IllegalStateException(
              "a snapshot was received, but not installed within %d s"
                  .formatted(POLLS_MAX * POLL_MILLIS / 1000)));
    }
  }
}
