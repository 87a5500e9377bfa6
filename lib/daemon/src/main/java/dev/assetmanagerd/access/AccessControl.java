package dev.assetmanagerd.access;

import dev.assetmanagerd.api.v1.UploadAssetMetadata;
import dev.assetmanagerd.client.CallFailure;
import dev.assetmanagerd.connect.PendingRefusal;
import dev.assetmanagerd.connect.RpcHttpService;
import dev.assetmanagerd.model.AccessScope;
import dev.assetmanagerd.process.LogRateLimiter;
import io.grpc.Context;
import io.grpc.Contexts;
import io.grpc.Grpc;
import io.grpc.Metadata;
import io.grpc.MethodDescriptor;
import io.grpc.ServerCall;
import io.grpc.ServerCallHandler;
import io.grpc.ServerInterceptor;
import io.grpc.Status;
import java.net.InetSocketAddress;
import java.net.SocketAddress;
import java.time.Duration;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.function.BiConsumer;
import java.util.stream.Stream;
import javax.net.ssl.SSLSession;
import org.jspecify.annotations.Nullable;

/**
 * Checks that the caller of each call has a role that may make it. Handlers find the caller in
 * {@link Caller#current()}. Changes and refusals are written to the audit log.
 *
 * <p>If a node passes on a client's call, the client is the caller. The node names it in a header,
 * which counts only in calls from nodes, and the node that received the call first has logged it.
 * If an agent passes on a call, both the client and the agent need a role for it. Without TLS,
 * callers without a token are anonymous and may do everything. Thread-safe.
 */
public final class AccessControl implements ServerInterceptor {
  /** A refused caller can try again at once, and would fill the log. */
  private static final int REFUSALS_PER_MINUTE = 600;

  private final CertificateAuthenticator callers;
  private final TokenAuthenticator tokens;
  private final OpenStreams streams = new OpenStreams();
  private final RevokedCertificates revoked = new RevokedCertificates(streams::recheck);
  private final LogRateLimiter refusals =
      new LogRateLimiter(REFUSALS_PER_MINUTE, Duration.ofMinutes(1), System::nanoTime);

  private volatile BiConsumer<UploadAssetMetadata, Status> refusedUploads = (upload, why) -> {};

  /**
   * What a call has shown. It is kept for as long as a stream is open.
   *
   * @param scopesEnforced whether the call came on a path that keeps callers within their scopes
   */
  private record Credentials(
      @Nullable SSLSession session,
      @Nullable String authorization,
      @Nullable SocketAddress from,
      Optional<Caller> named,
      boolean scopesEnforced) {}

  private sealed interface Decision {}

  private record Admitted(Caller caller, boolean logged) implements Decision {}

  private record Refused(String caller, Status why) implements Decision {}

  /**
   * @param callers identifies callers by certificate
   * @param tokens identifies callers by token; a token takes precedence
   */
  public AccessControl(CertificateAuthenticator callers, TokenAuthenticator tokens) {
    this.callers = callers;
    this.tokens = tokens;
  }

  /** The client certificate and the token that expire next. */
  public Stream<CredentialExpiry> nextExpiries() {
    return Stream.concat(callers.nextExpiry().stream(), tokens.nextExpiry().stream());
  }

  /** Sets who is told of the uploads that are refused for lack of a right. It must not block. */
  public void onRefusedUpload(BiConsumer<UploadAssetMetadata, Status> listener) {
    refusedUploads = listener;
  }

  public RevokedCertificates revoked() {
    return revoked;
  }

  /**
   * Whether the visitor of a page can be identified, and has no scope: no page implements scopes.
   *
   * @param authorization value of the request's Authorization header; null if it has none
   */
  public boolean knows(SSLSession session, @Nullable String authorization) {
    try {
      Optional<Caller> byToken = tokens.identify(authorization, true);
      return !revoked.hasAny(callers.subjects(session))
          && (byToken.isPresent() ? byToken.get() : callers.identify(session)).scope().isEmpty();
    } catch (UnknownCallerException e) {
      return false;
    }
  }

