package dev.assetmanagerd.config;

import com.google.common.base.Splitter;
import com.google.common.net.InetAddresses;
import dev.assetmanagerd.access.AccessPolicy;
import dev.assetmanagerd.settings.HostSelector;
import dev.assetmanagerd.storage.http.NoProxyList;
import dev.assetmanagerd.storage.place.FileOwner;
import dev.assetmanagerd.text.DurationText;
import dev.assetmanagerd.text.SizeText;
import dev.assetmanagerd.tls.NodeCertificateNames;
import dev.assetmanagerd.tls.SpiffeServerIds;
import java.net.URI;
import java.nio.file.Path;
import java.time.Duration;
import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.Function;
import java.util.function.Predicate;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/** The types of options. */
final class OptionTypes {
  private static final Pattern IDENTIFIER = Pattern.compile("[A-Za-z0-9][A-Za-z0-9._-]{0,62}");

  private static final Pattern HOST_PATTERN =
      Pattern.compile(
          "(\\*\\.)?[a-z0-9]([a-z0-9-]*[a-z0-9])?(\\.[a-z0-9]([a-z0-9-]*[a-z0-9])?)*"
              + "(:(\\*|(?<port>[1-9][0-9]{0,4})))?");

  /** An origin, as in the {@code Origin} header of browsers. */
  private static final Pattern ORIGIN =
      Pattern.compile("https?://([a-z0-9.-]+|\\[[0-9a-f:.]+])(:[1-9][0-9]{0,4})?");

  private static final Pattern MIRROR =
      Pattern.compile(
          "(?<registry>[a-z0-9.-]+(:\\d{1,5})?) *= *(https://)?(?<mirror>[a-z0-9.-]+(:\\d{1,5})?(/[a-z0-9][a-z0-9._-]*)*)/?");
  private static final int MAX_PORT = 65_535;
  private static final Pattern KEY_NAME = Pattern.compile("[A-Za-z0-9!_.*'()-]+");
  private static final Pattern TLS_VERSIONS = Pattern.compile("1\\.[23]");
  private static final Pattern OWNER = Pattern.compile("([0-9]{1,10}):([0-9]{1,10})");

  /** With 31-bit ids, the next number tells the kernel to leave the owner unchanged. */
  private static final long MAX_ID = Integer.MAX_VALUE - 1L;

  private static final Pattern MODE = Pattern.compile("0?[0-7]{3}");

  static final OptionType<Integer> PORT = integer("port", 1, MAX_PORT);
  static final OptionType<String> HOST =
      new OptionType<>("host", "a host name or an IP address", OptionTypes::host);
  static final OptionType<HostPort> HOST_PORT =
      new OptionType<>("host:port", "host:port, with a port from 1 to 65535", HostPort::parse);
  static final OptionType<List<HostPort>> HOST_PORTS =
      new OptionType<>(
          "addresses",
          "one or more host:port, separated by commas, with ports from 1 to 65535",
          text -> list(text, HostPort::parse));
  static final OptionType<String> NAME =
      new OptionType<>(
          "name",
          "1 to 63 letters, digits, dots, underscores or hyphens, the first a letter or digit",
          text -> matching(IDENTIFIER, text));
  static final OptionType<String> TEXT =
      new OptionType<>("text", "printable text on one line", OptionTypes::printable);
  static final OptionType<Secret> SECRET =
      new OptionType<>("secret", "printable text on one line", text -> new Secret(printable(text)));
  static final OptionType<Boolean> BOOL =
      new OptionType<>("true or false", "true or false", OptionTypes::bool);
  static final OptionType<Path> PATH =
      new OptionType<>("path", "an absolute path", OptionTypes::absolutePath);
  static final OptionType<List<Path>> PATHS =
      new OptionType<>(
          "paths",
          "one or more absolute paths, separated by commas",
          text -> list(text, OptionTypes::absolutePath));
  static final OptionType<Optional<String>> LOCATION_OR_NONE =
      new OptionType<>(
          "location",
          "a relative path without .., or none",
          text -> text.equals("none") ? Optional.empty() : Optional.of(location(text)));
  static final OptionType<Long> BYTES = size("bytes", 1, Long.MAX_VALUE);
  static final OptionType<URI> URL =
      new OptionType<>("URL", "a URL such as https://host:8082", OptionTypes::url);
  static final OptionType<List<String>> ORIGINS =
      new OptionType<>(
          "origins",
          "http://host or https://host, with :PORT unless it is the default port, separated by"
              + " commas, or none",
          text -> text.equals("none") ? List.of() : list(text, item -> matching(ORIGIN, item)));
  static final OptionType<List<ClusterMember>> MEMBERS =
      new OptionType<>(
          "members",
          "id=raftHost:raftPort/apiHost:apiPort for each member, separated by commas",
          text -> list(text, ClusterMember::parse));

