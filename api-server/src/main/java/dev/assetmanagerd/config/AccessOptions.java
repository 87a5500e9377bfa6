package dev.assetmanagerd.config;

import dev.assetmanagerd.access.AccessPolicy;
import java.nio.file.Path;
import java.util.List;

/** The options for callers and their roles. */
final class AccessOptions {
  static final Option<AccessPolicy> ACCESS_POLICY =
      Option.of(
          "ACCESS_POLICY",
          OptionTypes.ACCESS_POLICY,
          AccessPolicy.DEFAULT,
          "Roles of callers with certificates: `NAME=ROLE+ROLE,…`. A name is a URI such as a SPIFFE"
              + " ID (its path is enough in this node's own trust domain), a DNS name, or `CN=…`."
              + " All other certificates are refused.");
  static final Option<Path> ACCESS_POLICY_FILE =
      Option.of(
          "ACCESS_POLICY_FILE",
          OptionTypes.PATH,
          null,
          "File that replaces ACCESS_POLICY, with one entry per line. The node reads it again when"
              + " it changes.");

  static final Option<Path> ACCESS_TOKENS_FILE =
      Option.of(
          "ACCESS_TOKENS_FILE",
          OptionTypes.PATH,
          null,
          "File with the hashes and roles of tokens, for callers without a certificate."
              + " `assetmanagerd token create` prints its lines. The node reads it again when it"
              + " changes. Not set: there are no tokens.");

  static final Option<Boolean> ALLOW_ANONYMOUS =
      Option.of(
          "ALLOW_ANONYMOUS",
          OptionTypes.BOOL,
          "false",
          "Whether callers over TLS may have neither a certificate nor a token. They get the roles"
              + " of `anonymous` in the policy. A node that is alone then needs no TLS_CA_FILE.");
  static final Option<List<String>> CORS_ORIGINS =
      Option.of(
          "CORS_ORIGINS",
          OptionTypes.ORIGINS,
          "none",
          "Origins of web pages whose scripts may call the API, such as"
              + " `https://console.example.com`, separated by commas. `none`: no page may.");

  static final Option<Boolean> CONSOLE_ENABLED =
      Option.of(
          "CONSOLE_ENABLED",
          OptionTypes.BOOL,
          "true",
          "Whether the node serves the web console at `/console/` on the port of the API.");

  static final List<Option<?>> ALL =
      List.of(
          ACCESS_POLICY,
          ACCESS_POLICY_FILE,
          ACCESS_TOKENS_FILE,
          ALLOW_ANONYMOUS,
          CORS_ORIGINS,
          CONSOLE_ENABLED);

  private AccessOptions() {}
}
