package dev.assetmanagerd.storage.s3;

import dev.assetmanagerd.base.Await;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.nio.ByteBuffer;
import java.time.Duration;
import java.util.concurrent.CancellationException;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.atomic.AtomicReference;
import org.jspecify.annotations.Nullable;
import org.reactivestreams.Subscriber;
import org.reactivestreams.Subscription;

/**
 * Passes the body of a response from the SDK's threads to the reader. Applies back pressure, so
 * that only a few buffers are queued.
 */
final class ResponseBodyQueue implements Subscriber<ByteBuffer> {
  private static final int MAX_PIECES = 16;

  /** The next buffer of the body, or a failure. Both are null at the end of the body. */
  private record Signal(@Nullable ByteBuffer piece, @Nullable Throwable failure) {}

  private static final Subscription CANCELLED =
      new Subscription() {
        @Override
        public void request(long n) {}

        @Override
        public void cancel() {}
      };

  private final LinkedBlockingQueue<Signal> signals = new LinkedBlockingQueue<>();
  private final AtomicReference<@Nullable Subscription> subscription = new AtomicReference<>();

  /**
   * Returns the next piece; null at the end.
   *
   * @throws IOException if the transfer broke off, or nothing arrived in time
   */
  @Nullable ByteBuffer take(Duration timeout) throws IOException {
    Signal signal = poll(timeout);
    if (signal == null) {
      throw new IOException("no bytes arrived for " + timeout.toMillis() + " ms");
    }
    if (signal.failure() != null) {
      throw new IOException(
          "the S3 response body was interrupted: " + signal.failure(), signal.failure());
    }
    Subscription source = subscription.get();
    if (signal.piece() != null && source != null) {
      source.request(1);
    }
    return signal.piece();
  }

  /** Ends the transfer. */
  void cancel() {
    Subscription source = subscription.getAndSet(CANCELLED);
    if (source != null) {
      source.cancel();
    }
    signals.clear();
    signals.add(new Signal(null, new CancellationException("closed"))); // wakes the reader
  }

  @Override
  public void onSubscribe(Subscription source) {
    if (subscription.compareAndSet(null, source)) {
      source.request(MAX_PIECES);
    } else {
      source.cancel();
    }
  }

  @Override
  public void onNext(ByteBuffer piece) {
    signals.add(new Signal(piece, null));
  }

  @Override
  public void onError(Throwable failure) {
    signals.add(new Signal(null, failure));
  }

  @Override
  public void onComplete() {
    signals.add(new Signal(null, null));
  }

  private @Nullable Signal poll(Duration timeout) throws InterruptedIOException {
    try {
      return signals.poll(timeout.toNanos(), TimeUnit.NANOSECONDS);
    } catch (InterruptedException e) {
      throw Await.interrupted("for bytes from S3", e);
    }
  }
}
