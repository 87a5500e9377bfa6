package dev.assetmanagerd.cluster.peer;

import io.grpc.Context;
import io.grpc.Deadline;
import io.grpc.stub.StreamObserver;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;

/** Helps gRPC services to answer with futures. */
public final class Replies {
  private static final Duration DEFAULT_DEADLINE = Duration.ofSeconds(30);

  private Replies() {}

  /** Returns the deadline of the current call; 30 s from now if the caller has set none. */
  public static Deadline deadline() {
    return deadline(DEFAULT_DEADLINE);
  }

  /**
   * Returns the deadline of the current call; {@code otherwise} from now if the caller has set
   * none.
   */
  public static Deadline deadline(Duration otherwise) {
    Deadline deadline = Context.current().getDeadline();
    return deadline == null
        ? Deadline.after(otherwise.toMillis(), TimeUnit.MILLISECONDS)
        : deadline;
  }

  /** Sends the future's result or failure when it completes. */
  public static <T> void send(CompletableFuture<T> answer, StreamObserver<T> reply) {
    CompletableFuture<T> unused =
        answer.whenComplete(
            (value, failure) -> {
              if (failure == null) {
                reply.onNext(value);
                reply.onCompleted();
              } else {
                reply.onError(NodeErrors.toStatus(failure));
              }
            });
  }
}
