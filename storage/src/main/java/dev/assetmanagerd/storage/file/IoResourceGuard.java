package dev.assetmanagerd.storage.file;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.assetmanagerd.storage.file.StaleNfsHandleRetry.IoAction;
import dev.assetmanagerd.storage.file.StaleNfsHandleRetry.IoCall;
import java.io.IOException;
import java.nio.channels.ClosedChannelException;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.Condition;
import java.util.concurrent.locks.ReentrantLock;

/**
 * Guards a resource, such as an open file, that the calls ("steps") of an {@link IoRunner} use one
 * at a time. Closing the guard releases the resource. If a step is still using it, the release is
 * deferred until that step ends, because closing a file on which another thread hangs would hang
 * too.
 *
 * <p>Thread-safe.
 */
public final class IoResourceGuard {
  /** How long closing waits for the current step before assuming that it hangs. */
  private static final long CLOSE_WAIT_SECONDS = 2;

  private final IoRunner steps;
  private final String releaseWhat;
  private final IoAction release;
  private final ReentrantLock lock = new ReentrantLock();
  private final Condition left = lock.newCondition();

  @GuardedBy("lock")
  private boolean busy;

  @GuardedBy("lock")
  private boolean closed;

  /**
   * @param releaseWhat what releasing does, like {@code close a file}
   * @param release runs once
   */
  public IoResourceGuard(IoRunner steps, String releaseWhat, IoAction release) {
    this.steps = steps;
    this.releaseWhat = releaseWhat;
    this.release = release;
  }

  /**
   * Runs a step.
   *
   * @throws ClosedChannelException if the guard is closed
   * @throws IOException also if an earlier step has not ended
   */
  public <T> T step(String what, IoCall<T> call) throws IOException {
    return steps.run(
        what,
        () -> {
          enter(what);
          try {
            return call.run();
          } finally {
            leave();
          }
        });
  }

  /** Runs a step without a result. */
  public void stepAction(String what, IoAction action) throws IOException {
    step(what, action.asCall());
  }

  /** Releases the resource, now or when the current step ends. Waits only briefly. */
  public void close() {
    boolean now;
    lock.lock();
    try {
      if (closed) {
        return;
      }
      closed = true;
      now = !busy;
      if (busy) {
        awaitLeft();
      }
    } finally {
      lock.unlock();
    }
    if (now) {
      steps.cleanUp(releaseWhat, release);
    }
  }

  @GuardedBy("lock")
  private void awaitLeft() {
    long nanos = TimeUnit.SECONDS.toNanos(CLOSE_WAIT_SECONDS);
    try {
      while (busy && nanos > 0) {
        nanos = left.awaitNanos(nanos);
      }
    } catch (InterruptedException e) {
      Thread.currentThread().interrupt();
    }
  }

  private void enter(String what) throws IOException {
    lock.lock();
    try {
      if (closed) {
        throw new ClosedChannelException();
      }
      if (busy) {
        throw new IOException(what + ": an earlier step has not ended");
      }
      busy = true;
    } finally {
      lock.unlock();
    }
  }

  private void leave() {
    boolean releasing;
    lock.lock();
    try {
      releasing = closed; // closed during this step, which therefore has to release it
      if (!releasing) {
        ended();
      }
    } finally {
      lock.unlock();
    }
    if (releasing) {
      steps.cleanUp(releaseWhat, release);
      lock.lock();
      try {
        ended();
      } finally {
        lock.unlock();
      }
    }
  }

  @GuardedBy("lock")
  private void ended() {
    busy = false;
    left.signalAll();
  }
}
