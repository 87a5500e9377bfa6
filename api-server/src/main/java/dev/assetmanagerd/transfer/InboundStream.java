package dev.assetmanagerd.transfer;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import com.google.protobuf.MessageLite;
import dev.assetmanagerd.call.errors.ApiErrors;
import dev.assetmanagerd.client.ErrorReason;
import dev.assetmanagerd.packing.BadChunkException;
import io.grpc.stub.ServerCallStreamObserver;
import io.grpc.stub.StreamObserver;
import java.io.IOException;
import java.util.concurrent.locks.ReentrantLock;
import java.util.function.Consumer;
import java.util.function.IntSupplier;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A call in which the client streams messages and gets one response.
 *
 * <pre>
 *   receiving ── message ──► receiving ── end of stream ──► answered
 *       └──────────┴── bad message, idle, cancelled, disk failure ──► failed
 * </pre>
 *
 * <p>A message is requested for each that was handled. So the client cannot send faster than
 * messages are handled, and memory use does not depend on their number. The call ends only once,
 * even if several events end it at the same time.
 */
public final class InboundStream<Q, S> implements StreamObserver<Q> {
  private static final Logger log = LoggerFactory.getLogger(InboundStream.class);

  /** For all streams together. */
  private static final int AHEAD = 16;

  private static final int SMALL_BYTES = 16 << 10;
  private static final int LARGE_BYTES = 512 << 10;

  /** Handles the messages of one call. Its methods are never called at the same time. */
  public interface Handler<Q, S> {
    void take(Q message) throws IOException;

    /** Called after the last message; returns the response. Blocks. */
    S finish() throws IOException;

    /** Returns the error that the client gets for a failure. */
    default RuntimeException told(Exception failure) {
      return ApiErrors.of(failure);
    }

    /** Called before {@link #close} if this node ends the call with a failure. */
    default void failed(Exception failure) {}

    /**
     * Called once, when the call has ended for any reason. No other method is called afterwards.
     */
    void close() throws IOException;
  }

  private final Handler<Q, S> handler;
  private final ServerCallStreamObserver<S> response;
  private final Consumer<InboundStream<?, ?>> ending;
  private final ReentrantLock lock = new ReentrantLock();
  private final IntSupplier runningStreams;
  private volatile long lastMessageNanos = System.nanoTime();

  @GuardedBy("lock")
  private boolean ended;

  @GuardedBy("lock")
  private int requested = 1;

  /**
   * @param ending called once, when the call has ended
   */
  InboundStream(
      Handler<Q, S> handler,
      ServerCallStreamObserver<S> response,
      Consumer<InboundStream<?, ?>> ending,
      IntSupplier runningStreams) {
    this.runningStreams = runningStreams;
    this.handler = handler;
    this.response = response;
    this.ending = ending;
  }

  void start() {
    response.disableAutoRequest();
    response.setOnCancelHandler(this::cancelled);
    response.request(1);
  }

  @Override
  public void onNext(Q message) {
    lastMessageNanos = System.nanoTime();
    lock.lock();
    try {
      if (ended) {
        return;
      }
      handler.take(message);
      lastMessageNanos = System.nanoTime();
      for (requested--; requested < inFlight(message); requested++) {
        response.request(1);
      }
    } catch (IOException | RuntimeException e) {
      fail(e);
    } finally {
      lock.unlock();
    }
  }

  /** Messages that wait count against the memory for requests, so only a few streams read ahead. */
  private int inFlight(Q last) {
    int bytes = ((MessageLite) last).getSerializedSize();
    return bytes >= SMALL_BYTES && bytes <= LARGE_BYTES
        ? Math.max(1, AHEAD / Math.max(1, runningStreams.getAsInt()))
        : 1;
  }

  @Override
  public void onCompleted() {
    lock.lock();
    try {
      if (ended) {
        return;
      }
      S answer = handler.finish();
      end();
      response.onNext(answer);
      response.onCompleted();
    } catch (IOException | RuntimeException e) {
      fail(e);
    } finally {
      lock.unlock();
    }
  }

  /** Ends the call if the client has sent nothing for this long. Called by a timer. */
  void failIfIdle(long idleNanosMax) {
    if (System.nanoTime() - lastMessageNanos < idleNanosMax || !lock.tryLock()) {
      return; // a message is being handled
    }
    try {
      if (!ended) {
        fail(
            ApiErrors.deadlineExceeded(
                "the client sent nothing for " + idleNanosMax / 1_000_000_000 + " s"));
      }
    } finally {
      lock.unlock();
    }
  }

  @Override
  public void onError(Throwable failure) {
    cancelled();
  }

  private void cancelled() {
    lock.lock();
    try {
      if (!ended) {
        log.debug("the client cancelled the stream");
        end();
      }
    } finally {
      lock.unlock();
    }
  }

  @GuardedBy("lock")
  private void fail(Exception failure) {
    if (!ended) {
      handler.failed(failure);
    }
    end();
    response.onError(
        failure instanceof BadChunkException
            ? ErrorReason.PACKING_REFUSED.addTo(
                ApiErrors.invalid("packed", String.valueOf(failure.getMessage())))
            : handler.told(failure));
  }

  @GuardedBy("lock")
  private void end() {
    if (ended) {
      return;
    }
    ended = true;
    try {
      handler.close();
    } catch (IOException e) {
      log.warn("a spool file could not be deleted; the next start of this node deletes it", e);
    }
    ending.accept(this);
  }
}
