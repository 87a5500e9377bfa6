package dev.assetmanagerd.storage.http;

import java.io.IOException;
import java.net.URI;
import java.util.List;
import org.apache.hc.client5.http.auth.AuthScope;
import org.apache.hc.client5.http.auth.UsernamePasswordCredentials;
import org.apache.hc.client5.http.impl.auth.BasicCredentialsProvider;
import org.apache.hc.core5.http.HttpHost;

/**
 * An HTTP proxy.
 *
 * @param url {@code http://[USER:PASSWORD@]HOST[:PORT]}
 * @param except hosts that are reached directly, as in {@link HttpSourceOptions#hosts}
 */
public record WebProxy(URI url, List<String> except) {
  /**
   * The proxy refused a tunnel. Many allow tunnels only to port 443, but forward plain HTTP to any
   * port.
   */
  public static final class TunnelForbiddenException extends IOException {
    private static final long serialVersionUID = 1L;
  }

  public HttpHost host() {
    return new HttpHost(
        "http", url.getHost().replaceAll("[\\[\\]]", ""), url.getPort() < 0 ? 80 : url.getPort());
  }

  boolean serves(HttpLocation target) {
    return !HostAllowlist.parse(except).allows(target.uri().getHost(), target.port(), true);
  }

  public BasicCredentialsProvider credentials() {
    BasicCredentialsProvider credentials = new BasicCredentialsProvider();
    if (url.getUserInfo() != null) {
      String[] parts = url.getUserInfo().split(":", 2);
      credentials.setCredentials(
          new AuthScope(host()),
          new UsernamePasswordCredentials(
              parts[0], (parts.length > 1 ? parts[1] : "").toCharArray()));
    }
    return credentials;
  }

  /** Returns the proxy's host and port, without its credentials. */
  @Override
  public String toString() {
    return host().toHostString();
  }
}