  /**
   * Returns an interceptor that also admits callers with a scope. Whoever uses it must keep them
   * within their scopes. This one refuses them.
   */
  public ServerInterceptor admittingScopes() {
    return new ServerInterceptor() {
      @Override
      public <Q, S> ServerCall.Listener<Q> interceptCall(
          ServerCall<Q, S> call, Metadata headers, ServerCallHandler<Q, S> next) {
        return intercept(call, headers, next, /* scopesEnforced= */ true);
      }
    };
  }

  @Override
  public <Q, S> ServerCall.Listener<Q> interceptCall(
      ServerCall<Q, S> call, Metadata headers, ServerCallHandler<Q, S> next) {
    return intercept(call, headers, next, /* scopesEnforced= */ false);
  }

  private <Q, S> ServerCall.Listener<Q> intercept(
      ServerCall<Q, S> call,
      Metadata headers,
      ServerCallHandler<Q, S> next,
      boolean scopesEnforced) {
    Credentials shown =
        new Credentials(
            call.getAttributes().get(Grpc.TRANSPORT_ATTR_SSL_SESSION),
            TokenAuthenticator.take(headers),
            call.getAttributes().get(Grpc.TRANSPORT_ATTR_REMOTE_ADDR),
            CallerHeader.take(headers),
            scopesEnforced);
    MethodDescriptor<Q, S> method = call.getMethodDescriptor();
    // A connection keeps its certificate, although the client may have a new one.
    if (shown.session() != null
        && (callers.isDueForRenewal(shown.session())
            || revoked.hasAny(callers.subjects(shown.session())))) {
      Optional.ofNullable(call.getAttributes().get(RpcHttpService.RECONNECT))
          .ifPresent(Runnable::run);
    }
    return switch (decide(method, shown)) {
      case Refused(String caller, Status why) -> refuse(call, headers, caller, why);
      case Admitted(Caller caller, boolean logged) -> {
        Context context = caller.attachTo(Context.current());
        // A unary call soon ends by itself.
        yield method.getType() == MethodDescriptor.MethodType.UNARY
            ? start(context, logged, call, headers, next)
            : streams.start(
                call,
                () -> reasonToEnd(caller, decide(method, shown)),
                watched -> start(context, logged, watched, headers, next));
      }
    };
  }

  /** Ends the open streams whose callers would be refused if they called now. */
  public void recheckStreams() {
    streams.recheck();
  }

  /** A handler keeps the roles with which it was started, so losing any of them ends its call. */
  private static Optional<Status> reasonToEnd(Caller admitted, Decision now) {
    return switch (now) {
      case Refused(_, Status why) -> Optional.of(why);
      case Admitted(Caller caller, _)
          when caller.roles().containsAll(admitted.roles())
              && caller.scope().equals(admitted.scope()) ->
          Optional.empty();
      case Admitted _ ->
          Optional.of(
              Status.UNAVAILABLE.withDescription(
                  "the caller has lost a role, or has another scope; call again"));
    };
  }

  private Decision decide(MethodDescriptor<?, ?> method, Credentials shown) {
    SSLSession session = shown.session();
    Optional<Caller> known;
    try {
      known = identify(shown);
    } catch (UnknownCallerException e) {
      return new Refused("", e.status());
    }
    Caller direct = known.orElseGet(Caller::anonymous);
    Optional<Caller> named = shown.named();
    boolean passedOn = session != null && named.isPresent() && direct.roles().contains(Role.NODE);
    boolean byAgent =
        session != null && named.isPresent() && !passedOn && direct.roles().contains(Role.HOST);
    Caller caller = passedOn ? named.get() : byAgent ? named.get().via(direct) : direct;
    if (session == null && named.isPresent() && direct.equals(Caller.anonymous())) {
      // Without TLS nothing proves the name, but a token that an agent has checked still limits it.
      caller = new Caller(direct.name(), named.get().roles(), named.get().scope());
    }
    if ((session != null && revoked.hasAny(callers.subjects(session)))
        || (byAgent && revoked.hasAny(List.of(named.get().name())))) {
      return new Refused(caller.name(), RevokedCertificates.REFUSAL);
    }
    MethodAccessRule rule = MethodAccessRule.of(method);
    AccessScope scope = caller.scope().orElse(null);
    if (scope != null && (rule.scopedRoles().isEmpty() || !shown.scopesEnforced() || byAgent)) {
      String why =
          scope.excludes(method.getFullMethodName())
              + (rule.scopedRoles().isEmpty() ? "" : " at an agent; call a node");
      return new Refused(caller.name(), Status.PERMISSION_DENIED.withDescription(why));
    }
    Set<Role> needed = scope == null ? rule.roles() : rule.scopedRoles();
    for (Caller checked :
        byAgent
            ? List.of(direct, new Caller(caller.name(), named.get().roles()))
            : List.of(caller)) {
      if (Collections.disjoint(needed, checked.roles())) {
        return new Refused(caller.name(), lacking(method.getFullMethodName(), needed, checked));
      }
    }
    if (known.isEmpty()
        && named.filter(one -> one.roles().equals(Set.of(Role.READER))).isPresent()) {
      // Without TLS, nothing proves whom an agent names. Its word is enough to withhold secrets.
      caller = new Caller(caller.name(), Set.of(Role.READER), caller.scope());
    }
    return new Admitted(caller, known.isPresent() && !passedOn && rule.changes());
  }

