package dev.assetmanagerd.agent.cluster;

import com.google.common.base.Ascii;
import com.google.common.base.Splitter;
import dev.assetmanagerd.storage.http.WebProxy;
import java.net.URI;
import java.net.URISyntaxException;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.apache.hc.client5.http.impl.classic.HttpClientBuilder;
import org.apache.hc.client5.http.impl.classic.HttpClients;
import org.apache.hc.client5.http.impl.routing.DefaultRoutePlanner;
import org.apache.hc.core5.http.HttpHost;
import org.apache.hc.core5.http.protocol.HttpContext;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Routes HTTPS requests through the proxy in {@code https_proxy}, except to the hosts in {@code
 * no_proxy}.
 */
final class BucketProxySelector extends DefaultRoutePlanner {
  private static final Logger log = LoggerFactory.getLogger(BucketProxySelector.class);

  private final WebProxy proxy;

  private BucketProxySelector(WebProxy proxy) {
    super(null);
    this.proxy = proxy;
  }

  /** Other programs share these variables, so a value that does not fit must not stop the agent. */
  static Optional<BucketProxySelector> of(Map<String, String> environment) {
    String text = variable(environment, "https_proxy");
    Optional<URI> url = parse(text.contains("://") ? text : "http://" + text);
    if (url.isEmpty() && !text.isEmpty()) {
      log.warn("https_proxy is ignored, because it is not http://[USER:PASSWORD@]HOST[:PORT]");
    }
    List<String> except =
        Splitter.on(',')
            .trimResults()
            .omitEmptyStrings()
            .splitToList(Ascii.toLowerCase(variable(environment, "no_proxy")));
    return url.map(valid -> new BucketProxySelector(new WebProxy(valid, except)));
  }

  private static Optional<URI> parse(String text) {
    try {
      return Optional.of(new URI(text))
          .filter(
              url ->
                  "http".equalsIgnoreCase(url.getScheme())
                      && url.getHost() != null
                      && url.getPort() <= 0xffff);
    } catch (URISyntaxException e) {
      return Optional.empty();
    }
  }

  private static String variable(Map<String, String> environment, String name) {
    return environment
        .getOrDefault(name, environment.getOrDefault(Ascii.toUpperCase(name), ""))
        .strip();
  }

  HttpClientBuilder client() {
    return HttpClients.custom()
        .setRoutePlanner(this)
        .setDefaultCredentialsProvider(proxy.credentials())
        .disableAutomaticRetries()
        .disableRedirectHandling()
        .disableContentCompression()
        .disableCookieManagement();
  }

  @Override
  protected @Nullable HttpHost determineProxy(HttpHost target, HttpContext context) {
    String host = "." + Ascii.toLowerCase(target.getHostName());
    boolean excepted =
        proxy.except().stream()
            .anyMatch(
                name -> name.equals("*") || host.endsWith(name.replaceFirst("^\\*?\\.?", ".")));
    return excepted || !target.getSchemeName().equals("https") ? null : proxy.host();
  }
}
