package dev.assetmanagerd.client;

import io.grpc.Context;
import io.grpc.ManagedChannel;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.grpc.health.v1.HealthCheckRequest;
import io.grpc.health.v1.HealthGrpc;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Supplier;

/**
 * Ends calls to a frozen node with {@code unavailable}. Such a node keeps its connections open, and
 * gRPC's keepalive cannot notice that in less than ten seconds.
 */
public final class Watchdog {
  private static final Duration SILENCE_MAX = Duration.ofSeconds(5);
  private static final Duration PROBE_INTERVAL = Duration.ofSeconds(1);

  private final Context.CancellableContext context = Context.current().withCancellation();

  /** Runs code whose calls this watchdog may end. */
  public <T> T guard(Supplier<T> calls) {
    Context previous = context.attach();
    try {
      return calls.get();
    } finally {
      context.detach(previous);
    }
  }

  /** Waits for the next message of a stream that is never silent for five seconds. */
  public boolean awaitMessage(Supplier<Boolean> hasNext) {
    CompletableFuture<Boolean> timer = new CompletableFuture<>();
    var unused =
        timer
            .completeOnTimeout(true, SILENCE_MAX.toMillis(), TimeUnit.MILLISECONDS)
            .thenAccept(
                late -> {
                  if (late) {
                    giveUp();
                  }
                });
    try {
      return hasNext.get();
    } finally {
      timer.complete(false);
    }
  }

  /**
   * Runs calls that may be silent for long, and checks meanwhile that the node answers at all.
   *
   * @param connect opens a connection for the checks, which would otherwise queue behind a transfer
   */
  <T> T guardWithProbes(Supplier<T> calls, Supplier<ManagedChannel> connect) {
    CompletableFuture<Boolean> ended = new CompletableFuture<>();
    Thread prober = new Thread(() -> probe(ended, connect), "node-probe");
    prober.setDaemon(true);
    var unused =
        ended
            .copy()
            .completeOnTimeout(false, PROBE_INTERVAL.toMillis(), TimeUnit.MILLISECONDS)
            .thenAccept(
                done -> {
                  if (!done) {
                    prober.start();
                  }
                });
    try {
      return guard(calls);
    } finally {
      ended.complete(true);
    }
  }

  private void probe(CompletableFuture<Boolean> ended, Supplier<ManagedChannel> connect) {
    ManagedChannel channel = connect.get();
    try {
      do {
        if (!answers(channel)) {
          giveUp();
          return;
        }
      } while (!ended
          .copy()
          .completeOnTimeout(false, PROBE_INTERVAL.toMillis(), TimeUnit.MILLISECONDS)
          .join());
    } finally {
      channel.shutdownNow();
    }
  }

  /** An error is an answer, too. */
  private static boolean answers(ManagedChannel channel) {
    try {
      var unused =
          HealthGrpc.newBlockingStub(channel)
              .withDeadlineAfter(
                  SILENCE_MAX.minus(PROBE_INTERVAL).toMillis(), TimeUnit.MILLISECONDS)
              .check(HealthCheckRequest.getDefaultInstance());
      return true;
    } catch (StatusRuntimeException e) {
      return e.getStatus().getCode() != Status.Code.DEADLINE_EXCEEDED;
    }
  }

  private void giveUp() {
    context.cancel(
        Status.UNAVAILABLE
            .withDescription("the node has not answered for " + SILENCE_MAX.toSeconds() + " s")
            .asRuntimeException());
  }
}
