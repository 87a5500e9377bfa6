package dev.assetmanagerd.config;

import dev.assetmanagerd.access.AccessPolicy;
import java.nio.file.Path;
import java.util.List;

/** The options for callers and their roles. */
public final class AccessOptions {
  public static final OptionGroup ALL = new OptionGroup("Who may call what");

  public static final Option<AccessPolicy> ACCESS_POLICY =
      ALL.add("ACCESS_POLICY", OptionTypes.ACCESS_POLICY, AccessPolicy.DEFAULT)
          .help(
              "Roles of callers with certificates: `NAME=ROLE+ROLE,…`. A name is a URI such as a"
                  + " SPIFFE ID (its path is enough in this node's own trust domain), a DNS name,"
                  + " or `CN=…`. All other certificates are refused.");

  public static final Option<Path> ACCESS_POLICY_FILE =
      ALL.add("ACCESS_POLICY_FILE", OptionTypes.PATH)
          .help(
              "File that replaces ACCESS_POLICY, with one entry per line. The node reads it again"
                  + " when it changes.");

  public static final Option<Path> ACCESS_TOKENS_FILE =
      ALL.add("ACCESS_TOKENS_FILE", OptionTypes.PATH)
          .help(
              "File with the hashes and roles of tokens, for callers without a certificate."
                  + " `assetmanagerd token create` prints its lines. The node reads it again when"
                  + " it changes. Not set: there are no tokens.");

  public static final Option<Boolean> ALLOW_ANONYMOUS =
      ALL.add("ALLOW_ANONYMOUS", OptionTypes.BOOL, "false")
          .help(
              "Whether TLS clients may call without a certificate or token. They get the "
                  + "roles of `anonymous` in the policy. A single node then needs no TLS_CA_FILE.");

  public static final Option<Boolean> CONFINE_VMS =
      ALL.add("CONFINE_VMS", OptionTypes.BOOL, "false")
          .help(
              "Whether each host can access only the VMs that a scheduler has assigned to "
                  + "it. Its callers then also need the role snapshotter. Needs TLS. Set it on "
                  + "all nodes and agents.");

  public static final Option<List<String>> CORS_ORIGINS =
      ALL.add("CORS_ORIGINS", OptionTypes.ORIGINS, "none")
          .help(
              "Origins of web pages whose scripts may call the API, such as"
                  + " `https://console.example.com`, separated by commas. `none`: no page may."
                  + " Without TLS, also list each further name under which browsers open the console.");

  public static final Option<Boolean> CONSOLE_ENABLED =
      ALL.add("CONSOLE_ENABLED", OptionTypes.BOOL, "true")
          .help("Whether the node serves the web console at `/console/` on the port of the API.");

  private AccessOptions() {}

  /** Without TLS, nothing proves which host calls. */
  static void check(OptionValues values) {
    if (values.valid(CONFINE_VMS, TlsOptions.TLS_MODE)
        && values.get(CONFINE_VMS)
        && values.get(TlsOptions.TLS_MODE) == TlsMode.DISABLED) {
      values.refuse("%s needs certificates, but %s is disabled", CONFINE_VMS, TlsOptions.TLS_MODE);
    }
  }
}
