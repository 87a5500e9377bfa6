package dev.assetmanagerd.cli.base;

import com.google.common.base.Splitter;
import dev.assetmanagerd.client.Credentials;
import dev.assetmanagerd.client.Endpoint;
import dev.assetmanagerd.tls.ConnectionSecurity;
import dev.assetmanagerd.tls.SpiffeEndpoint;
import dev.assetmanagerd.tls.SpiffeServerIds;
import dev.assetmanagerd.tls.TlsFiles;
import dev.assetmanagerd.tls.TlsFiles.Source;
import java.nio.file.Path;
import java.util.List;
import picocli.CommandLine.Option;

/** Options for TLS, and for the certificate or token that identifies the caller. */
final class TlsOptions {
  /** The IDs that the manual gives nodes and agents. */
  private static final String SERVER_IDS =
      "/service/assetmanagerd,/node/*,/service/assetmanagerd-agent,/agent/*";

  @Option(
      names = "--tls-cert",
      paramLabel = "FILE",
      defaultValue = "${env:ASSETMANAGERD_TLS_CERT:-}",
      description = {
        "Client certificate, PEM. Turns on TLS, together with --tls-key and --tls-ca.",
        "Default: the environment variable ASSETMANAGERD_TLS_CERT."
      })
  private Path certificate = Path.of("");

  @Option(
      names = "--tls-key",
      paramLabel = "FILE",
      defaultValue = "${env:ASSETMANAGERD_TLS_KEY:-}",
      description = {
        "Private key of the certificate, PEM, without a passphrase.",
        "Default: the environment variable ASSETMANAGERD_TLS_KEY."
      })
  private Path key = Path.of("");

  @Option(
      names = "--tls-ca",
      paramLabel = "FILE",
      defaultValue = "${env:ASSETMANAGERD_TLS_CA:-}",
      description = {
        "Certificates of the authorities that sign the nodes' certificates, PEM.",
        "Default: the environment variable ASSETMANAGERD_TLS_CA."
      })
  private Path authorities = Path.of("");

  @Option(
      names = "--spiffe-socket",
      paramLabel = "FILE",
      defaultValue = "${env:ASSETMANAGERD_SPIFFE_SOCKET:-}",
      description = {
        "Socket of the SPIFFE Workload API. Turns on TLS with an identity from there, not from files.",
        "Default: the environment variable ASSETMANAGERD_SPIFFE_SOCKET."
      })
  private Path spiffeSocket = Path.of("");

  @Option(
      names = "--spiffe-server-ids",
      paramLabel = "IDS",
      defaultValue = "${env:ASSETMANAGERD_SPIFFE_SERVER_IDS:-}",
      description = {
        "The SPIFFE IDs of the nodes and agents, separated by commas. A path is enough in your own trust domain.",
        "Default: the environment variable ASSETMANAGERD_SPIFFE_SERVER_IDS, else "
            + SERVER_IDS
            + "."
      })
  private String serverIds = "";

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
  private Path token = Path.of("");

  /**
   * Reads the files, or asks the Workload API.
   *
   * @param https whether an endpoint asks for TLS; without options, the host's SPIFFE agent is used
   * @throws IllegalArgumentException if the options are wrong or a file cannot be read
   */
  ConnectionSecurity read(List<Endpoint> nodes, boolean https) {
    if (https && !isSet(authorities) && !isSet(spiffeSocket)) {
      if (spiffeEndpoint.isEmpty()) {
        throw new IllegalArgumentException("--endpoint: https needs --tls-ca or --spiffe-socket");
      }
      spiffeSocket = SpiffeEndpoint.socket(spiffeEndpoint);
    }
    ConnectionSecurity tls = tls();
    if (!isSet(token)) {
      return tls;
    }
    if (!Credentials.maySendToken(tls, nodes)) {
      throw new IllegalArgumentException(
          "--token-file needs --tls-ca: tokens are not sent unencrypted");
    }
    return Credentials.withToken(tls, nodes, new Source("--token-file", token));
  }

  private ConnectionSecurity tls() {
    if (isSet(spiffeSocket)) {
      if (isSet(certificate) || isSet(key) || isSet(authorities)) {
        throw new IllegalArgumentException(
            "--spiffe-socket cannot be combined with the --tls- options");
      }
      List<String> ids =
          Splitter.on(',').trimResults().splitToList(serverIds.isBlank() ? SERVER_IDS : serverIds);
      return Credentials.fromSpiffe(
          new Source("--spiffe-socket", spiffeSocket.toAbsolutePath()),
          new SpiffeServerIds("--spiffe-server-ids", ids));
    }
    if (!isSet(certificate) && !isSet(key)) {
      return isSet(authorities)
          ? Credentials.trusting(new Source("--tls-ca", authorities))
          : ConnectionSecurity.PLAIN;
    }
    if (!isSet(certificate) || !isSet(key) || !isSet(authorities)) {
      throw new IllegalArgumentException(
          "--tls-cert, --tls-key and --tls-ca must be given together");
    }
    return Credentials.fromFiles(
        new TlsFiles(
            new Source("--tls-cert", certificate),
            new Source("--tls-key", key),
            new Source("--tls-ca", authorities)));
  }

  /** An environment variable that is set to an empty text counts as not set. */
  private static boolean isSet(Path option) {
    return !option.toString().isEmpty();
  }
}
