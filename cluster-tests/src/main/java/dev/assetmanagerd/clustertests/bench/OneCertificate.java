package dev.assetmanagerd.clustertests.bench;

import dev.assetmanagerd.clustertests.Encryption;
import io.grpc.netty.GrpcSslContexts;
import io.grpc.netty.NettyChannelBuilder;
import io.netty.handler.ssl.JdkSslContext;
import io.netty.handler.ssl.SslContext;
import io.netty.handler.ssl.SslContextBuilder;
import io.netty.handler.ssl.SslProvider;
import java.io.File;
import java.io.IOException;
import java.net.http.HttpClient;
import java.nio.file.Path;
import java.util.Map;

/** Mutual TLS in which nodes, agents and commands share one certificate from openssl. */
final class OneCertificate implements Encryption {
  private static final String NAME = "spiffe://bench/all";

  private final File certificate;
  private final File key;
  private final SslContext grpc;
  private final JdkSslContext http;

  OneCertificate(Path directory) throws IOException {
    certificate = directory.resolve("cert.pem").toFile();
    key = directory.resolve("key.pem").toFile();
    var unused =
        MeasuredCommand.ofLine(
            "openssl req -x509 -newkey rsa:2048 -nodes -subj /CN=bench -out %s -keyout %s -addext subjectAltName=IP:127.0.0.1,URI:%s"
                .formatted(certificate, key, NAME),
            directory);
    grpc = GrpcSslContexts.configure(client()).build();
    http = (JdkSslContext) client().sslProvider(SslProvider.JDK).build();
  }

  private SslContextBuilder client() {
    return SslContextBuilder.forClient().keyManager(certificate, key).trustManager(certificate);
  }

  String commandOptions() {
    return " --tls-ca %s --tls-cert %s --tls-key %s".formatted(certificate, certificate, key);
  }

  String curlOptions() {
    return "--cacert %s --cert %s --key %s".formatted(certificate, certificate, key);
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
        certificate.toString(),
        "TLS_PEER_NAMES",
        NAME,
        "ACCESS_POLICY",
        NAME + "=operator+host+consumer+producer");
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
