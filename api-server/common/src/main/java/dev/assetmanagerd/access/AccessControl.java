package dev.assetmanagerd.access;

import com.google.protobuf.Message;
import dev.assetmanagerd.connect.RpcHttpService;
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
  private final RevokedCertificates revoked = new RevokedCertificates();
  private final LogRateLimiter refusals =
      new LogRateLimiter(REFUSALS_PER_MINUTE, Duration.ofMinutes(1), System::nanoTime);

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

  public RevokedCertificates revoked() {
    return revoked;
  }

  /** Logs that the current caller reads these assets, which hold the secrets of a VM. */
  public static void logSecretRead(String method, Message request) {
    AuditedIds ids = new AuditedIds();
    ids.addFrom(request);
    AuditLog.ended(new AuditLog.Call(Caller.current().name(), method, "", ""), ids, Status.Code.OK);
  }

  /**
   * Whether the visitor of a page can be identified.
   *
   * @param authorization value of the request's Authorization header; null if it has none
   */
  public boolean knows(SSLSession session, @Nullable String authorization) {
    try {
      return !revoked.hasAny(callers.subjects(session))
          && (tokens.identify(authorization, true).isPresent()
              || !callers.identify(session).name().isEmpty());
    } catch (UnknownCallerException e) {
      return false;
    }
  }

  @Override
  public <Q, S> ServerCall.Listener<Q> interceptCall(
      ServerCall<Q, S> call, Metadata headers, ServerCallHandler<Q, S> next) {
    SSLSession session = call.getAttributes().get(Grpc.TRANSPORT_ATTR_SSL_SESSION);
    Optional<Caller> named = CallerHeader.take(headers);
    String method = call.getMethodDescriptor().getFullMethodName();
    Optional<Caller> known;
    try {
      known = identify(call, headers, session);
    } catch (UnknownCallerException e) {
      return refuse(call, headers, "", Status.UNAUTHENTICATED.withDescription(e.getMessage()));
    }
    Caller direct = known.orElseGet(Caller::anonymous);
    boolean passedOn = session != null && named.isPresent() && direct.roles().contains(Role.NODE);
    boolean byAgent =
        session != null && named.isPresent() && !passedOn && direct.roles().contains(Role.HOST);
    Caller caller = passedOn ? named.get() : byAgent ? named.get().via(direct) : direct;
    List<String> subjects = session == null ? List.of() : callers.subjects(session);
    if (revoked.hasAny(subjects) || (byAgent && revoked.hasAny(List.of(named.get().name())))) {
      // A connection keeps its certificate, although the client may have a new one.
      Optional.ofNullable(call.getAttributes().get(RpcHttpService.RECONNECT))
          .ifPresent(Runnable::run);
      return refuse(call, headers, caller.name(), RevokedCertificates.REFUSAL);
    }
    MethodAccessRule rule = MethodAccessRule.of(call.getMethodDescriptor());
    for (Caller checked : byAgent ? List.of(direct, caller) : List.of(caller)) {
      if (Collections.disjoint(rule.roles(), checked.roles())) {
        return refuse(call, headers, caller.name(), lacking(method, rule, checked));
      }
    }
    if (known.isEmpty()
        && named.filter(one -> one.roles().equals(Set.of(Role.READER))).isPresent()) {
      // Without TLS, nothing proves whom an agent names. Its word is enough to withhold secrets.
      caller = new Caller(caller.name(), Set.of(Role.READER));
    }
    Context context = caller.attachTo(Context.current());
    boolean logged = known.isPresent() && !passedOn && rule.changes();
    // A unary call soon ends by itself.
    return subjects.isEmpty()
            || call.getMethodDescriptor().getType() == MethodDescriptor.MethodType.UNARY
        ? start(context, logged, call, headers, next)
        : revoked.start(subjects, call, watched -> start(context, logged, watched, headers, next));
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
  private Optional<Caller> identify(
      ServerCall<?, ?> call, Metadata headers, @Nullable SSLSession session)
      throws UnknownCallerException {
    Optional<Caller> byToken =
        tokens.identify(
            headers, session != null, call.getAttributes().get(Grpc.TRANSPORT_ATTR_REMOTE_ADDR));
    return byToken.isPresent() || session == null
        ? byToken
        : Optional.of(callers.identify(session));
  }

  private static Status lacking(String method, MethodAccessRule rule, Caller caller) {
    String needed =
        rule.roles().isEmpty()
            ? "is refused to everybody, because it declares no roles"
            : "needs the role " + AccessPolicy.text(rule.roles()).replace("+", " or ");
    String had =
        caller.roles().isEmpty()
            ? "has no role"
            : "is " + AccessPolicy.text(caller.roles()).replace("+", " and ");
    return Status.PERMISSION_DENIED.withDescription(
        "%s %s; the caller, %s, %s".formatted(method, needed, caller.name(), had));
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
