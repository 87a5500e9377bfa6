package dev.assetmanagerd.cluster.peer.connection;

import com.google.common.collect.Comparators;
import com.google.common.net.UrlEscapers;
import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.assetmanagerd.client.LargeHttp2Frames;
import dev.assetmanagerd.telemetry.CallTrace;
import dev.assetmanagerd.tls.ConnectionSecurity;
import io.grpc.CallOptions;
import io.grpc.ClientCall;
import io.grpc.ConnectivityState;
import io.grpc.Context;
import io.grpc.ManagedChannel;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.Status;
import io.grpc.health.v1.HealthCheckRequest;
import io.grpc.health.v1.HealthGrpc;
import io.grpc.netty.NettyChannelBuilder;
import io.netty.channel.ChannelOption;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * The connection to one other node, opened at the first use. Each of its calls has a deadline, or
 * else a {@link CallTimeLimit}.
 */
public final class PeerConnection implements AutoCloseable {
  /** Limits the memory for a message; batches of commands are much smaller. */
  private static final int MAX_MESSAGE_BYTES = 16 << 20;

  private static final Duration CONNECT_TIMEOUT = Duration.ofSeconds(3);
  private static final Duration KEEP_ALIVE = Duration.ofSeconds(10);
  private static final Duration KEEP_ALIVE_TIMEOUT = Duration.ofSeconds(5);

  /** How long a replaced connection may take to show that it still carries requests. */
  private static final Duration PROBE_TIMEOUT = KEEP_ALIVE_TIMEOUT;

  /** The probe waits behind a transfer's bytes, which a proxy may have buffered for a slow link. */
  private static final long SLOWEST_BYTES_PER_SECOND = 32 << 10;

  private static final Duration LONGEST_PROBE = Duration.ofMinutes(5);

  private final String address;
  private final ConnectionSecurity security;
  private @Nullable ManagedChannel channel;
  private boolean closed;

  /** Replaced channels, which may still have calls. */
  @GuardedBy("this")
  private final List<ManagedChannel> replaced = new ArrayList<>();

  @GuardedBy("this")
  private long replacements;

  private volatile OpenCallBytes traffic = new OpenCallBytes();

  public PeerConnection(String address, ConnectionSecurity security) {
    this.address = address;
    this.security = security;
  }

  public String address() {
    return address;
  }

  /** Creates a call of any service, without starting it. */
  public <Q, S> ClientCall<Q, S> newCall(MethodDescriptor<Q, S> method, CallOptions given) {
    CallOptions options =
        given
            .withOnReadyThreshold(2 * LargeHttp2Frames.FRAME_BYTES)
            .withStreamTracerFactory(traffic);
    // The code that starts the call also ends it, so the current context must not cancel it.
    ClientCall<Q, S> call;
    Context callers = Context.ROOT.attach();
    try {
      call = reconnected().newCall(method, options);
    } finally {
      Context.ROOT.detach(callers);
    }
    return CallTrace.current().around(call, method, address);
  }

  /** Refuses new calls, and lets current ones finish. */
  public synchronized void retire() {
    closed = true;
    if (channel != null) {
      channel.shutdown();
    }
  }

  /**
   * Returns the channel, which connects if it is not connected.
   *
   * <p>After failures, gRPC would wait up to two minutes before it connects again. Callers that
   * wait for the leader cannot afford that, so each call triggers a new attempt. Until one
   * succeeds, calls fail at once.
   */
  public synchronized ManagedChannel connected() {
    ManagedChannel current = channel;
    if (current == null) {
      current = open();
      channel = current;
    }
    if (current.getState(true) == ConnectivityState.TRANSIENT_FAILURE) {
      current.resetConnectBackoff();
    }
    return current;
  }

  /** Like {@link #connected}, but calls wait for the new attempt. For calls that nobody repeats. */
  public synchronized ManagedChannel reconnected() {
    if (channel != null && hasFailed()) {
      channel.enterIdle();
    }
    return connected();
  }

  /**
   * Makes later calls use a new connection. Current calls may finish if the old one still answers a
   * request. Otherwise they fail with {@code unavailable}. The more bytes they have carried, the
   * longer that answer may take.
   *
   * <p>gRPC's keepalive does not notice that requests stall while any response arrives.
   */
  public void replace() {
    ManagedChannel old;
    Duration backlog;
    synchronized (this) {
      old = channel;
      if (old == null || closed) {
        return;
      }
      channel = null;
      backlog = Duration.ofSeconds(traffic.count() / SLOWEST_BYTES_PER_SECOND);
      traffic = new OpenCallBytes();
      replacements++;
      replaced.removeIf(ManagedChannel::isTerminated);
      replaced.add(old);
    }
    Context.ROOT.run(
        () -> shutDownAfterProbe(old, Comparators.min(PROBE_TIMEOUT.plus(backlog), LONGEST_PROBE)));
  }

  /** An error is an answer, too. */
  private static void shutDownAfterProbe(ManagedChannel old, Duration timeout) {
    var probe =
        old.newCall(HealthGrpc.getCheckMethod(), CallOptions.DEFAULT.withDeadlineAfter(timeout));
    probe.start(
        new ClientCall.Listener<>() {
          @Override
          public void onClose(Status status, Metadata trailers) {
            var _ =
                status.getCode() == Status.Code.DEADLINE_EXCEEDED
                    ? old.shutdownNow()
                    : old.shutdown();
          }
        },
        new Metadata());
    probe.request(1);
    probe.sendMessage(HealthCheckRequest.getDefaultInstance());
    probe.halfClose();
  }

  /** Counts the calls of {@link #replace}. A call that began before one should be repeated. */
  public synchronized long replacements() {
    return replacements;
  }

  public synchronized boolean isReady() {
    return channel != null && channel.getState(false) == ConnectivityState.READY;
  }

  /** gRPC fails the calls of an attempt to connect a moment before this says so. */
  public synchronized boolean hasFailed() {
    return channel != null && channel.getState(false) == ConnectivityState.TRANSIENT_FAILURE;
  }

  private ManagedChannel open() {
    // The target is a URI, whose path cannot have the brackets of an IPv6 address.
    String target = "dns:///" + UrlEscapers.urlPathSegmentEscaper().escape(address);
    ManagedChannel opened =
        security
            .secure(LargeHttp2Frames.allow(NettyChannelBuilder.forTarget(target)))
            .directExecutor()
            .disableRetry()
            .intercept(new CallTimeLimit())
            .maxInboundMessageSize(MAX_MESSAGE_BYTES)
            .keepAliveTime(KEEP_ALIVE.toMillis(), TimeUnit.MILLISECONDS)
            .keepAliveTimeout(KEEP_ALIVE_TIMEOUT.toMillis(), TimeUnit.MILLISECONDS)
            // gRPC has no other time limit for a peer that accepts a connection and stays silent.
            .keepAliveWithoutCalls(true)
            .withOption(
                ChannelOption.CONNECT_TIMEOUT_MILLIS, Math.toIntExact(CONNECT_TIMEOUT.toMillis()))
            .build();
    if (closed) {
      opened.shutdownNow();
    }
    return opened;
  }

  @Override
  public synchronized void close() {
    closed = true;
    replaced.forEach(ManagedChannel::shutdownNow);
    if (channel != null) {
      channel.shutdownNow();
    }
  }
}
