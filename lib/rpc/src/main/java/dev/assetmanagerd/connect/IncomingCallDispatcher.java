package dev.assetmanagerd.connect;

import com.linecorp.armeria.common.HttpRequest;
import com.linecorp.armeria.common.HttpResponse;
import com.linecorp.armeria.common.QueryParams;
import com.linecorp.armeria.common.RequestHeaders;
import com.linecorp.armeria.common.stream.SubscriptionOption;
import com.linecorp.armeria.server.ServiceRequestContext;
import dev.assetmanagerd.connect.codec.Compression;
import dev.assetmanagerd.connect.codec.MessageDecoder;
import dev.assetmanagerd.connect.limits.CallMemory;
import dev.assetmanagerd.connect.limits.Http2FlowControl;
import dev.assetmanagerd.connect.limits.ReadTimeoutBudget;
import dev.assetmanagerd.connect.limits.RequestMemoryBudget;
import dev.assetmanagerd.connect.limits.ResponseMemoryBudget;
import dev.assetmanagerd.connect.limits.UnsentResponses;
import dev.assetmanagerd.connect.protocol.ConnectUnaryFormat;
import dev.assetmanagerd.connect.protocol.ErrorJson;
import dev.assetmanagerd.connect.protocol.MetadataHeaders;
import dev.assetmanagerd.connect.protocol.RequestProtocol;
import dev.assetmanagerd.connect.protocol.ResponseWriter;
import dev.assetmanagerd.connect.protocol.RpcMethod;
import dev.assetmanagerd.connect.protocol.WireFormat;
import io.grpc.Attributes;
import io.grpc.Context;
import io.grpc.Grpc;
import io.grpc.Metadata;
import io.grpc.Status;
import io.grpc.StatusException;
import io.netty.channel.EventLoop;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.Base64;
import java.util.concurrent.TimeUnit;
import java.util.function.BiConsumer;
import javax.net.ssl.SSLSession;
import org.jspecify.annotations.Nullable;

/** Starts the call of a request whose method and protocol are known. */
final class IncomingCallDispatcher {
  private static final ReadTimeoutBudget ENDLESS =
      new ReadTimeoutBudget(Duration.ZERO, 0, () -> {});

  /** Requests for health or reflection only name a service, a symbol or a file. */
  private static final int MAX_BUILTIN_REQUEST_BYTES = 4096;

  /**
   * The limits of a call.
   *
   * @param maxMessageBytes largest message of a unary request, compressed or not
   * @param maxStreamedMessageBytes largest message of a streamed request
   * @param readTimeout how long the server waits for a slow client
   */
  record Limits(int maxMessageBytes, int maxStreamedMessageBytes, ReadTimeoutBudget readTimeout) {
    int messageBytes(RpcMethod method) {
      if (method.isOfGrpc()) {
        return MAX_BUILTIN_REQUEST_BYTES;
      }
      return method.requestStreaming() ? maxStreamedMessageBytes : maxMessageBytes;
    }
  }

  /**
   * The memory that calls share.
   *
   * @param received for the bytes of requests, until their handlers have taken the messages
   * @param decoding for decoding these bytes into messages
   * @param calls for what calls hold from then on
   */
  record Memory(RequestMemoryBudget received, RequestMemoryBudget decoding, CallMemory calls) {}

  private record Negotiated(
      @Nullable Duration timeout, Compression request, Compression response) {}

  private final Http2FlowControl flowControl = new Http2FlowControl();
  private final Limits limits;
  private final Memory ofClients;
  private final Memory ofNodes;
  private final ErrorJson errors;
  private final HandlerThreads threads;
  private final UnsentResponses unsent;

  /**
   * @param ofNodes memory for calls between nodes; separate, because other clients' calls depend on
   *     them
   */
  IncomingCallDispatcher(
      Limits limits,
      Memory ofClients,
      Memory ofNodes,
      UnsentResponses unsent,
      ErrorJson errors,
      HandlerThreads threads) {
    this.unsent = unsent;
    this.threads = threads;
    this.ofClients = ofClients;
    this.ofNodes = ofNodes;
    this.limits = limits;
    this.errors = errors;
  }

  HttpResponse start(
      RpcMethod method,
      RequestProtocol form,
      ServiceRequestContext ctx,
      HttpRequest request,
      BiConsumer<RpcServerCall, HttpResponse> started) {
    if (method.responseStreaming()) {
      Http2FlowControl.lengthenTurns(ctx);
    } else if (method.requestStreaming()) {
      flowControl.widenWindow(ctx);
    }
    // If both sides stream, a handler that cannot send stops reading.
    boolean bidirectional = method.requestStreaming() && method.responseStreaming();
    ResponseMemoryBudget.Account account =
        unsent.open(
            ctx, bidirectional ? ctx.config().server().config().http2InitialStreamWindowSize() : 0);
    return start(method, form, ctx, request, account, started);
  }

