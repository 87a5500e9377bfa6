package dev.assetmanagerd.access;

import com.google.common.base.Splitter;
import dev.assetmanagerd.model.AccessScope;
import io.grpc.Status;
import java.util.Arrays;
import java.util.EnumSet;
import java.util.List;
import java.util.Locale;
import java.util.Optional;
import java.util.Set;
import java.util.regex.Matcher;
import java.util.regex.Pattern;
import java.util.stream.Collectors;

/**
 * The roles of callers with certificates. Entries have the form {@code NAME=ROLE} or {@code
 * NAME=ROLE+ROLE}, separated by commas or line breaks. A {@code #} begins a comment. A scope may
 * follow the roles; see {@link Grant}. A caller has the roles of all entries that match its
 * certificate. If one of them has a scope, those without one do not count. Immutable.
 */
public record AccessPolicy(List<Entry> entries) {
  /** The policy if none is configured. */
  public static final String DEFAULT =
      "/service/metald=consumer,/service/builderd=producer,/operator/*=operator,"
          + "/service/assetmanagerd-cli=operator,/service/*-cli=reader,/client/*=reader,"
          + "anonymous=consumer,/service/assetmanagerd-agent=host";

  private static final Pattern SCOPE_START = Pattern.compile("=[A-Za-z+ ]+\\[ *[a-z]+:");

  /** Names of callers, and their roles. */
  record Entry(NamePattern names, Grant grant) {
    @Override
    public String toString() {
      return names + "=" + grant;
    }
  }

  /** Made by {@link #parse}. */
  public AccessPolicy {
    if (entries.isEmpty()) {
      throw new IllegalArgumentException(
          "the policy has no NAME=ROLE entry, so it would lock out every caller with a certificate");
    }
    entries = List.copyOf(entries);
  }

  /**
   * Reads a policy.
   *
   * @throws IllegalArgumentException with the wrong entry and the reason, or if there is no entry
   */
  public static AccessPolicy parse(String text) {
    return new AccessPolicy(
        text.lines()
            .map(line -> line.replaceFirst("#.*", ""))
            .flatMap(line -> Splitter.on(',').trimResults().omitEmptyStrings().splitToStream(line))
            .map(AccessPolicy::entry)
            .toList());
  }

  private static Entry entry(String text) {
    // Both a name and a scope may contain equals signs.
    Matcher scope = SCOPE_START.matcher(text);
    int equals = scope.find() ? scope.start() : text.lastIndexOf('=');
    if (equals < 1) {
      throw new IllegalArgumentException("\"" + text + "\" is not NAME=ROLE");
    }
    try {
      return new Entry(
          new NamePattern(text.substring(0, equals).strip()),
          Grant.parse(text.substring(equals + 1)));
    } catch (IllegalArgumentException e) {
      throw new IllegalArgumentException("\"" + text + "\": " + e.getMessage(), e);
    }
  }

  /**
   * Reads the roles of a client, separated by {@code +}.
   *
   * @throws IllegalArgumentException if a role is unknown
   */
  static Set<Role> roles(String text) {
    Set<Role> roles = EnumSet.noneOf(Role.class);
    for (String name : Splitter.on('+').trimResults().split(text)) {
      roles.add(
          Arrays.stream(Role.values())
              .filter(role -> role != Role.NODE && text(role).equals(name.toLowerCase(Locale.ROOT)))
              .findFirst()
              .orElseThrow(() ->
                  new IllegalArgumentException(
                      "\"%s\" is not a role; the roles are reader, consumer, producer, operator, host, snapshotter and scheduler"
                          .formatted(name))));
    }
    return roles;
  }

  static String text(Role role) {
    return role.name().toLowerCase(Locale.ROOT);
  }

  /** Writes roles in the form that {@link #roles(String)} reads, in the order of {@link Role}. */
  static String text(Set<Role> roles) {
    return roles.stream().sorted().map(AccessPolicy::text).collect(Collectors.joining("+"));
  }

  /** The roles in the entries without a scope that match these names. */
  Set<Role> roles(CertificateNames names, Optional<String> trustDomain) {
    return rolesIn(matching(names, trustDomain), Optional.empty());
  }

  /** The rights of a caller with these names. */
  Grant grant(CertificateNames names, Optional<String> trustDomain) throws UnknownCallerException {
    return combined(names.first(), matching(names, trustDomain));
  }

  Grant anonymousGrant() throws UnknownCallerException {
    return combined(Caller.ANONYMOUS, ofAnonymous());
  }

  /** The roles without a scope of callers without a certificate, if the node lets them in. */
  public Set<Role> anonymousRoles() {
    return rolesIn(ofAnonymous(), Optional.empty());
  }

  private List<Entry> matching(CertificateNames names, Optional<String> trustDomain) {
    return entries.stream().filter(entry -> entry.names().matches(names, trustDomain)).toList();
  }

  private List<Entry> ofAnonymous() {
    return entries.stream().filter(entry -> entry.names().text().equals(Caller.ANONYMOUS)).toList();
  }

  /** A broad entry, such as one for all readers, must not lift the scope of a narrow one. */
  private static Grant combined(String caller, List<Entry> matching) throws UnknownCallerException {
    List<AccessScope> scopes =
        matching.stream().flatMap(entry -> entry.grant().scope().stream()).distinct().toList();
    if (scopes.size() > 1) {
      throw new UnknownCallerException(
          Status.Code.PERMISSION_DENIED,
          "the policy gives %s the scopes %s and %s, but a caller may have only one"
              .formatted(caller, scopes.get(0), scopes.get(1)));
    }
    Optional<AccessScope> scope = scopes.stream().findAny();
    return new Grant(rolesIn(matching, scope), scope);
  }

  private static Set<Role> rolesIn(List<Entry> matching, Optional<AccessScope> scope) {
    Set<Role> roles = EnumSet.noneOf(Role.class);
    matching.stream()
        .filter(entry -> entry.grant().scope().equals(scope))
        .forEach(entry -> roles.addAll(entry.grant().roles()));
    return roles;
  }

  public boolean grants(Role role) {
    return rolesIn(entries, Optional.empty()).contains(role);
  }

  /** Whether some entries match only if this node has a SPIFFE ID. */
  public boolean needsTrustDomain() {
    return entries.stream().anyMatch(entry -> entry.names().isPath());
  }

  @Override
  public String toString() {
    return entries.stream().map(Entry::toString).collect(Collectors.joining(","));
  }
}
