package dev.assetmanagerd.connect;

import com.google.protobuf.Descriptors;
import com.google.protobuf.TypeRegistry;
import com.google.rpc.ErrorInfo;
import io.grpc.ServerServiceDefinition;
import io.netty.util.internal.PlatformDependent;
import java.time.Duration;
import java.util.Arrays;
import java.util.Collections;
import java.util.HashSet;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Set;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;

/** Builds an {@link RpcHttpService}. Not thread-safe. */
public final class RpcHttpServiceBuilder {
  private static final int DEFAULT_MAX_MESSAGE_BYTES = 4 * 1024 * 1024;
  private static final Duration DEFAULT_STREAM_IDLE_TIMEOUT = Duration.ofMinutes(2);

  /** A separate budget, so that requests that are expensive to decode do not block small ones. */
  private static final long MAX_DECODING_BYTES = Runtime.getRuntime().maxMemory() / 4;

  /** Unsent responses are on the heap, and Netty copies them to direct memory. */
  private static final long MAX_UNSENT_BYTES =
      Math.min(Runtime.getRuntime().maxMemory() / 8, PlatformDependent.maxDirectMemory() / 4);

  private final Map<String, RpcMethod> methods = new LinkedHashMap<>();
  private final TypeRegistry.Builder types =
      TypeRegistry.newBuilder().add(ErrorInfo.getDescriptor());
  private final Set<String> keepUnknown = new HashSet<>();
  private final Set<String> earlyHeaders = new HashSet<>();
  private int maxMessageBytes = DEFAULT_MAX_MESSAGE_BYTES;
  private int maxStreamedMessageBytes = DEFAULT_MAX_MESSAGE_BYTES;
  private long maxTotalBytes = Runtime.getRuntime().maxMemory() / 4;
  private Duration streamIdleTimeout = DEFAULT_STREAM_IDLE_TIMEOUT;
  private int minBytesPerSecond;
  private Consumer<TransportLimit> refusals = limit -> {};
  private @Nullable Duration maxTimeout;
  private HandlerThreads threads = (path, request) -> request.blockingTaskExecutor();

  RpcHttpServiceBuilder() {}

  /**
   * Adds all methods of a service, including its interceptors.
   *
   * @throws IllegalArgumentException if a method does not use protobuf or was added before
   */
  public RpcHttpServiceBuilder addService(ServerServiceDefinition service) {
    String name = service.getServiceDescriptor().getName();
    service
        .getMethods()
        .forEach(
            definition -> {
              RpcMethod method = RpcMethod.of(definition, keepUnknown.contains(name));
              if (methods.putIfAbsent(method.path(), method) != null) {
                throw new IllegalArgumentException("method added twice: " + method.path());
              }
              types.add(method.schema().getInputType());
              types.add(method.schema().getOutputType());
            });
    return this;
  }

  /** Adds several services; see {@link #addService}. */
  public RpcHttpServiceBuilder addServices(Iterable<ServerServiceDefinition> services) {
    services.forEach(this::addService);
    return this;
  }

  /**
   * Keeps unknown fields in the binary requests of a service, for handlers that need them. All
   * other services get requests without them. Call this before you add the service.
   *
   * @param service full name of the service
   */
  public RpcHttpServiceBuilder keepUnknownFields(String service) {
    keepUnknown.add(service);
    return this;
  }

  /**
   * Lets unary methods send {@link EarlyResponseHeaders}.
   *
   * @param method their name, without that of the service
   */
  public RpcHttpServiceBuilder earlyHeaders(String method) {
    earlyHeaders.add(method);
    return this;
  }

  /**
   * Sets the largest size of a message, both before and after decompression. The default is 4 MiB.
   * Larger messages are refused with {@code resource_exhausted}.
   */
  public RpcHttpServiceBuilder maxMessageBytes(int maxMessageBytes) {
    if (maxMessageBytes <= 0) {
      throw new IllegalArgumentException("maxMessageBytes must be positive: " + maxMessageBytes);
    }
    this.maxMessageBytes = maxMessageBytes;
    this.maxStreamedMessageBytes = maxMessageBytes;
    return this;
  }

  /** Sets another limit for the messages of streams. Call this after {@link #maxMessageBytes}. */
  public RpcHttpServiceBuilder maxStreamedMessageBytes(int maxStreamedMessageBytes) {
    if (maxStreamedMessageBytes <= 0) {
      throw new IllegalArgumentException(
          "maxStreamedMessageBytes must be positive: " + maxStreamedMessageBytes);
    }
    this.maxStreamedMessageBytes = maxStreamedMessageBytes;
    return this;
  }

