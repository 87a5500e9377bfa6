package dev.assetmanagerd.conformance;

import com.linecorp.armeria.common.SessionProtocol;
import com.linecorp.armeria.common.TlsKeyPair;
import com.linecorp.armeria.common.TlsProvider;
import com.linecorp.armeria.common.TlsProviderBuilder;
import com.linecorp.armeria.server.Server;
import com.linecorp.armeria.server.ServerBuilder;
import com.linecorp.armeria.server.ServerPort;
import com.linecorp.armeria.server.ServerTlsConfig;
import com.linecorp.armeria.server.ServerTlsConfigBuilder;
import dev.assetmanagerd.conformance.v1.ConformancePayload;
import dev.assetmanagerd.conformance.v1.ServerCompatRequest;
import dev.assetmanagerd.conformance.v1.ServerCompatResponse;
import dev.assetmanagerd.connect.RpcServer;
import io.grpc.ServerInterceptors;
import io.netty.handler.ssl.ClientAuth;
import java.io.DataInputStream;
import java.io.DataOutputStream;
import java.io.IOException;
import java.io.OutputStream;
import java.io.PrintStream;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.security.GeneralSecurityException;
import java.security.cert.CertificateFactory;
import java.security.cert.X509Certificate;

/**
 * Runs the servers that the conformance suite requests, one for each connection to a control port.
 * The suite sends one length-prefixed message with the configuration, and reads one with the
 * address. A server runs until its connection is closed.
 */
public final class ConformanceServer {
  private static final int DEFAULT_MAX_MESSAGE_BYTES = 16 * 1024 * 1024;

  private ConformanceServer() {}

  /** Prints the control port, and serves until the process is killed. */
  public static void main(String[] args) throws Exception {
    PrintStream out = System.out;
    System.setOut(System.err);
    // The first start loads the classes, which can take longer than the suite waits.
    try (Server first = server(ServerCompatRequest.getDefaultInstance())) {
      first.start().join();
    }
    try (ServerSocket control = new ServerSocket(0, 0, InetAddress.getLoopbackAddress())) {
      out.println(control.getLocalPort());
      while (true) {
        Socket suite = control.accept();
        new Thread(() -> serve(suite)).start();
      }
    }
  }

  private static void serve(Socket suite) {
    try (suite) {
      DataInputStream in = new DataInputStream(suite.getInputStream());
      ServerCompatRequest request = ServerCompatRequest.parseFrom(in.readNBytes(in.readInt()));
      try (Server server = server(request)) {
        server.start().join();
        answer(suite.getOutputStream(), request, server.activeLocalPort());
        in.transferTo(OutputStream.nullOutputStream());
      }
    } catch (IOException | GeneralSecurityException e) {
      throw new IllegalStateException("cannot run a server for the suite", e);
    }
  }

  private static Server server(ServerCompatRequest request)
      throws IOException, GeneralSecurityException {
    int limit = request.getMessageReceiveLimit();
    RpcServer rpc =
        RpcServer.builder()
            .addService(
                ServerInterceptors.intercept(
                    new ConformanceService().bindService(), new ObservedCall.Interceptor()))
            .maxMessageBytes(limit > 0 ? limit : DEFAULT_MAX_MESSAGE_BYTES)
            .jsonTypes(ConformancePayload.RequestInfo.getDescriptor())
            .build();
    ServerBuilder server = Server.builder().gracefulShutdownTimeoutMillis(0, 0);
    server.port(
        new ServerPort(0, request.getUseTls() ? SessionProtocol.HTTPS : SessionProtocol.HTTP));
    if (request.getUseTls()) {
      secure(server, request);
    }
    rpc.bindTo(server);
    return server.build();
  }

  private static void secure(ServerBuilder server, ServerCompatRequest request)
      throws IOException, GeneralSecurityException {
    TlsProviderBuilder keys =
        TlsProvider.builder()
            .keyPair(
                TlsKeyPair.of(
                    request.getServerCreds().getKey().newInput(),
                    request.getServerCreds().getCert().newInput()));
    ServerTlsConfigBuilder config = ServerTlsConfig.builder();
    if (!request.getClientTlsCert().isEmpty()) {
      X509Certificate[] trusted =
          CertificateFactory.getInstance("X.509")
              .generateCertificates(request.getClientTlsCert().newInput())
              .toArray(X509Certificate[]::new);
      keys.trustedCertificates(trusted);
      config.clientAuth(ClientAuth.REQUIRE);
    }
    server.tlsProvider(keys.build(), config.build());
  }

  private static void answer(OutputStream out, ServerCompatRequest request, int port)
      throws IOException {
    ServerCompatResponse.Builder where =
        ServerCompatResponse.newBuilder().setHost("127.0.0.1").setPort(port);
    if (request.getUseTls()) {
      where.setPemCert(request.getServerCreds().getCert());
    }
    byte[] bytes = where.build().toByteArray();
    DataOutputStream framed = new DataOutputStream(out);
    framed.writeInt(bytes.length);
    framed.write(bytes);
    framed.flush();
  }
}
