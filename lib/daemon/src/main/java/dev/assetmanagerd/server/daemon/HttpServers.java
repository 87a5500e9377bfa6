package dev.assetmanagerd.server.daemon;

import com.google.common.primitives.Ints;
import com.linecorp.armeria.common.Flags;
import com.linecorp.armeria.common.HttpHeaderNames;
import com.linecorp.armeria.common.HttpRequest;
import com.linecorp.armeria.common.HttpResponse;
import com.linecorp.armeria.common.HttpStatus;
import com.linecorp.armeria.common.MediaType;
import com.linecorp.armeria.common.SessionProtocol;
import com.linecorp.armeria.common.ShuttingDownException;
import com.linecorp.armeria.common.stream.ClosedStreamException;
import com.linecorp.armeria.common.util.Exceptions;
import com.linecorp.armeria.common.util.ThreadFactories;
import com.linecorp.armeria.common.util.TransportType;
import com.linecorp.armeria.server.DecoratingHttpServiceFunction;
import com.linecorp.armeria.server.HttpResponseException;
import com.linecorp.armeria.server.HttpService;
import com.linecorp.armeria.server.HttpStatusException;
import com.linecorp.armeria.server.RequestTimeoutException;
import com.linecorp.armeria.server.Server;
import com.linecorp.armeria.server.ServerBuilder;
import com.linecorp.armeria.server.ServerPort;
import com.linecorp.armeria.server.ServerTlsConfig;
import com.linecorp.armeria.server.ServiceRequestContext;
import dev.assetmanagerd.access.AccessControl;
import dev.assetmanagerd.access.ClientConnectionLimiter;
import dev.assetmanagerd.access.LimitKind;
import dev.assetmanagerd.access.LimitRejectionCounters;
import dev.assetmanagerd.access.RejectedCertificateLog;
import dev.assetmanagerd.client.LargeHttp2Frames;
import dev.assetmanagerd.config.AccessOptions;
import dev.assetmanagerd.config.ConfigPrinter;
import dev.assetmanagerd.config.HostPort;
import dev.assetmanagerd.config.LimitOptions;
import dev.assetmanagerd.config.NodeConfig;
import dev.assetmanagerd.config.TelemetryOptions;
import dev.assetmanagerd.connect.RpcServer;
import dev.assetmanagerd.connect.RpcServerBuilder;
import dev.assetmanagerd.server.health.HealthPages;
import dev.assetmanagerd.setup.ResourceCloser;
import dev.assetmanagerd.setup.StartException;
import dev.assetmanagerd.setup.TlsSetup;
import dev.assetmanagerd.telemetry.Metrics;
import dev.assetmanagerd.tls.NodeTls;
import io.netty.channel.AdaptiveRecvByteBufAllocator;
import io.netty.channel.ChannelOption;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.epoll.EpollIoHandler;
import io.netty.channel.nio.NioIoHandler;
import io.netty.handler.ssl.ClientAuth;
import io.netty.util.concurrent.Future;
import io.netty.util.internal.PlatformDependent;
import java.net.InetSocketAddress;
import java.time.Duration;
import java.util.Optional;
import java.util.concurrent.CompletionException;
import java.util.concurrent.TimeUnit;
import java.util.function.BooleanSupplier;
import javax.net.ssl.SSLSession;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/** Sets up the HTTP servers of this program. */
public final class HttpServers {
  /** Also applies to clients that do not finish the headers of a request. */
  private static final Duration IDLE_TIMEOUT = Duration.ofMinutes(2);

  private static final int MAX_CONNECTIONS = 10_000;
  private static final int MAX_STREAMS_PER_CONNECTION = 1024;
  private static final int MAX_HEADER_BYTES = 16 << 10;

  /**
   * A busy client may cancel all its streams every second. Beyond this, its connection is closed.
   */
  private static final int MAX_RESETS = 20_000;

  private static final int RESET_WINDOW_SECONDS = 10;

  /** The request line of a Connect GET contains the whole message. */
  private static final int MAX_REQUEST_LINE_BYTES = 16 << 10;

  /**
   * What a connection may send before a handler reads it. These bytes wait in direct memory, of
   * which 64 uploads to a slow store may take a quarter.
   */
  private static final int WINDOW_BYTES =
      Ints.constrainToRange(
          Ints.saturatedCast(PlatformDependent.maxDirectMemory() / 4 / 64), 64 << 10, 1 << 20);

