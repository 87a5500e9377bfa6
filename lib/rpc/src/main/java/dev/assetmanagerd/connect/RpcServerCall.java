package dev.assetmanagerd.connect;

import com.google.protobuf.Message;
import dev.assetmanagerd.connect.codec.Compression;
import dev.assetmanagerd.connect.codec.Envelope;
import dev.assetmanagerd.connect.protocol.EarlyResponseHeaders;
import dev.assetmanagerd.model.ErrorInfos;
import dev.assetmanagerd.model.Warnings;
import io.grpc.Attributes;
import io.grpc.Context;
import io.grpc.Contexts;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.SecurityLevel;
import io.grpc.ServerCall;
import io.grpc.Status;
import io.grpc.StatusException;
import io.grpc.StatusRuntimeException;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * A call: connects the request and the response with the handler.
 *
 * <p>The sequential executor decodes messages and runs the handler's callbacks, one at a time.
 * Several events can end a call: the handler closes it, its deadline passes, the request is
 * malformed, or the caller goes away. The first one decides the outcome, and the listener is told
 * once.
 */
final class RpcServerCall extends ServerCall<Message, Message> implements RequestReader.Sink {
  private static final Logger logger = LoggerFactory.getLogger(RpcServerCall.class);

  /** Answers up to this size are never refused. */
  private static final int SMALL_BYTES = 128 << 10;

  /** Answers up to this size are encoded without asking for memory. Any one asset is smaller. */
  private static final int UNCOUNTED_BYTES = 512 << 10;

  /** An answer exists as objects, as pieces of its encoding, and as one array. */
  private static final int ENCODING_FACTOR = 4;

  private final CallComponents parts;
  private final SerialCallExecutor tasks;
  private final AtomicBoolean closed = new AtomicBoolean();
  private final AtomicBoolean ended = new AtomicBoolean();
  private volatile boolean cancelled;
  private volatile boolean compressMessages = true;
  private volatile @Nullable Listener<Message> listener;
  private volatile @Nullable RequestReader reader;
  private int messagesSent;

  RpcServerCall(CallComponents parts) {
    this.parts = parts;
    this.tasks =
        new SerialCallExecutor(
            parts.executor(),
            () -> fail(Status.UNAVAILABLE.withDescription("the server is stopping")));
  }

  /** Passes the call to its handler. The reader delivers the messages of this call. */
  void start(Metadata headers, RequestReader reader) {
    this.reader = reader;
    parts.context().addListener(this::contextCancelled, Runnable::run);
    parts.writer().onReady(() -> callListener(Listener::onReady));
    CompletableFuture<Void> _ =
        parts
            .writer()
            .response()
            .whenComplete()
            .whenComplete((done, cause) -> responseEnded(cause));
    execute(() -> {
      if (!cancelled) {
        listener = parts.method().definition().getServerCallHandler().startCall(this, headers);
      }
    });
    callListener(Listener::onReady);
    if (parts.method().isUnary()) {
      reader.readAhead();
    }
  }

  /** Lets the handler run. */
  void open() {
    tasks.open();
  }

  private void contextCancelled(Context context) {
    Status why = Contexts.statusFromCancelled(context);
    fail(
        why.getCode() == Status.Code.DEADLINE_EXCEEDED
            ? Status.DEADLINE_EXCEEDED.withDescription("the deadline of the call has passed")
            : why);
  }

  // Events of the request, on the event loop.

  @Override
  public void message(Envelope envelope, Runnable taken) {
    execute(() -> {
      try {
        Listener<Message> target = listener;
        if (target != null && !closed.get()) {
          parts.requests().decode(envelope, target::onMessage);
        }
      } finally {
        taken.run();
      }
    });
  }

  @Override
  public void halfClosed() {
    callListener(target -> {
      if (!closed.get()) {
        target.onHalfClose();
      }
    });
  }

  @Override
  public void failed(Status status) {
    if (listener == null) {
      execute(() -> fail(status)); // interceptors must see the call first, and may refuse it
    } else {
      fail(status);
    }
  }

  // Methods for the handler.

  @Override
  public void request(int numMessages) {
    RequestReader source = reader;
    if (source != null) {
      source.request(numMessages);
    }
  }

  @Override
  public void sendHeaders(Metadata headers) {
    if (EarlyResponseHeaders.are(headers)) {
      compressMessages = false; // Connect's headers would have to say so
    }
    parts.writer().headers(headers);
  }

  @Override
  public void sendMessage(Message message) {
    if (closed.get()) {
      return;
    }
    messagesSent++;
    try {
      if (message.getSerializedSize() > UNCOUNTED_BYTES && parts.method().mayRefuseAnswer()) {
        parts.held().take((long) ENCODING_FACTOR * message.getSerializedSize());
      }
      byte[] bytes = parts.codec().encode(message);
      Compression encoding = compressMessages ? parts.responseEncoding() : Compression.IDENTITY;
      Envelope envelope = encoding.pack(bytes);
      int size = envelope.payload().length;
      if (size <= SMALL_BYTES || !parts.method().isLookup()) {
        parts.unsent().add(size);
      } else if (!parts.unsent().tryAdd(size)) {
        fail(
            Status.RESOURCE_EXHAUSTED.withDescription(
                "the answer has %d bytes, and unread answers use all the memory for them; try again, or ask for a smaller page"
                    .formatted(size)));
        return;
      }
      parts.writer().message(envelope, () -> parts.unsent().sent(size));
    } catch (StatusException unprintable) {
      fail(unprintable.getStatus());
    } catch (StatusRuntimeException refused) {
      fail(refused.getStatus());
    }
  }

