package dev.assetmanagerd.clustertests;

import dev.assetmanagerd.clustertests.network.Shell;
import io.grpc.netty.GrpcSslContexts;
import io.grpc.netty.NettyChannelBuilder;
import io.netty.handler.ssl.JdkSslContext;
import io.netty.handler.ssl.SslContext;
import io.netty.handler.ssl.SslContextBuilder;
import io.netty.handler.ssl.SslProvider;
import java.io.File;
import java.io.IOException;
import java.net.http.HttpClient;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.Map;
import javax.net.SocketFactory;

/** Mutual TLS with a certificate from openssl. All of one directory trust each other. */
public final class SelfSignedTls implements Encryption {
  private static final String DOMAIN = "spiffe://bench/";

  private final File trusted;

  private final File certificate;
  private final File key;
  private final SslContext grpc;
  private final JdkSslContext http;

  /**
   * @param name "node" first, then "client" for agents and commands
   */
  public SelfSignedTls(Path directory, String name) throws IOException {
    trusted = directory.resolve("trusted.pem").toFile();
    certificate = directory.resolve(name + ".pem").toFile();
    key = directory.resolve(name + ".key").toFile();
    Shell.run(
        "openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=%s -out %s -keyout %s -addext subjectAltName=IP:127.0.0.1,DNS:relay.test,URI:%s"
            .formatted(name, certificate, key, DOMAIN + name));
    Files.write(
        trusted.toPath(),
        Files.readAllBytes(certificate.toPath()),
        StandardOpenOption.CREATE,
        StandardOpenOption.APPEND);
    grpc = GrpcSslContexts.configure(client()).build();
    http = (JdkSslContext) client().sslProvider(SslProvider.JDK).build();
  }

  private SslContextBuilder client() {
    return SslContextBuilder.forClient().keyManager(certificate, key).trustManager(trusted);
  }

  public SocketFactory sockets() {
    return http.context().getSocketFactory();
  }

  public String commandOptions() {
    return " --tls-ca %s --tls-cert %s --tls-key %s".formatted(trusted, certificate, key);
  }

  public String curlOptions() {
    return "--cacert %s --cert %s --key %s".formatted(trusted, certificate, key);
  }

  @Override
  public String scheme() {
    return "https";
  }

  @Override
  public Map<String, String> settings(String nodeId) {
    return Map.of(
        "TLS_MODE",
        "file",
        "TLS_CERT_FILE",
        certificate.toString(),
        "TLS_KEY_FILE",
        key.toString(),
        "TLS_CA_FILE",
        trusted.toString(),
        "TLS_PEER_NAMES",
        DOMAIN + "node",
        "ACCESS_POLICY",
        DOMAIN + "*=operator+host+consumer+producer");
  }

  @Override
  public NettyChannelBuilder secure(NettyChannelBuilder client) {
    return client.sslContext(grpc);
  }

  @Override
  public HttpClient.Builder secure(HttpClient.Builder client) {
    return client.sslContext(http.context());
  }
}