  /**
   * A follower's batch of commands has at most half of this. All other requests are far smaller.
   */
  private static final int MAX_MESSAGE_BYTES = 2 << 20;

  private static final int MAX_UPLOAD_MESSAGE_BYTES = 8 << 20;

  private static final Logger log = LoggerFactory.getLogger(HttpServers.class);

  private HttpServers() {}

  /** A server for HTTP/1.1 and HTTP/2 without encryption. */
  public static ServerBuilder plain(HostPort address) {
    return on(address, SessionProtocol.HTTP);
  }

  /**
   * A server with encryption, which the caller sets up. Requests without encryption are accepted as
   * well. The caller must refuse them, and can say why.
   */
  static ServerBuilder encrypted(HostPort address) {
    return on(address, SessionProtocol.HTTPS, SessionProtocol.HTTP);
  }

  /** A server for other nodes and for clients. */
  public static ServerBuilder secured(HostPort address, TlsSetup security) {
    if (security.tls().isEmpty()) {
      return plain(address).decorator(new RebindingGuard(security.config()));
    }
    NodeTls tls = security.tls().get();
    RejectedCertificateLog clients = new RejectedCertificateLog(tls.known());
    ServerBuilder server = encrypted(address);
    HealthPages.PATHS.forEach(path ->
        server.decorator(
            path,
            (page, context, request) -> servePage(security.access(), page, context, request)));
    return server
        .tlsProvider(
            tls.provider(),
            ServerTlsConfig.builder()
                .clientAuth(
                    security.isCertificateOptional() ? ClientAuth.OPTIONAL : ClientAuth.REQUIRE)
                .tlsCustomizer(context -> {
                  tls.server(context);
                  context.trustManager(clients);
                })
                .build())
        .decorator((delegate, context, request) ->
            context.sessionProtocol().isTls()
                ? delegate.serve(context, request)
                : HttpResponse.of(
                    HttpStatus.BAD_REQUEST,
                    MediaType.PLAIN_TEXT_UTF_8,
                    "this port speaks TLS, with certificates on both sides; use https\n"));
  }

  /** Serves pages to every known caller. For calls, the access control checks each method. */
  private static HttpResponse servePage(
      AccessControl access, HttpService page, ServiceRequestContext context, HttpRequest request)
      throws Exception {
    SSLSession session = context.sslSession();
    return session == null
            || access.knows(session, request.headers().get(HttpHeaderNames.AUTHORIZATION))
        ? page.serve(context, request)
        : HttpResponse.of(
            HttpStatus.UNAUTHORIZED,
            MediaType.PLAIN_TEXT_UTF_8,
            "this needs a certificate, or a token that is valid, without a scope\n");
  }

  private static ServerBuilder on(HostPort address, SessionProtocol... protocols) {
    return Server.builder()
        .port(new ServerPort(new InetSocketAddress(address.host(), address.port()), protocols))
        .bossGroupFactory(HttpServers::acceptor)
        .maxNumConnections(MAX_CONNECTIONS)
        .http2MaxStreamsPerConnection(MAX_STREAMS_PER_CONNECTION)
        .http2InitialConnectionWindowSize(WINDOW_BYTES)
        .http2InitialStreamWindowSize(WINDOW_BYTES)
        .http2MaxFrameSize(Math.min(WINDOW_BYTES, LargeHttp2Frames.FRAME_BYTES))
        .childChannelOption(
            ChannelOption.RECVBUF_ALLOCATOR,
            new AdaptiveRecvByteBufAllocator(64, 2048, WINDOW_BYTES / 4))
        .http2MaxResetFramesPerWindow(MAX_RESETS, RESET_WINDOW_SECONDS)
        .http1MaxInitialLineLength(MAX_REQUEST_LINE_BYTES)
        .http1MaxHeaderSize(MAX_HEADER_BYTES)
        .http2MaxHeaderListSize(MAX_HEADER_BYTES + MAX_REQUEST_LINE_BYTES)
        .idleTimeout(IDLE_TIMEOUT)
        // Armeria's report has a stack trace for every client that cancels.
        .unloggedExceptionsReportInterval(Duration.ZERO)
        .errorHandler(HttpServers::reportDefect)
        .disableServerHeader();
  }

