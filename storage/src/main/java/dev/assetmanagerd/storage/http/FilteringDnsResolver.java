package dev.assetmanagerd.storage.http;

import java.net.InetAddress;
import java.net.UnknownHostException;
import java.util.Optional;
import java.util.function.Function;
import org.apache.hc.client5.http.DnsResolver;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Resolves host names and refuses forbidden addresses in one step. The HTTP client connects to
 * exactly the addresses that were checked, which prevents DNS rebinding.
 */
final class FilteringDnsResolver implements DnsResolver {
  private static final Logger log = LoggerFactory.getLogger(FilteringDnsResolver.class);

  @FunctionalInterface
  interface Names {
    InetAddress[] resolve(String host) throws UnknownHostException;
  }

  /** A host has a forbidden address. */
  static final class ForbiddenAddressException extends UnknownHostException {
    private static final long serialVersionUID = 1L;

    ForbiddenAddressException(String message) {
      super(message);
    }
  }

  private final Names names;
  private final Function<InetAddress, Optional<String>> objection;

  /**
   * @param objection returns why an address is forbidden; empty if it is allowed
   */
  FilteringDnsResolver(Names names, Function<InetAddress, Optional<String>> objection) {
    this.names = names;
    this.objection = objection;
  }

  /**
   * Refuses a host if any of its addresses is forbidden, because the client may choose any of them.
   */
  @Override
  public InetAddress[] resolve(String host) throws UnknownHostException {
    InetAddress[] addresses = names.resolve(host);
    for (InetAddress address : addresses) {
      Optional<String> reason = objection.apply(address);
      if (reason.isPresent()) {
        log.warn("Refused to connect to {}: {} is {}", host, address, reason.get());
        throw new ForbiddenAddressException("leads to " + reason.get());
      }
    }
    return addresses;
  }

  @Override
  public String resolveCanonicalHostname(String host) {
    return host;
  }
}