  static final OptionType<List<String>> HOST_PATTERNS =
      new OptionType<>(
          "host names",
          "host names or *.name, each followed by :PORT or :* if needed, separated by commas, or"
              + " none",
          text -> text.equals("none") ? List.of() : list(text, OptionTypes::hostPattern));
  static final OptionType<NoProxyList> NO_PROXY =
      new OptionType<>(
          "hosts",
          "names, .domains, addresses or ranges such as 10.0.0.0/8, each followed by :PORT if needed, separated by commas; or *, or none",
          OptionTypes::noProxy);
  static final OptionType<List<String>> HOST_PATTERNS_OR_ANY =
      new OptionType<>(
          "host names",
          "host names or *.name, each followed by :PORT or :* if needed, separated by commas; or *, or none",
          text ->
              text.equals("none")
                  ? List.of()
                  : list(text, item -> item.equals("*") ? item : hostPattern(item)));

  static final OptionType<Optional<Path>> PATH_OR_NONE =
      new OptionType<>(
          "path",
          "an absolute path, or none",
          text -> text.equals("none") ? Optional.empty() : Optional.of(absolutePath(text)));

  static final OptionType<String> ASSET =
      new OptionType<>(
          "id or channel",
          "the id of an asset, a channel, or none",
          text -> checked(printable(text), id -> id.matches("\\S{1,256}")));

  static final OptionType<List<String>> WORDS =
      new OptionType<>(
          "list",
          "words that are separated by commas, or none",
          text -> text.equals("none") ? List.of() : list(text, ASSET::parse));

  /** It may have a password. */
  static final OptionType<Optional<Secret>> PROXY =
      new OptionType<>(
          "URL",
          "http://HOST:PORT or http://USER:PASSWORD@HOST:PORT, with special characters percent-encoded, or none",
          OptionTypes::proxy);

  static final OptionType<Map<String, String>> MIRRORS =
      new OptionType<>(
          "mirrors",
          "REGISTRY=HOST, each followed by :PORT and /PATH if needed, separated by commas, or none",
          OptionTypes::mirrors);

  static final OptionType<String> KEY_PREFIX =
      new OptionType<>(
          "prefix",
          "names of letters, digits and !-_.*'(), other than . and .., separated by slashes, at"
              + " most 512 characters, or none",
          OptionTypes::keyPrefix);
  static final OptionType<Optional<FileOwner>> FILE_OWNER =
      new OptionType<>(
          "uid:gid",
          "two numbers such as 1000:1000, or none",
          text -> text.equals("none") ? Optional.empty() : Optional.of(fileOwner(text)));
  static final OptionType<Integer> FILE_MODE =
      new OptionType<>(
          "octal",
          "three octal digits such as 0644, readable and writable for the owner, without execution",
          OptionTypes::fileMode);

  static final OptionType<List<String>> PEER_NAMES =
      new OptionType<>(
          "names",
          "DNS names or *.name, IP addresses, or URIs, which may end in /*, separated by commas",
          text -> list(text, item -> checked(item, NodeCertificateNames::isName)));
  static final OptionType<List<String>> SPIFFE_IDS =
      new OptionType<>(
          "names",
          "SPIFFE IDs or their paths, which may end in /*, separated by commas",
          text -> list(text, item -> checked(item, SpiffeServerIds::isId)));
  static final OptionType<String> TLS_VERSION =
      new OptionType<>("1.2 or 1.3", "1.2 or 1.3", text -> matching(TLS_VERSIONS, text));

