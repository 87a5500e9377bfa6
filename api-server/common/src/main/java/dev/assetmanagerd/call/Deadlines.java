package dev.assetmanagerd.call;

import io.grpc.Context;
import io.grpc.Deadline;
import java.time.Duration;
import java.util.concurrent.TimeUnit;

/** Creates gRPC deadlines from durations. */
public final class Deadlines {
  private Deadlines() {}

  public static Deadline after(Duration timeout) {
    return Deadline.after(timeout.toNanos(), TimeUnit.NANOSECONDS);
  }

  /** Returns the deadline of the current call, or one after this timeout if it has none. */
  public static Deadline ofCallOr(Duration timeout) {
    Deadline caller = Context.current().getDeadline();
    return caller == null ? after(timeout) : caller;
  }

  /** Returns the time until a deadline; zero if it has passed. */
  public static Duration left(Deadline deadline) {
    return Duration.ofNanos(Math.max(0, deadline.timeRemaining(TimeUnit.NANOSECONDS)));
  }
}
