package dev.assetmanagerd.testsupport;

import com.google.protobuf.ByteString;
import io.grpc.Metadata;
import io.grpc.Server;
import io.grpc.ServerCall;
import io.grpc.ServerCallHandler;
import io.grpc.ServerInterceptor;
import io.grpc.Status;
import io.grpc.netty.NettyServerBuilder;
import io.grpc.stub.ServerCallStreamObserver;
import io.grpc.stub.StreamObserver;
import io.netty.channel.EventLoopGroup;
import io.netty.channel.MultiThreadIoEventLoopGroup;
import io.netty.channel.nio.NioIoHandler;
import io.netty.channel.socket.nio.NioServerDomainSocketChannel;
import io.netty.pkitesting.X509Bundle;
import io.spiffe.workloadapi.grpc.SpiffeWorkloadAPIGrpc;
import io.spiffe.workloadapi.grpc.Workload.X509SVID;
import io.spiffe.workloadapi.grpc.Workload.X509SVIDRequest;
import io.spiffe.workloadapi.grpc.Workload.X509SVIDResponse;
import java.io.IOException;
import java.net.URI;
import java.net.UnixDomainSocketAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.cert.CertificateEncodingException;
import java.security.cert.X509Certificate;
import java.time.Duration;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/**
 * A SPIFFE agent that tests control, with the Workload API on a Unix socket. It can be stopped and
 * started again. Thread-safe.
 */
public final class WorkloadApiServer implements AutoCloseable {
  private static final Metadata.Key<String> HEADER =
      Metadata.Key.of("workload.spiffe.io", Metadata.ASCII_STRING_MARSHALLER);

  private final Path socket;
  private final TestCertificateAuthority authority;
  private final EventLoopGroup thread =
      new MultiThreadIoEventLoopGroup(1, NioIoHandler.newFactory());
  private final List<StreamObserver<X509SVIDResponse>> watchers = new ArrayList<>();
  private @Nullable Server server;
  private @Nullable X509SVIDResponse identity;

  /**
   * @param directory directory of the socket; needs a short path
   * @param authority issues the certificates
   */
  public WorkloadApiServer(Path directory, TestCertificateAuthority authority) {
    this.socket = directory.resolve("agent.sock");
    this.authority = authority;
  }

  /** The socket, which exists while the agent runs. */
  public Path socket() {
    return socket;
  }

  /** Opens the socket. */
  public synchronized WorkloadApiServer start() throws IOException {
    Files.deleteIfExists(socket);
    server =
        NettyServerBuilder.forAddress(UnixDomainSocketAddress.of(socket))
            .channelType(NioServerDomainSocketChannel.class)
            .bossEventLoopGroup(thread)
            .workerEventLoopGroup(thread)
            .intercept(new HeaderNeeded())
            .addService(new Api())
            .build()
            .start();
    return this;
  }

  /** Ends all connections and removes the socket. */
  public synchronized void stop() throws IOException {
    if (server != null) {
      server.shutdownNow();
      server = null;
    }
    watchers.clear();
    Files.deleteIfExists(socket);
  }

  /** Ends all answers normally, and keeps listening. */
  public synchronized void endAnswers() {
    watchers.forEach(StreamObserver::onCompleted);
    watchers.clear();
  }

  /** Takes the identity back, as an agent does whose registration was deleted. */
  public synchronized void withdraw() {
    identity = null;
    endAnswers();
  }

  /** Issues an identity and sends it to all clients. */
  public X509Certificate issue(String id, Duration life) throws CertificateEncodingException {
    X509Bundle svid = svid(authority, id, life);
    send(
        X509SVID
            .newBuilder()
            .setSpiffeId(id)
            .setX509Svid(ByteString.copyFrom(svid.getCertificate().getEncoded()))
            .setX509SvidKey(ByteString.copyFrom(svid.getKeyPair().getPrivate().getEncoded()))
            .setBundle(ByteString.copyFrom(authority.certificate().getEncoded()))
            .build());
    return svid.getCertificate();
  }

  /** Issues an SVID that is valid since 10 s ago. */
  public static X509Bundle svid(TestCertificateAuthority authority, String id, Duration life) {
    Instant now = Instant.now();
    return authority.issue(certificate ->
        certificate
            .subject("O=SPIRE,C=US")
            .addSanUriName(URI.create(id))
            .setKeyUsage(true, io.netty.pkitesting.CertificateBuilder.KeyUsage.digitalSignature)
            .notBefore(now.minusSeconds(10))
            .notAfter(now.plus(life)));
  }

  /** Sends an SVID, valid or not, to all clients. */
  public synchronized void send(X509SVID svid) throws CertificateEncodingException {
    X509SVIDResponse next = X509SVIDResponse.newBuilder().addSvids(svid).build();
    identity = next;
    watchers.forEach(watcher -> watcher.onNext(next));
  }

  private synchronized void watch(StreamObserver<X509SVIDResponse> watcher) {
    if (identity == null) {
      watcher.onError(
          Status.PERMISSION_DENIED.withDescription("no identity issued").asRuntimeException());
      return;
    }
    watchers.add(watcher);
    ((ServerCallStreamObserver<X509SVIDResponse>) watcher).setOnCancelHandler(() -> gone(watcher));
    watcher.onNext(identity);
  }

  private synchronized void gone(StreamObserver<X509SVIDResponse> watcher) {
    watchers.remove(watcher);
  }

  @Override
  public void close() throws IOException {
    stop();
    thread.shutdownGracefully(0, 1, TimeUnit.SECONDS).syncUninterruptibly();
  }

  private final class Api extends SpiffeWorkloadAPIGrpc.SpiffeWorkloadAPIImplBase {
    @Override
    public void fetchX509SVID(X509SVIDRequest request, StreamObserver<X509SVIDResponse> answer) {
      watch(answer);
    }
  }

  /** Refuses calls without the header that the protocol requires. */
  private static final class HeaderNeeded implements ServerInterceptor {
    @Override
    public <Q, S> ServerCall.Listener<Q> interceptCall(
        ServerCall<Q, S> call, Metadata headers, ServerCallHandler<Q, S> next) {
      if ("true".equals(headers.get(HEADER))) {
        return next.startCall(call, headers);
      }
      call.close(
          Status.INVALID_ARGUMENT.withDescription("security header missing from request"),
          new Metadata());
      return new ServerCall.Listener<>() {};
    }
  }
}
