package dev.assetmanagerd.server.daemon;

import com.google.common.net.InetAddresses;
import com.google.gson.JsonObject;
import com.linecorp.armeria.common.HttpHeaderNames;
import com.linecorp.armeria.common.HttpMethod;
import com.linecorp.armeria.common.HttpRequest;
import com.linecorp.armeria.common.HttpResponse;
import com.linecorp.armeria.common.HttpStatus;
import com.linecorp.armeria.common.MediaType;
import com.linecorp.armeria.common.RequestHeaders;
import com.linecorp.armeria.server.DecoratingHttpServiceFunction;
import com.linecorp.armeria.server.HttpService;
import com.linecorp.armeria.server.ServiceRequestContext;
import dev.assetmanagerd.config.AccessOptions;
import dev.assetmanagerd.config.AgentConfig;
import dev.assetmanagerd.config.NodeConfig;
import java.io.IOException;
import java.util.HashSet;
import java.util.List;
import java.util.Locale;
import java.util.Set;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Refuses a browser's request for a name that this server does not have. The owner of any web site
 * can point its name at this server, whose responses the browser then takes for the site's own.
 * With TLS, the certificate prevents that.
 */
final class RebindingGuard implements DecoratingHttpServiceFunction {
  private static final Logger log = LoggerFactory.getLogger(RebindingGuard.class);

  private final Set<String> names = new HashSet<>();
  private final List<String> origins;

  RebindingGuard(NodeConfig config) {
    origins = config.get(AccessOptions.CORS_ORIGINS);
    origins.forEach(origin -> names.add(name(origin.substring(origin.indexOf("//") + 2))));
    config.members().forEach(member -> names.add(name(member.api().host())));
    names.add(name(config.api().host()));
    names.add("localhost");
    try {
      names.add(name(AgentConfig.hostName()));
    } catch (IOException e) {
      log.warn("browsers cannot use this machine's name, which is unknown: {}", e.toString());
    }
  }

  @Override
  public HttpResponse serve(HttpService service, ServiceRequestContext context, HttpRequest request)
      throws Exception {
    String host =
        request
            .headers()
            .get(HttpHeaderNames.AUTHORITY, request.headers().get(HttpHeaderNames.HOST, ""));
    // The console's files hold no data, and it shows the error of its first call.
    if (!needsOwnName(request.headers())
        || isOwn(name(host))
        || context.path().matches("/|/console(/.*)?")) {
      return service.serve(context, request);
    }
    JsonObject error = new JsonObject();
    error.addProperty("code", "permission_denied");
    error.addProperty(
        "message",
        "Host: \"%s\" is not a name of this server, so without TLS a browser may not use it; use the server's IP address, or add http://%s to %s"
            .formatted(host, host, AccessOptions.CORS_ORIGINS.variable()));
    return HttpResponse.of(HttpStatus.FORBIDDEN, MediaType.JSON, error.toString());
  }

  /**
   * A page with HTTPS is behind a proxy, or has another origin than this server. A browser sends no
   * origin with a GET, and without HTTPS no Sec-Fetch headers either. That leaves its own name,
   * which a page in Firefox can change, and Accept-Language, which it can empty but not remove. The
   * fetch of Node.js sends that header too, but with Sec-Fetch-Mode, which no page can set.
   */
  private boolean needsOwnName(RequestHeaders headers) {
    String origin = headers.get(HttpHeaderNames.ORIGIN);
    return origin != null
        ? !origin.startsWith("https://") && !origins.contains(origin)
        : headers.contains(HttpHeaderNames.SEC_FETCH_SITE)
            || headers.get(HttpHeaderNames.USER_AGENT, "").contains("Gecko")
            || ((headers.method() == HttpMethod.GET || headers.method() == HttpMethod.HEAD)
                && headers.contains(HttpHeaderNames.ACCEPT_LANGUAGE)
                && !headers.contains(HttpHeaderNames.SEC_FETCH_MODE));
  }

  private boolean isOwn(String name) {
    return names.contains(name)
        || name.endsWith(".localhost")
        || InetAddresses.isUriInetAddress(name);
  }

  private static String name(String authority) {
    return authority.replaceFirst("\\.?(:[0-9]+)?$", "").toLowerCase(Locale.ROOT);
  }
}