  /** Starts one of several calls that share the account of an HTTP response. */
  HttpResponse start(
      RpcMethod method,
      RequestProtocol form,
      ServiceRequestContext ctx,
      HttpRequest request,
      ResponseMemoryBudget.Account account,
      BiConsumer<RpcServerCall, HttpResponse> started) {
    // The call has its own deadline and limits.
    ctx.clearRequestTimeout();
    ctx.setMaxRequestLength(0);
    Negotiated negotiated;
    byte @Nullable [] queryMessage;
    try {
      negotiated = negotiate(form.format(), request.headers());
      queryMessage = queryMessage(form.format());
    } catch (StatusException refused) {
      ResponseWriter writer = writer(method, form, Compression.IDENTITY);
      account.add(1);
      writer.close(refused.getStatus(), new Metadata());
      request.abort();
      return writer.response();
    }
    ResponseWriter writer = writer(method, form, negotiated.response());
    // By the type of the request, because one service is served under two names.
    CallMemory.Account held =
        memory(method).calls().open(method.schema().getInputType().getFullName());
    RpcServerCall call =
        new RpcServerCall(
            new CallComponents(
                method,
                form.codec(),
                writer,
                account,
                held,
                threads.of(method.path(), ctx),
                context(
                    held.attachTo(
                        Context.ROOT.withValue(RpcHttpService.REMOTE_ADDRESS, ctx.remoteAddress())),
                    negotiated.timeout(),
                    ctx.eventLoop().withoutContext()),
                attributes(ctx, form.format()),
                request.authority(),
                new MessageDecoder(
                    method.requestPrototype(),
                    form.codec(),
                    negotiated.request(),
                    limits.messageBytes(method),
                    memory(method).received(),
                    memory(method).decoding(),
                    // A stream passes its messages on, and the queue of writes counts those of
                    // nodes.
                    method.requestStreaming() || method.isOfNodes() ? _ -> {} : held::take),
                negotiated.response()));
    EventLoop loop = ctx.eventLoop().withoutContext();
    RequestReader reader = reader(method, form.format(), negotiated.request(), loop, call);
    call.start(MetadataHeaders.read(request.headers()), reader);
    started.accept(call, writer.response());
    if (queryMessage == null) {
      request.subscribe(reader, loop, SubscriptionOption.WITH_POOLED_OBJECTS);
    } else {
      reader.readAll(queryMessage);
    }
    loop.execute(call::open); // after the rest of what the event loop has just read
    return writer.response();
  }

  private static Negotiated negotiate(WireFormat format, RequestHeaders headers)
      throws StatusException {
    format.checkRequest(headers);
    Compression request = Compression.ofRequest(format.messageEncoding(headers));
    Compression response = Compression.ofResponse(format.acceptedEncodings(headers), request);
    return new Negotiated(format.timeout(headers), request, response);
  }

  private ResponseWriter writer(RpcMethod method, RequestProtocol form, Compression encoding) {
    return form.format()
        .writer(
            new WireFormat.ResponseOptions(
                form.contentType(), encoding, method.responseStreaming(), errors));
  }

  private RequestReader reader(
      RpcMethod method,
      WireFormat format,
      Compression encoding,
      EventLoop loop,
      RequestReader.Sink sink) {
    // When both sides stream, either may be silent for any time.
    boolean bidirectional = method.requestStreaming() && method.responseStreaming();
    return new RequestReader(
        loop,
        format,
        format.reader(limits.messageBytes(method), encoding),
        method.requestStreaming(),
        bidirectional ? ENDLESS : limits.readTimeout(),
        memory(method).received(),
        sink);
  }

  private Memory memory(RpcMethod method) {
    return method.isOfNodes() ? ofNodes : ofClients;
  }

  private static Context.CancellableContext context(
      Context parent, @Nullable Duration timeout, EventLoop loop) {
    return timeout == null
        ? parent.withCancellation()
        : parent.withDeadlineAfter(timeout.toNanos(), TimeUnit.NANOSECONDS, loop);
  }

  private static Attributes attributes(ServiceRequestContext ctx, WireFormat format) {
    Attributes.Builder attributes =
        Attributes.newBuilder()
            .set(Grpc.TRANSPORT_ATTR_REMOTE_ADDR, ctx.remoteAddress())
            .set(ClientDisconnects.CONNECTION, ctx.log().partial().channel())
            .set(Grpc.TRANSPORT_ATTR_LOCAL_ADDR, ctx.localAddress())
            .set(PendingRefusal.KEY, new PendingRefusal())
            .set(RpcHttpService.PROTOCOL, format.protocol());
    SSLSession tls = ctx.sslSession();
    if (tls != null) {
      attributes.set(Grpc.TRANSPORT_ATTR_SSL_SESSION, tls);
      attributes.set(
          RpcHttpService.RECONNECT,
          () -> {
            var _ = ctx.initiateConnectionShutdown();
          });
    }
    return attributes.build();
  }

  /** The message of a Connect GET; null if the message is in the body. */
  private static byte @Nullable [] queryMessage(WireFormat format) throws StatusException {
    if (!(format instanceof ConnectUnaryFormat connect) || connect.query() == null) {
      return null;
    }
    QueryParams query = connect.query();
    String message = query.get("message", "");
    if (!"1".equals(query.get("base64"))) {
      return message.getBytes(StandardCharsets.UTF_8);
    }
    try {
      // The protocol asks for URL-safe base64, but some clients send the standard alphabet.
      return Base64.getUrlDecoder().decode(message.replace('+', '-').replace('/', '_'));
    } catch (IllegalArgumentException malformed) {
      throw Status.INVALID_ARGUMENT
          .withDescription("query parameter message is not base64: " + malformed.getMessage())
          .asException();
    }
  }
}