  @Override
  public void close(Status status, Metadata trailers) {
    Status outcome = status;
    if (status.isOk() && !parts.method().responseStreaming() && messagesSent != 1) {
      outcome =
          Status.INTERNAL.withDescription("the handler sent " + messagesSent + " messages, not 1");
    }
    if (closed.compareAndSet(false, true)) {
      write(outcome, trailers);
    }
  }

  @Override
  public boolean isReady() {
    return parts.writer().isReady();
  }

  @Override
  public boolean isCancelled() {
    return cancelled;
  }

  @Override
  public void setMessageCompression(boolean enabled) {
    compressMessages = enabled;
  }

  @Override
  public MethodDescriptor<Message, Message> getMethodDescriptor() {
    return parts.method().definition().getMethodDescriptor();
  }

  @Override
  public Attributes getAttributes() {
    return parts.attributes();
  }

  @Override
  public @Nullable String getAuthority() {
    return parts.authority();
  }

  @Override
  public SecurityLevel getSecurityLevel() {
    return parts.attributes().get(io.grpc.Grpc.TRANSPORT_ATTR_SSL_SESSION) == null
        ? SecurityLevel.NONE
        : SecurityLevel.PRIVACY_AND_INTEGRITY;
  }

  // The end of the call.

  /** Ends the call with an error, unless it has ended already. Any thread may call this. */
  void fail(Status status) {
    fail(status, new Metadata());
  }

  private void fail(Status status, Metadata trailers) {
    if (closed.compareAndSet(false, true)) {
      // This must come first: once the response is written, the listener would be told of a
      // success.
      notifyListener(status.asRuntimeException());
      write(PendingRefusal.orElse(this, status), trailers);
    }
  }

  private void write(Status status, Metadata trailers) {
    parts.held().close();
    parts.unsent().add(1); // the outcome waits for the client, too
    try {
      if (status.isOk()) {
        parts.writer().close(status, trailers);
      } else {
        StatusRuntimeException error = forCaller(status.asRuntimeException(trailers));
        parts.writer().close(error.getStatus(), Objects.requireNonNull(error.getTrailers()));
      }
    } catch (RuntimeException unwritable) {
      logger.error("{}: the response cannot be written", name(), unwritable);
      parts.writer().response().abort(unwritable);
    }
    stopReading();
  }

  /** Only this class sees every error of a call, including those of decoding and access control. */
  private StatusRuntimeException forCaller(StatusRuntimeException error) {
    StatusRuntimeException safe = ErrorInfos.redacted(error);
    return Warnings.haveReasons(parts.method().schema().getOutputType())
        ? ErrorInfos.with(safe, Map.of())
        : safe;
  }

  private void responseEnded(@Nullable Throwable cause) {
    closed.set(true);
    parts.held().close();
    stopReading();
    notifyListener(cause);
  }

  private void stopReading() {
    RequestReader source = reader;
    if (source != null) {
      source.cancel();
    }
  }

  /**
   * Tells the listener once that the call has ended.
   *
   * @param cancelledBy why the call was cancelled; null if it completed
   */
  private void notifyListener(@Nullable Throwable cancelledBy) {
    if (!ended.compareAndSet(false, true)) {
      return;
    }
    cancelled = cancelledBy != null;
    if (cancelled) {
      // Not on the executor: a callback that runs there may be waiting for the cancellation.
      parts.context().cancel(cancelledBy);
    }
    Task notify =
        () -> {
          Listener<Message> target = listener;
          if (target != null && cancelled) {
            target.onCancel();
          } else if (target != null) {
            target.onComplete();
          }
          parts.context().cancel(null);
        };
    if (cancelled || !parts.method().isUnary()) {
      execute(notify);
    } else {
      tasks.executeBrief(() -> run(notify));
    }
  }

  private interface ListenerCall {
    void on(Listener<Message> listener) throws StatusException;
  }

  private void callListener(ListenerCall call) {
    execute(() -> {
      Listener<Message> target = listener;
      if (target != null && !cancelled) {
        call.on(target);
      }
    });
  }

  private interface Task {
    void run() throws StatusException;
  }

  private void execute(Task task) {
    tasks.execute(() -> run(task));
  }

  // Every exception must end the call, or its caller would wait forever.
  private void run(Task task) {
    Context previous = parts.context().attach();
    try {
      task.run();
    } catch (Throwable thrown) {
      handlerFailed(thrown);
    } finally {
      parts.context().detach(previous);
    }
  }

  private void handlerFailed(Throwable thrown) {
    Metadata trailers = Status.trailersFromThrowable(thrown);
    Status status = Status.fromThrowable(thrown);
    if (thrown.equals(status.getCause())) { // the exception had no status of its own

      if (!closed.get()) {
        logger.error("{} failed", name(), thrown);
      }
      status = Status.INTERNAL.withDescription("the server failed; its log says why");
    }
    fail(status, trailers == null ? new Metadata() : trailers);
  }

  private String name() {
    return getMethodDescriptor().getFullMethodName();
  }
}
