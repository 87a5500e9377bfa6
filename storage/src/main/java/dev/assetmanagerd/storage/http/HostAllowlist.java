package dev.assetmanagerd.storage.http;

import java.util.List;
import java.util.Locale;
import java.util.regex.Matcher;
import java.util.regex.Pattern;

/** The hosts and ports that requests may go to. */
final class HostAllowlist {
  private static final Pattern ENTRY =
      Pattern.compile(
          "(?<below>\\*\\.)?"
              + "(?<host>[a-z0-9]([a-z0-9-]*[a-z0-9])?(\\.[a-z0-9]([a-z0-9-]*[a-z0-9])?)*"
              + "|\\[[0-9a-f:.]+])"
              + "(:(?<port>\\*|[1-9][0-9]{0,4}))?");
  private static final String ANY = "*";
  private static final int MAX_PORT = 65535;

  /**
   * @param below whether the entry means the host's subdomains, not the host itself
   * @param port "*" for any, empty for the scheme's default
   */
  private record Entry(String host, boolean below, String port) {
    boolean allows(String asked, int askedPort, boolean isOwnPort) {
      boolean hostFits =
          below ? asked.endsWith("." + host) : host.equals(ANY) || asked.equals(host);
      boolean portFits =
          port.isEmpty() ? isOwnPort : port.equals(ANY) || port.equals(String.valueOf(askedPort));
      return hostFits && portFits;
    }
  }

  /** Allows every host and port. */
  static final HostAllowlist EVERY = new HostAllowlist(List.of(new Entry(ANY, false, ANY)));

  private final List<Entry> entries;

  private HostAllowlist(List<Entry> entries) {
    this.entries = entries;
  }

  /**
   * @throws IllegalArgumentException if an entry is malformed; the message names it
   */
  static HostAllowlist parse(List<String> hosts) {
    return new HostAllowlist(hosts.stream().map(HostAllowlist::entry).toList());
  }

  /**
   * @param host in lower case
   * @param isOwnPort whether the port is the scheme's default
   */
  boolean allows(String host, int port, boolean isOwnPort) {
    return entries.stream().anyMatch(entry -> entry.allows(host, port, isOwnPort));
  }

  boolean isEmpty() {
    return entries.isEmpty();
  }

  private static Entry entry(String text) {
    Matcher matcher = ENTRY.matcher(text.toLowerCase(Locale.ROOT));
    if (!matcher.matches()) {
      throw new IllegalArgumentException(
          "\""
              + text
              + "\" is not a host: write NAME or *.NAME, followed by :PORT or :* if needed");
    }
    String port = matcher.group("port") == null ? "" : matcher.group("port");
    if (!port.isEmpty() && !port.equals(ANY) && Integer.parseInt(port) > MAX_PORT) {
      throw new IllegalArgumentException("\"" + text + "\" has a port above " + MAX_PORT);
    }
    boolean below = matcher.group("below") != null;
    String host = matcher.group("host");
    return host.startsWith("[")
        ? new Entry(HttpLocation.canonicalIpv6(host), below, port)
        : new Entry(host, below, port);
  }
}
