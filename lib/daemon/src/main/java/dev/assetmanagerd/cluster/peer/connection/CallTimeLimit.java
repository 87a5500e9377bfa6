package dev.assetmanagerd.cluster.peer.connection;

import io.grpc.CallOptions;
import io.grpc.Channel;
import io.grpc.ClientCall;
import io.grpc.ClientInterceptor;
import io.grpc.Context;
import io.grpc.ForwardingClientCall.SimpleForwardingClientCall;
import io.grpc.ForwardingClientCallListener.SimpleForwardingClientCallListener;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.TimeoutException;

/**
 * Ends a call that has no deadline with {@code deadline_exceeded} when its time limit is over. The
 * limit is not sent, because a node that gets a deadline uses it instead of its shorter defaults.
 */
public final class CallTimeLimit implements ClientInterceptor {
  /** For transfers, builds and watches. Nodes end all other calls without a deadline after 30 s. */
  public static final Duration LONG = Duration.ofHours(24);

  /** The time limit of one call. */
  public static final CallOptions.Key<Duration> OPTION =
      CallOptions.Key.createWithDefault("assetmanagerd-time-limit", Duration.ofMinutes(1));

  CallTimeLimit() {}

  @Override
  public <Q, S> ClientCall<Q, S> interceptCall(
      MethodDescriptor<Q, S> method, CallOptions options, Channel next) {
    if (options.getDeadline() != null) {
      return next.newCall(method, options);
    }
    // Unlike a call, a context may be cancelled by any thread.
    Context.CancellableContext limited = Context.current().withCancellation();
    ClientCall<Q, S> call;
    Context before = limited.attach();
    try {
      call = next.newCall(method, options);
    } finally {
      limited.detach(before);
    }
    return new SimpleForwardingClientCall<>(call) {
      @Override
      public void start(Listener<S> listener, Metadata headers) {
        CompletableFuture<Status> closed = new CompletableFuture<>();
        super.start(
            new SimpleForwardingClientCallListener<>(listener) {
              @Override
              public void onClose(Status status, Metadata trailers) {
                closed.complete(status);
                before.run(() -> super.onClose(status, trailers));
              }
            },
            headers);
        var _ =
            closed
                .orTimeout(options.getOption(OPTION).toNanos(), TimeUnit.NANOSECONDS)
                .exceptionally(_ -> {
                  limited.cancel(new TimeoutException("no answer in time"));
                  return Status.DEADLINE_EXCEEDED;
                });
      }
    };
  }
}
