package dev.assetmanagerd.raft.ratis;

import dev.assetmanagerd.base.Await;
import java.io.IOException;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.apache.ratis.server.RaftServer;

/**
 * Stops a listener's election timer before the listener becomes a voter.
 *
 * <p>Without it, the member can lock itself up and never follow, vote or answer again: Ratis waits
 * for the timer's thread to end while it holds the lock that the thread may be waiting for.
 *
 * <p>RATIS-2174 describes such waits and removed others, but not this one. {@code
 * PromotedListenerTest} reproduces it. Delete this class when {@code
 * ServerState.updateConfiguration} no longer waits under the lock.
 */
final class ListenerElectionTimer {
  /** The suffix of Ratis's name for the election timer thread. */
  private static final String NAME = "-FollowerState";

  /**
   * How long to wait for the timer thread to end. It may be waiting for the server's lock, which
   * Ratis also holds while it writes a snapshot's chunks.
   */
  private static final long TIMEOUT_MILLIS = TimeUnit.SECONDS.toMillis(10);

  private ListenerElectionTimer() {}

  /**
   * Stops the timer if the member is a listener. Call this before the member learns of new members;
   * a new voter gets a new timer.
   *
   * @throws IOException if the thread does not end, or the caller is interrupted
   */
  static void end(RaftServer.Division division) throws IOException {
    for (Thread timer : interrupt(division)) {
      awaitEnd(timer);
    }
  }

  /**
   * Interrupts a listener's timer. Holds Ratis's lock, so that a new voter's timer is never hit.
   */
  private static List<Thread> interrupt(RaftServer.Division division) {
    synchronized (division) {
      if (!division.getInfo().isListener()) {
        return List.of();
      }
      ThreadGroup group = division.getThreadGroup();
      var threads = new Thread[group.activeCount() + 16];
      int count = group.enumerate(threads, false);
      List<Thread> timers =
          Arrays.stream(threads, 0, count)
              .filter(thread -> thread.getName().endsWith(NAME))
              .toList();
      timers.forEach(Thread::interrupt);
      return timers;
    }
  }

  private static void awaitEnd(Thread timer) throws IOException {
    try {
      timer.join(TIMEOUT_MILLIS);
    } catch (InterruptedException e) {
      throw Await.interrupted("for the end of " + timer.getName(), e);
    }
    if (timer.isAlive()) {
      throw new IOException(
          "the thread %s has not ended within %d ms".formatted(timer.getName(), TIMEOUT_MILLIS));
    }
  }
}