  static final OptionType<AccessPolicy> ACCESS_POLICY =
      new OptionType<>(
          "roles",
          "NAME=ROLE or NAME=ROLE+ROLE for each kind of caller, separated by commas; roles are"
              + " reader, consumer, producer, operator, host, snapshotter and scheduler, and a scope looks like producer[label:team=web;channel:web/*]",
          AccessPolicy::parse);

  static final OptionType<Map<String, String>> LABELS =
      new OptionType<>("labels", "a list of labels such as zone=a,rack=7", OptionTypes::labels);

  static final OptionType<Long> BYTE_RATE = size("bytes per second", 0, Long.MAX_VALUE);

  static final OptionType<Long> ENTRIES =
      new OptionType<>(
          "entries",
          "a whole number, at least 1",
          text -> checked(Long.parseLong(text), n -> n >= 1));

  static final OptionType<Double> FRACTION =
      new OptionType<>(
          "fraction",
          "a number from 0 to 1",
          text -> checked(Double.parseDouble(text), value -> value >= 0 && value <= 1));

  static final OptionType<Duration> DURATION =
      new OptionType<>(
          "duration",
          "a duration above zero such as 1500ms, 30s, 5m or 168h",
          text -> checked(DurationText.parse(text), duration -> !duration.isZero()));

  /** How long data is kept. */
  static final OptionType<Duration> AGE =
      new OptionType<>(
          "duration",
          "a duration above zero such as 30min, 168h or 90d",
          text -> checked(DurationText.parseAge(text), duration -> !duration.isZero()));

  static final OptionType<Duration> AGE_OR_ZERO =
      new OptionType<>(
          "duration", "a duration such as 0s, 30min, 168h or 90d", DurationText::parseAge);

  static final OptionType<Duration> DURATION_OR_ZERO =
      new OptionType<>(
          "duration", "a duration such as 0s, 1500ms, 5m or 168h", DurationText::parse);

  static final OptionType<Duration> WHOLE_SECONDS =
      new OptionType<>(
          "duration",
          "a duration of whole seconds such as 0s, 90s, 5m or 168h",
          text -> checked(DurationText.parse(text), duration -> duration.toMillisPart() == 0));

  private OptionTypes() {}

  static OptionType<Integer> integer(int min, int max) {
    return integer("number", min, max);
  }

  private static OptionType<Integer> integer(String label, int min, int max) {
    return new OptionType<>(
        label,
        "a whole number from " + min + " to " + max,
        text -> checked(Integer.parseInt(text), value -> value >= min && value <= max));
  }

  static OptionType<Long> size(String label, long min, long max) {
    String range = max == Long.MAX_VALUE ? "at least " + min : "from " + min + " to " + max;
    return new OptionType<>(
        label,
        "a size such as 4096, 64MiB or 10 GB, in bytes " + range,
        text -> checked(SizeText.parse(text), value -> value >= min && value <= max));
  }

  static <E extends Enum<E>> OptionType<E> choice(Class<E> type) {
    String names =
        Arrays.stream(type.getEnumConstants())
            .map(OptionTypes::name)
            .collect(Collectors.joining(", "));
    return new OptionType<>(
        names,
        "one of " + names,
        text ->
            Arrays.stream(type.getEnumConstants())
                .filter(constant -> name(constant).equals(text.toLowerCase(Locale.ROOT)))
                .findFirst()
                .orElseThrow(IllegalArgumentException::new));
  }

  /** How a constant is written in the environment. */
  static String name(Enum<?> constant) {
    return constant.name().toLowerCase(Locale.ROOT);
  }

  /**
   * Returns an IPv6 address without brackets and in one spelling, so that equal ones compare equal.
   */
  private static String host(String typed) {
    String text = typed.replaceFirst("^\\[(.*)]$", "$1");
    require(!text.isEmpty() && text.length() <= 253);
    require(text.chars().allMatch(c -> Character.isLetterOrDigit(c) || ".-_:%".indexOf(c) >= 0));
    return text.contains(":") && !text.contains("%")
        ? InetAddresses.toAddrString(InetAddresses.forString(text))
        : text;
  }