  private static <Q, S> ServerCall.Listener<Q> start(
      Context context,
      boolean logged,
      ServerCall<Q, S> call,
      Metadata headers,
      ServerCallHandler<Q, S> next) {
    if (!logged) {
      return Contexts.interceptCall(context, call, headers, next);
    }
    AuditedCall<Q, S> audited =
        new AuditedCall<>(call, described(call, headers, Caller.of(context).name()));
    return audited.collectingIds(Contexts.interceptCall(context, audited, headers, next));
  }

  /** Identifies the caller. Empty without TLS and without a token. */
  private Optional<Caller> identify(Credentials shown) throws UnknownCallerException {
    SSLSession session = shown.session();
    Optional<Caller> byToken =
        tokens.identify(shown.authorization(), session != null, shown.from());
    return byToken.isPresent() || session == null
        ? byToken
        : Optional.of(callers.identify(session));
  }

  private static Status lacking(String method, Set<Role> roles, Caller caller) {
    String needed =
        roles.isEmpty()
            ? "is refused to everybody, because it declares no roles"
            : "needs the role " + AccessPolicy.text(roles).replace("+", " or ");
    String had =
        caller.roles().isEmpty()
            ? "has no role"
            : "is " + AccessPolicy.text(caller.roles()).replace("+", " and ");
    return Status.PERMISSION_DENIED.withDescription(
        "%s %s; the caller, %s, %s%s"
            .formatted(
                method,
                needed,
                caller.name(),
                had,
                caller.scope().map(scope -> " with the scope " + scope).orElse("")));
  }

  private <Q> ServerCall.Listener<Q> refuse(
      ServerCall<Q, ?> call, Metadata headers, String caller, Status why) {
    AuditLog.Call described = described(call, headers, caller);
    long leftOut = refusals.take();
    if (leftOut != LogRateLimiter.LEFT_OUT) {
      AuditLog.refused(described, why, leftOut);
    }
    Metadata trailers = new Metadata();
    trailers.put(RequestId.HEADER, described.requestId());
    if (why.getCode() == Status.Code.UNAVAILABLE) {
      trailers.put(CallFailure.OUTCOME, "unchanged");
    }
    if (why.getCode() == Status.Code.PERMISSION_DENIED
        && RefusedUpload.isUpload(call.getMethodDescriptor())) {
      PendingRefusal.set(call, why);
      return new RefusedUpload<>(
          call, () -> call.close(why, trailers), upload -> refusedUploads.accept(upload, why));
    }
    call.close(why, trailers);
    return new ServerCall.Listener<>() {};
  }

  private static AuditLog.Call described(ServerCall<?, ?> call, Metadata headers, String caller) {
    return new AuditLog.Call(
        caller,
        call.getMethodDescriptor().getFullMethodName(),
        RequestId.of(headers),
        text(call.getAttributes().get(Grpc.TRANSPORT_ATTR_REMOTE_ADDR)));
  }

  private static String text(@Nullable SocketAddress address) {
    return address instanceof InetSocketAddress internet
        ? internet.getAddress().getHostAddress()
        : "";
  }
}
