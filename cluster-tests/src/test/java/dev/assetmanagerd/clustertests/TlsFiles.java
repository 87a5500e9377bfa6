package dev.assetmanagerd.clustertests;

import dev.assetmanagerd.testsupport.TestCertificateAuthority;
import io.grpc.netty.NettyChannelBuilder;
import io.netty.handler.ssl.SslContext;
import io.netty.pkitesting.X509Bundle;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.net.http.HttpClient;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.Map;
import java.util.stream.Collectors;

/**
 * Stores the certificates of a cluster's nodes in files, with a separate directory for each node.
 */
final class TlsFiles implements Encryption {
  private final Path directory;
  private final TlsClient client;
  private final SslContext grpc;
  private final TestCertificateAuthority first;

  /**
   * @param directory parent of the nodes' directories
   * @param first issuer of the nodes' first certificates
   * @param client identity of the test's clients
   */
  TlsFiles(Path directory, TestCertificateAuthority first, TlsClient client) {
    this.directory = directory;
    this.first = first;
    this.client = client;
    this.grpc = client.forGrpc();
  }

  /** Replaces certificate and key, one after the other. */
  void issue(String nodeId, X509Bundle certificate) {
    write(nodeId, "cert.pem", certificate.getCertificatePathPEM());
    write(nodeId, "key.pem", certificate.getPrivateKeyPEM());
  }

  /** Replaces the trusted authorities. */
  void trust(String nodeId, TestCertificateAuthority... authorities) {
    write(
        nodeId,
        "ca.pem",
        Arrays.stream(authorities)
            .map(TestCertificateAuthority::pem)
            .collect(Collectors.joining()));
  }

  /** Replaces one file atomically. */
  void write(String nodeId, String name, String content) {
    try {
      TestCertificateAuthority.replace(
          Files.createDirectories(directory.resolve(nodeId)).resolve(name), content);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  @Override
  public String scheme() {
    return "https";
  }

  @Override
  public Map<String, String> settings(String nodeId) {
    Path own = directory.resolve(nodeId);
    if (!Files.exists(own)) {
      issue(nodeId, first.node(nodeId));
      trust(nodeId, first);
    }
    return Map.of(
        "TLS_MODE",
        "file",
        "TLS_CERT_FILE",
        own.resolve("cert.pem").toString(),
        "TLS_KEY_FILE",
        own.resolve("key.pem").toString(),
        "TLS_CA_FILE",
        own.resolve("ca.pem").toString(),
        "TLS_PEER_NAMES",
        "*.nodes.test",
        "ACCESS_POLICY",
        "client=operator");
  }

  @Override
  public NettyChannelBuilder secure(NettyChannelBuilder channel) {
    return channel.sslContext(grpc);
  }

  @Override
  public HttpClient.Builder secure(HttpClient.Builder http) {
    return http.sslContext(client.context());
  }
}