  private static String matching(Pattern syntax, String text) {
    require(syntax.matcher(text).matches());
    return text;
  }

  private static String printable(String text) {
    require(text.chars().noneMatch(Character::isISOControl));
    return text;
  }

  private static boolean bool(String text) {
    return switch (text.toLowerCase(Locale.ROOT)) {
      case "true", "t", "1", "yes", "on" -> true;
      case "false", "f", "0", "no", "off" -> false;
      default -> throw new IllegalArgumentException();
    };
  }

  private static Path absolutePath(String text) {
    return checked(Path.of(text), Path::isAbsolute).normalize();
  }

  private static String location(String text) {
    Path path = Path.of(printable(text));
    require(!path.isAbsolute() && path.equals(path.normalize()) && !path.toString().isEmpty());
    require(!path.startsWith(".."));
    return path.toString();
  }

  /** Reads one or more items, separated by commas. */
  private static <T> List<T> list(String text, Function<String, T> item) {
    List<T> items =
        Splitter.on(',').trimResults().omitEmptyStrings().splitToStream(text).map(item).toList();
    require(!items.isEmpty());
    return items;
  }

  private static Map<String, String> labels(String text) {
    HostSelector selector = HostSelector.parse(text);
    require(selector.nodeIds().isEmpty());
    return selector.labels();
  }

  private static URI url(String text) {
    URI uri = URI.create(text);
    require("http".equals(uri.getScheme()) || "https".equals(uri.getScheme()));
    require(uri.getHost() != null);
    return uri;
  }

  private static NoProxyList noProxy(String text) {
    NoProxyList hosts = NoProxyList.parse(text.equals("none") ? "" : text);
    if (!hosts.isUnderstood()) {
      throw new IllegalArgumentException();
    }
    return hosts;
  }

  private static Optional<Secret> proxy(String text) {
    if (text.equals("none")) {
      return Optional.empty();
    }
    URI url = url(text.contains("://") ? text : "http://" + text);
    require(url.getScheme().equals("http") && url.getPort() <= MAX_PORT);
    return Optional.of(new Secret(url.toString()));
  }

  private static String hostPattern(String typed) {
    String text = typed.toLowerCase(Locale.ROOT);
    Matcher matcher = HOST_PATTERN.matcher(text);
    require(matcher.matches());
    String port = matcher.group("port");
    require(port == null || Integer.parseInt(port) <= MAX_PORT);
    return text;
  }

  private static Map<String, String> mirrors(String text) {
    Map<String, String> mirrors = new TreeMap<>();
    for (Matcher pair :
        text.equals("none")
            ? List.<Matcher>of()
            : list(text.toLowerCase(Locale.ROOT), MIRROR::matcher)) {
      require(pair.matches() && mirrors.put(pair.group("registry"), pair.group("mirror")) == null);
    }
    return mirrors;
  }

  private static String keyPrefix(String text) {
    if (text.equals("none")) {
      return "";
    }
    require(text.length() <= 512);
    for (String name : Splitter.on('/').split(text)) {
      require(KEY_NAME.matcher(name).matches() && !name.equals(".") && !name.equals(".."));
    }
    return text;
  }

  private static FileOwner fileOwner(String text) {
    Matcher matcher = OWNER.matcher(text);
    require(matcher.matches());
    long uid = Long.parseLong(matcher.group(1));
    long gid = Long.parseLong(matcher.group(2));
    require(Math.max(uid, gid) <= MAX_ID);
    return new FileOwner((int) uid, (int) gid);
  }

  private static int fileMode(String text) {
    require(MODE.matcher(text).matches());
    int mode = Integer.parseInt(text, 8);
    require((mode & 0600) == 0600 && (mode & 0111) == 0);
    return mode;
  }

  private static <T> T checked(T value, Predicate<T> rule) {
    require(rule.test(value));
    return value;
  }

  static void require(boolean condition) {
    if (!condition) {
      throw new IllegalArgumentException();
    }
  }
}
