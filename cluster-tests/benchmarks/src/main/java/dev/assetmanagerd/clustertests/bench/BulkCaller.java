package dev.assetmanagerd.clustertests.bench;

import dev.assetmanagerd.clustertests.Node;
import io.grpc.CallOptions;
import io.grpc.ManagedChannel;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import io.grpc.stub.ClientCalls;
import io.grpc.stub.StreamObserver;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import java.util.function.IntFunction;
import org.jspecify.annotations.Nullable;

/**
 * Makes many calls as fast as a node accepts them. No call may fail. Calls that the node rejects
 * because of overload are repeated.
 */
final class BulkCaller implements AutoCloseable {
  private static final int IN_FLIGHT = 256;
  private static final Duration STALLED = Duration.ofMinutes(2);
  private static final Executor LATER =
      CompletableFuture.delayedExecutor(200, TimeUnit.MILLISECONDS);

  private final ManagedChannel channel;

  BulkCaller(Node node) {
    this.channel = node.newChannel();
  }

  /**
   * Makes calls and returns when all are answered.
   *
   * @param from number of the first call
   * @param to number after the last call
   * @param request creates the request from the call's number
   * @return how long the calls took
   */
  <Q, R> Duration fill(MethodDescriptor<Q, R> method, int from, int to, IntFunction<Q> request)
      throws InterruptedException {
    long begin = System.nanoTime();
    Semaphore permits = new Semaphore(IN_FLIGHT);
    AtomicReference<@Nullable Throwable> failure = new AtomicReference<>();
    for (int i = from; i < to; i++) {
      acquire(permits, 1);
      call(method, request.apply(i), permits, failure);
    }
    acquire(permits, IN_FLIGHT);
    Throwable why = failure.get();
    if (why != null) {
      throw new IllegalStateException("could not fill the registry", why);
    }
    return Duration.ofNanos(System.nanoTime() - begin);
  }

  private <Q, R> void call(
      MethodDescriptor<Q, R> method,
      Q request,
      Semaphore permits,
      AtomicReference<@Nullable Throwable> failure) {
    ClientCalls.asyncUnaryCall(
        channel.newCall(method, CallOptions.DEFAULT),
        request,
        new StreamObserver<R>() {
          @Override
          public void onNext(R response) {}

          @Override
          public void onError(Throwable why) {
            if (Status.fromThrowable(why).getCode() == Status.Code.RESOURCE_EXHAUSTED) {
              LATER.execute(() -> call(method, request, permits, failure));
              return;
            }
            failure.compareAndSet(null, why);
            permits.release();
          }

          @Override
          public void onCompleted() {
            permits.release();
          }
        });
  }

  private static void acquire(Semaphore permits, int count) throws InterruptedException {
    if (!permits.tryAcquire(count, STALLED.toMillis(), TimeUnit.MILLISECONDS)) {
      throw new IllegalStateException("calls are not answered");
    }
  }

  @Override
  public void close() {
    channel.shutdownNow();
  }
}