  /**
   * By default, stopping waits for this thread to be idle for two seconds. Armeria's builder has a
   * setting for that, but its server stops the group behind the setting.
   */
  private static EventLoopGroup acceptor(String name) {
    return new MultiThreadIoEventLoopGroup(
        1,
        ThreadFactories.newEventLoopThreadFactory(name, false),
        Flags.transportType() == TransportType.EPOLL
            ? EpollIoHandler.newFactory()
            : NioIoHandler.newFactory()) {
      @Override
      public Future<?> shutdownGracefully() {
        return shutdownGracefully(0, 1, TimeUnit.SECONDS);
      }
    };
  }

  /** Logs exceptions that no service has handled. The server's answer does not describe them. */
  private static @Nullable HttpResponse reportDefect(
      ServiceRequestContext context, Throwable cause) {
    boolean expected =
        cause instanceof HttpStatusException
            || cause instanceof HttpResponseException
            || cause instanceof RequestTimeoutException
            || cause instanceof ClosedStreamException // the client gave up
            || cause instanceof ShuttingDownException // the answer did not come in time
            || Exceptions.isExpected(cause);
    if (!expected) {
      log.error("a request for {} failed", context.path(), cause);
    }
    return null;
  }

  /** Limits the connections of clients. */
  public static void limit(
      ServerBuilder server, NodeConfig config, LimitRejectionCounters refusals) {
    server
        .maxNumConnections(config.get(LimitOptions.MAX_CONNECTIONS))
        .idleTimeout(config.get(LimitOptions.IDLE_TIMEOUT))
        .childChannelPipelineCustomizer(
            new ClientConnectionLimiter(config.get(LimitOptions.MAX_CLIENT_CONNECTIONS), refusals));
  }

  /**
   * While the server stops, still answers requests on old connections, but asks the clients to
   * close them. Otherwise a client that calls all the time would delay the stop.
   */
  public static DecoratingHttpServiceFunction closingConnections(BooleanSupplier stopping) {
    return (delegate, context, request) -> {
      if (stopping.getAsBoolean()) {
        var _ = context.initiateConnectionShutdown();
      }
      return delegate.serve(context, request);
    };
  }

  /**
   * Starts listening. Closing waits for calls in flight as long as the server was built to.
   *
   * @param option the option that sets the port
   */
  public static void start(Server server, HostPort address, String option, ResourceCloser parts)
      throws StartException {
    parts.add(server);
    try {
      server.start().join();
    } catch (CompletionException e) {
      Throwable cause = e.getCause() == null ? e : e.getCause();
      throw new StartException(
          "cannot listen on %s, set by %s: %s"
              .formatted(address, ConfigPrinter.variable(option), cause.getMessage()),
          cause);
    }
  }

  /** The RPC front of a node or an agent, with its limits. */
  public static RpcServerBuilder api(NodeConfig config, LimitRejectionCounters refusals) {
    return RpcServer.builder()
        .minBytesPerSecond(config.get(LimitOptions.MIN_REQUEST_RATE))
        .onRefusal(limit ->
            refusals.count(
                switch (limit) {
                  case MEMORY -> LimitKind.REQUEST_MEMORY;
                  case PACE -> LimitKind.SLOW_REQUEST;
                }))
        .maxMessageBytes(MAX_MESSAGE_BYTES)
        .maxStreamedMessageBytes(MAX_UPLOAD_MESSAGE_BYTES)
        .corsOrigins(config.get(AccessOptions.CORS_ORIGINS))
        .corsExposedHeaders(
            "assetmanager-index",
            "assetmanager-leases",
            "assetmanager-offline",
            "assetmanager-outcome",
            "assetmanager-reason",
            "assetmanager-replayed",
            "retry-after",
            "x-request-id");
  }

  /**
   * Starts to listen for Prometheus, if that is configured.
   *
   * @throws StartException if the address cannot be used
   */
  public static void startMetrics(
      NodeConfig config, Metrics metrics, RpcServer rpc, HealthPages pages, ResourceCloser parts)
      throws StartException {
    Optional<HostPort> address = TelemetryOptions.metrics(config);
    if (address.isPresent()) {
      ServerBuilder builder = plain(address.get());
      builder.service("/metrics", metrics.page());
      rpc.limitUnsentPages(builder);
      pages.bindTo(builder);
      start(builder.build(), address.get(), "OTEL_PROMETHEUS_PORT", parts);
    }
  }
}
