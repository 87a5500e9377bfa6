package dev.assetmanagerd.client;

import dev.assetmanagerd.text.FileText;
import dev.assetmanagerd.tls.ClientTls;
import dev.assetmanagerd.tls.ConnectionSecurity;
import dev.assetmanagerd.tls.SpiffeIdentity;
import dev.assetmanagerd.tls.SpiffeServerIds;
import dev.assetmanagerd.tls.TlsFileException;
import dev.assetmanagerd.tls.TlsFiles;
import dev.assetmanagerd.tls.WorkloadApiException;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.time.Clock;
import java.time.Duration;
import java.util.List;
import java.util.regex.Pattern;

/**
 * Reads the certificates and tokens of a client. Each method throws {@link
 * IllegalArgumentException} if its source cannot be used, so nothing falls back to plain text.
 */
public final class Credentials {
  private static final int MAX_TOKEN_BYTES = 4096;
  private static final Pattern TOKEN = Pattern.compile("[!-~]+");
  private static final Duration AGENT_TIMEOUT = Duration.ofSeconds(5);

  private Credentials() {}

  /** Mutual TLS with PEM files. */
  public static ConnectionSecurity fromFiles(TlsFiles files) {
    try {
      return ClientTls.of(files.read(Clock.systemUTC()));
    } catch (TlsFileException e) {
      throw new IllegalArgumentException(e.getMessage(), e);
    }
  }

  /** Mutual TLS with an identity from the SPIFFE Workload API. */
  public static ConnectionSecurity fromSpiffe(TlsFiles.Source socket, SpiffeServerIds servers) {
    try (SpiffeIdentity source = SpiffeIdentity.open(socket, AGENT_TIMEOUT, Clock.systemUTC())) {
      return ClientTls.ofSpiffe(source.current(), servers);
    } catch (WorkloadApiException e) {
      throw new IllegalArgumentException(e.getMessage(), e);
    }
  }

  /** TLS without a client certificate. */
  public static ConnectionSecurity trusting(TlsFiles.Source authorities) {
    try {
      return ClientTls.trusting(TlsFiles.authorities(authorities));
    } catch (TlsFileException e) {
      throw new IllegalArgumentException(e.getMessage(), e);
    }
  }

  /** A token may leave this host only over TLS. */
  public static boolean maySendToken(ConnectionSecurity security, List<Endpoint> nodes) {
    return !security.equals(ConnectionSecurity.PLAIN) || nodes.stream().allMatch(Endpoint::isLocal);
  }

  /** Adds the token in a file to every call. */
  public static ConnectionSecurity withToken(
      ConnectionSecurity security, List<Endpoint> nodes, TlsFiles.Source file) {
    if (!maySendToken(security, nodes)) {
      throw new IllegalArgumentException("tokens are not sent unencrypted");
    }
    var header = NodeClient.header("authorization", "Bearer " + readToken(file));
    return channel -> security.secure(channel).intercept(header);
  }

  private static String readToken(TlsFiles.Source file) {
    String text;
    try (InputStream in = Files.newInputStream(file.path())) {
      // "token create" prints a second line, which is for the nodes.
      text =
          FileText.decode(in.readNBytes(MAX_TOKEN_BYTES))
              .lines()
              .map(String::strip)
              .filter(line -> !line.isEmpty() && !line.startsWith("# "))
              .findFirst()
              .orElse("");
    } catch (IOException e) {
      throw new IllegalArgumentException(
          file.option() + " cannot be read: " + FileText.describe(e), e);
    }
    if (!TOKEN.matcher(text).matches()) {
      throw new IllegalArgumentException(
          file.option() + " (" + file.path() + ") does not hold a token");
    }
    return text;
  }
}