  /**
   * Sets the memory for the messages of all callers that wait for their handlers. The default is a
   * quarter of the heap. Further messages are refused with {@code resource_exhausted}.
   */
  public RpcHttpServiceBuilder maxTotalBytes(long maxTotalBytes) {
    if (maxTotalBytes <= 0) {
      throw new IllegalArgumentException("maxTotalBytes must be positive: " + maxTotalBytes);
    }
    this.maxTotalBytes = maxTotalBytes;
    return this;
  }

  /** Adds types of messages that error details and {@code Any} fields may hold in JSON. */
  public RpcHttpServiceBuilder jsonTypes(Descriptors.Descriptor... types) {
    Arrays.asList(types).forEach(this.types::add);
    return this;
  }

  /**
   * Sets how long a client may be silent within a request while the server waits for it. After
   * that, the call ends with {@code deadline_exceeded}. The default is two minutes; zero means no
   * limit. Does not apply to calls in which both sides stream.
   */
  public RpcHttpServiceBuilder streamIdleTimeout(Duration streamIdleTimeout) {
    if (streamIdleTimeout.isNegative()) {
      throw new IllegalArgumentException("streamIdleTimeout is negative: " + streamIdleTimeout);
    }
    this.streamIdleTimeout = streamIdleTimeout;
    return this;
  }

  /**
   * Sets the lowest rate at which a client may send a request. A slower client is cut off like a
   * silent one, but later. The default is no limit. Only the time in which the server waits for the
   * client counts, so clients that the server itself holds back are safe.
   */
  public RpcHttpServiceBuilder minBytesPerSecond(int minBytesPerSecond) {
    if (minBytesPerSecond < 0) {
      throw new IllegalArgumentException("minBytesPerSecond is negative: " + minBytesPerSecond);
    }
    this.minBytesPerSecond = minBytesPerSecond;
    return this;
  }

  /** Sets a listener for requests that a limit has refused or cut off. It must not block. */
  public RpcHttpServiceBuilder onRefusal(Consumer<TransportLimit> refusals) {
    this.refusals = refusals;
    return this;
  }

  /**
   * Sets the longest duration of a call. It also applies to callers that ask for more or set no
   * deadline. The default is no limit.
   */
  public RpcHttpServiceBuilder maxTimeout(Duration maxTimeout) {
    if (maxTimeout.isNegative() || maxTimeout.isZero()) {
      throw new IllegalArgumentException("maxTimeout must be positive: " + maxTimeout);
    }
    this.maxTimeout = maxTimeout;
    return this;
  }

  /** Sets where handlers run. The default is the server's blocking executor. */
  public RpcHttpServiceBuilder threads(HandlerThreads threads) {
    this.threads = threads;
    return this;
  }

  /** Builds the service. */
  public RpcHttpService build() {
    TypeRegistry registry = types.build();
    Consumer<TransportLimit> listener = refusals;
    ErrorJson errors = new ErrorJson(registry);
    UnsentResponses unsent =
        new UnsentResponses(
            new ResponseMemoryBudget(
                MAX_UNSENT_BYTES, System::nanoTime, () -> listener.accept(TransportLimit.MEMORY)));
    IncomingCallDispatcher starter =
        new IncomingCallDispatcher(
            new IncomingCallDispatcher.Limits(
                maxMessageBytes,
                maxStreamedMessageBytes,
                new ReadTimeoutBudget(
                    streamIdleTimeout,
                    minBytesPerSecond,
                    () -> listener.accept(TransportLimit.PACE)),
                maxTimeout),
            memory(listener),
            memory(listener),
            unsent,
            errors,
            threads);
    return new RpcHttpService(
        Collections.unmodifiableMap(new LinkedHashMap<>(methods)),
        Set.copyOf(earlyHeaders),
        starter,
        unsent,
        new JsonCodec(registry),
        errors);
  }

  private IncomingCallDispatcher.Memory memory(Consumer<TransportLimit> listener) {
    return new IncomingCallDispatcher.Memory(
        new RequestMemoryBudget(maxTotalBytes, () -> listener.accept(TransportLimit.MEMORY)),
        new RequestMemoryBudget(MAX_DECODING_BYTES, () -> listener.accept(TransportLimit.MEMORY)));
  }
}
