package dev.assetmanagerd.cli.base;

import dev.assetmanagerd.text.FileText;
import dev.assetmanagerd.tls.ChannelSecurity;
import dev.assetmanagerd.tls.ClientTls;
import dev.assetmanagerd.tls.SpiffeEndpoint;
import dev.assetmanagerd.tls.SpiffeIdentity;
import dev.assetmanagerd.tls.TlsFileException;
import dev.assetmanagerd.tls.TlsFiles;
import dev.assetmanagerd.tls.WorkloadApiException;
import io.grpc.Metadata;
import io.grpc.stub.MetadataUtils;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Clock;
import java.time.Duration;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Option;

/** Options for TLS, and for the certificate or token that identifies the caller. */
final class TlsOptions {
  private static final int MAX_TOKEN_BYTES = 4096;
  private static final Pattern TOKEN = Pattern.compile("[!-~]+");

  private static final Duration AGENT_TIMEOUT = Duration.ofSeconds(5);

  @Option(
      names = "--tls-cert",
      paramLabel = "FILE",
      defaultValue = "${env:ASSETMANAGERD_TLS_CERT:-}",
      description = {
        "Client certificate, PEM. Turns on TLS, together with --tls-key and --tls-ca.",
        "Default: the environment variable ASSETMANAGERD_TLS_CERT."
      })
  private @Nullable Path certificate;

  @Option(
      names = "--tls-key",
      paramLabel = "FILE",
      defaultValue = "${env:ASSETMANAGERD_TLS_KEY:-}",
      description = {
        "Private key of the certificate, PEM, without a passphrase.",
        "Default: the environment variable ASSETMANAGERD_TLS_KEY."
      })
  private @Nullable Path key;

  @Option(
      names = "--tls-ca",
      paramLabel = "FILE",
      defaultValue = "${env:ASSETMANAGERD_TLS_CA:-}",
      description = {
        "Certificates of the authorities that sign the nodes' certificates, PEM.",
        "Default: the environment variable ASSETMANAGERD_TLS_CA."
      })
  private @Nullable Path authorities;

  @Option(
      names = "--spiffe-socket",
      paramLabel = "FILE",
      defaultValue = "${env:ASSETMANAGERD_SPIFFE_SOCKET:-}",
      description = {
        "Socket of the SPIFFE Workload API. Turns on TLS with an identity from there, not from files.",
        "Default: the environment variable ASSETMANAGERD_SPIFFE_SOCKET."
      })
  private @Nullable Path spiffeSocket;

  @Option(
      names = "--spiffe-endpoint",
      hidden = true,
      defaultValue = "${env:" + SpiffeEndpoint.VARIABLE + ":-}")
  private String spiffeEndpoint = "";

  @Option(
      names = "--token-file",
      paramLabel = "FILE",
      defaultValue = "${env:ASSETMANAGERD_TOKEN_FILE:-}",
      description = {
        "File with a token that identifies the caller, instead of a certificate. Needs --tls-ca,"
            + " unless the nodes are on this host.",
        "Default: the environment variable ASSETMANAGERD_TOKEN_FILE."
      })
  private @Nullable Path token;

  /**
   * Reads the files, or asks the Workload API.
   *
   * @param local whether all nodes are on this host
   * @throws IllegalArgumentException when the options are wrong or a file cannot be read; the
   *     connections never fall back to plain text
   */
  ChannelSecurity read(boolean local) {
    Path shown = file(token);
    if (shown == null) {
      return connections();
    }
    if (!local && !isOn()) {
      throw new IllegalArgumentException(
          "--token-file needs --tls-ca: tokens are not sent unencrypted");
    }
    Metadata headers = new Metadata();
    headers.put(
        Metadata.Key.of("authorization", Metadata.ASCII_STRING_MARSHALLER),
        "Bearer " + token(shown));
    ChannelSecurity connections = connections();
    return channel ->
        connections.secure(channel).intercept(MetadataUtils.newAttachHeadersInterceptor(headers));
  }

  /** Turns TLS on, with the host's SPIFFE agent unless options say otherwise. */
  void require() {
    if (!isOn()) {
      if (spiffeEndpoint.isEmpty()) {
        throw new IllegalArgumentException("--endpoint: https needs --tls-ca or --spiffe-socket");
      }
      spiffeSocket = SpiffeEndpoint.socket(spiffeEndpoint);
    }
  }

  private boolean isOn() {
    return file(authorities) != null || file(spiffeSocket) != null;
  }

  private static String token(Path file) {
    String text;
    try (InputStream in = Files.newInputStream(file)) {
      // "token create" prints a second line, which is for the nodes.
      text =
          FileText.decode(in.readNBytes(MAX_TOKEN_BYTES))
              .lines()
              .map(String::strip)
              .filter(line -> !line.isEmpty() && !line.startsWith("# "))
              .findFirst()
              .orElse("");
    } catch (IOException e) {
      throw new IllegalArgumentException("--token-file cannot be read: " + FileText.describe(e), e);
    }
    if (!TOKEN.matcher(text).matches()) {
      throw new IllegalArgumentException("--token-file (" + file + ") does not hold a token");
    }
    return text;
  }

  private ChannelSecurity connections() {
    Path own = file(certificate);
    Path secret = file(key);
    Path trusted = file(authorities);
    Path socket = file(spiffeSocket);
    if (socket != null) {
      if (own != null || secret != null || trusted != null) {
        throw new IllegalArgumentException("--spiffe-socket excludes the --tls- options");
      }
      return spiffe(new TlsFiles.Source("--spiffe-socket", socket.toAbsolutePath()));
    }
    if (own == null && secret == null && trusted == null) {
      return ChannelSecurity.PLAIN;
    }
    if (own == null && secret == null && trusted != null) {
      return trusting(new TlsFiles.Source("--tls-ca", trusted));
    }
    if (own == null || secret == null || trusted == null) {
      throw new IllegalArgumentException("--tls-cert, --tls-key and --tls-ca belong together");
    }
    try {
      return ClientTls.of(
          new TlsFiles(
                  new TlsFiles.Source("--tls-cert", own),
                  new TlsFiles.Source("--tls-key", secret),
                  new TlsFiles.Source("--tls-ca", trusted))
              .read(Clock.systemUTC()));
    } catch (TlsFileException e) {
      throw new IllegalArgumentException(e.getMessage(), e);
    }
  }

  private static ChannelSecurity spiffe(TlsFiles.Source socket) {
    try (SpiffeIdentity source = SpiffeIdentity.open(socket, AGENT_TIMEOUT, Clock.systemUTC())) {
      return ClientTls.ofTrustDomain(source.current());
    } catch (WorkloadApiException e) {
      throw new IllegalArgumentException(e.getMessage(), e);
    }
  }

  private static ChannelSecurity trusting(TlsFiles.Source authorities) {
    try {
      return ClientTls.trusting(TlsFiles.authorities(authorities));
    } catch (TlsFileException e) {
      throw new IllegalArgumentException(e.getMessage(), e);
    }
  }

  /** An environment variable that is set to an empty text counts as not set. */
  private static @Nullable Path file(@Nullable Path option) {
    return option == null || option.toString().isEmpty() ? null : option;
  }
}
