package dev.assetmanagerd.clustertests;

import dev.assetmanagerd.testsupport.TestCertificateAuthority;
import dev.assetmanagerd.testsupport.WorkloadApiServer;
import io.grpc.netty.NettyChannelBuilder;
import io.netty.handler.ssl.SslContext;
import io.netty.pkitesting.X509Bundle;
import java.io.IOException;
import java.net.http.HttpClient;
import java.nio.file.Path;
import java.security.cert.CertificateEncodingException;
import java.time.Duration;
import java.util.Map;

/** Gives all nodes of a cluster their identity through one SPIFFE agent. */
final class SpiffeAgent implements Encryption, AutoCloseable {
  private static final String NODES = "spiffe://cluster.test/assetmanagerd";
  private static final String OPERATOR = "spiffe://cluster.test/operator/test";

  private final TestCertificateAuthority authority;
  private final Duration life;
  private final TlsClient client;
  private final SslContext grpc;
  private final WorkloadApiServer server;

  /**
   * @param directory directory of the socket; its path must be short
   * @param life lifetime of each certificate
   */
  SpiffeAgent(Path directory, TestCertificateAuthority authority, Duration life)
      throws IOException {

    this.authority = authority;
    this.life = life;
    this.client = TlsClient.ofAnyHost(svid(OPERATOR, Duration.ofHours(1)), authority);
    this.grpc = client.forGrpc();
    this.server = new WorkloadApiServer(directory, authority).start();
    renewAll();
  }

  /** Returns a client with a node's identity in the trust domain. */
  TlsClient node() {
    return TlsClient.ofAnyHost(svid(NODES, Duration.ofHours(1)), authority);
  }

  /** Renews the certificate of every node. */
  void renewAll() {
    try {
      var _ = server.issue(NODES, life);
    } catch (CertificateEncodingException e) {
      throw new IllegalStateException(e);
    }
  }

  private X509Bundle svid(String id, Duration validity) {
    return WorkloadApiServer.svid(authority, id, validity);
  }

  @Override
  public String scheme() {
    return "https";
  }

  /** Does not set the mode, because this one is the default. */
  @Override
  public Map<String, String> settings(String nodeId) {
    return Map.of("SPIFFE_SOCKET", server.socket().toString());
  }

  @Override
  public NettyChannelBuilder secure(NettyChannelBuilder channel) {
    return channel.sslContext(grpc);
  }

  @Override
  public HttpClient.Builder secure(HttpClient.Builder http) {
    return http.sslContext(client.context());
  }

  @Override
  public void close() throws IOException {
    server.close();
  }
}
