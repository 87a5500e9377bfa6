package dev.assetmanagerd.setup;

import com.linecorp.armeria.client.ClientFactory;
import com.linecorp.armeria.client.ClientTlsConfig;
import dev.assetmanagerd.access.AccessControl;
import dev.assetmanagerd.access.CredentialExpiry;
import dev.assetmanagerd.base.Scheduler;
import dev.assetmanagerd.client.Endpoint;
import dev.assetmanagerd.config.AccessOptions;
import dev.assetmanagerd.config.AgentOptions;
import dev.assetmanagerd.config.BuilderdOptions;
import dev.assetmanagerd.config.HostPort;
import dev.assetmanagerd.config.NodeConfig;
import dev.assetmanagerd.config.Option;
import dev.assetmanagerd.config.ServerOptions;
import dev.assetmanagerd.config.TlsMode;
import dev.assetmanagerd.config.TlsOptions;
import dev.assetmanagerd.telemetry.Metrics;
import dev.assetmanagerd.tls.ConnectionSecurity;
import dev.assetmanagerd.tls.FileTlsIdentity;
import dev.assetmanagerd.tls.NodeCertificateNames;
import dev.assetmanagerd.tls.NodeTls;
import dev.assetmanagerd.tls.PeerCertificateRules;
import dev.assetmanagerd.tls.SpiffeIdentity;
import dev.assetmanagerd.tls.SpiffeServerIds;
import dev.assetmanagerd.tls.TlsFileException;
import dev.assetmanagerd.tls.TlsFiles;
import dev.assetmanagerd.tls.TlsIdentity;
import dev.assetmanagerd.tls.TlsIdentitySource;
import dev.assetmanagerd.tls.WorkloadApiException;
import io.netty.handler.ssl.SslContextBuilder;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Clock;
import java.time.Duration;
import java.util.List;
import java.util.Optional;
import java.util.function.Consumer;
import java.util.function.Function;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Secures all connections of a node as {@code TLS_MODE} says. If it cannot, the node does not
 * start.
 */
public final class TlsSetup implements AutoCloseable {
  private static final Logger log = LoggerFactory.getLogger(TlsSetup.class);

  private static final String NEWEST = "TLSv1.3";

  private final NodeConfig config;
  private final Optional<NodeTls> tls;
  private final AccessControlSetup access;
  private final boolean certificateOptional;

  private TlsSetup(Optional<NodeTls> tls, NodeConfig config, Scheduler scheduler)
      throws StartException {
    this.config = config;
    this.tls = tls;
    this.access = new AccessControlSetup(config, tls, scheduler);
    // With files, clients of the single-node daemon have no certificate. A failed handshake could
    // not tell them which setting lets them in.
    this.certificateOptional =
        config.get(TlsOptions.TLS_MODE) == TlsMode.FILE
            || config.get(AccessOptions.ALLOW_ANONYMOUS)
            || config.find(AccessOptions.ACCESS_TOKENS_FILE).isPresent();
  }

  /**
   * Opens the configured certificates, access policy and tokens.
   *
   * @throws StartException if one of them cannot be used; the message names the variable
   */
  public static TlsSetup open(NodeConfig config, Scheduler scheduler) throws StartException {
    return open(config, config.get(TlsOptions.SPIFFE_TIMEOUT), scheduler);
  }

  /**
   * Opens the identity and the access rules of a node.
   *
   * @param timeout how long to wait for a SPIFFE agent
   */
  public static TlsSetup open(NodeConfig config, Duration timeout, Scheduler scheduler)
      throws StartException {
    Optional<NodeTls> tls =
        source(config, timeout, scheduler).map(source -> secured(config, source));
    if (tls.isEmpty()) {
      checkPlainText(config);
    }
    try {
      if (config.isOfAgent()
          && tls.isPresent()
          && tls.get().isNode(tls.get().identity().certificate())) {
        throw new StartException(
            "the agent's certificate has a name from %s, so it has the rights of a node; give the agent a certificate of its own, with the role host"
                .formatted(TlsOptions.TLS_PEER_NAMES));
      }
      return new TlsSetup(tls, config, scheduler);
    } catch (StartException e) {
      tls.ifPresent(NodeTls::close);
      throw e;
    }
  }

  private static NodeTls secured(NodeConfig config, TlsIdentitySource source) {
    String oldest = "TLSv" + config.get(TlsOptions.TLS_MIN_VERSION);
    return new NodeTls(
        source,
        rules(config, source.current()),
        Stream.of(NEWEST, oldest).distinct().toList(),
        !config.isOfAgent());
  }

  private static PeerCertificateRules rules(NodeConfig config, TlsIdentity own) {
    List<String> peerNames = config.find(TlsOptions.TLS_PEER_NAMES).orElse(List.of());
    return config.get(TlsOptions.TLS_MODE) == TlsMode.SPIFFE
        ? PeerCertificateRules.bySpiffeId(own.certificate(), peerNames)
        : PeerCertificateRules.byHost(new NodeCertificateNames(peerNames));
  }

  private static Optional<TlsIdentitySource> source(
      NodeConfig config, Duration timeout, Scheduler scheduler) throws StartException {
    return switch (config.get(TlsOptions.TLS_MODE)) {
      case DISABLED -> Optional.empty();
      case FILE -> Optional.of(files(config, scheduler));
      case SPIFFE -> Optional.of(workloadApi(config, timeout));
    };
  }

  private static TlsIdentitySource workloadApi(NodeConfig config, Duration timeout)
      throws StartException {
    missingAgent(config).ifPresent(log::warn);
    try {
      return SpiffeIdentity.open(
          file(config, TlsOptions.SPIFFE_SOCKET), timeout, Clock.systemUTC());
    } catch (WorkloadApiException e) {
      throw new StartException(
          e.getMessage() + missingAgent(config).map(advice -> "; " + advice).orElse(""), e);
    }
  }

  /** Says what to do if the node needs a SPIFFE agent and its socket does not exist. */
  public static Optional<String> missingAgent(NodeConfig config) {
    return config.get(TlsOptions.TLS_MODE) == TlsMode.SPIFFE
            && Files.notExists(config.get(TlsOptions.SPIFFE_SOCKET))
        ? Optional.of(
            ("the SPIFFE socket %s does not exist: start the agent, or set %s or %s;"
                    + " \"assetmanagerd dev\" runs a test cluster")
                .formatted(
                    config.get(TlsOptions.SPIFFE_SOCKET),
                    TlsOptions.SPIFFE_SOCKET,
                    TlsOptions.TLS_MODE))
        : Optional.empty();
  }

  private static TlsIdentitySource files(NodeConfig config, Scheduler scheduler)
      throws StartException {
    TlsFiles.Source own = file(config, TlsOptions.TLS_CERT_FILE);
    try {
      return FileTlsIdentity.open(
          new TlsFiles(
              own,
              file(config, TlsOptions.TLS_KEY_FILE),
              config.find(TlsOptions.TLS_CA_FILE).isEmpty()
                  ? own
                  : file(config, TlsOptions.TLS_CA_FILE)),
          scheduler);
    } catch (TlsFileException e) {
      throw new StartException(String.valueOf(e.getMessage()), e);
    }
  }

  private static TlsFiles.Source file(NodeConfig config, Option<Path> option) {
    return new TlsFiles.Source(option.variable(), config.get(option));
  }

  /** Prevents a node from serving a network without encryption by mistake. */
  public static void checkPlainText(NodeConfig config) throws StartException {
    List<String> hosts =
        Stream.of(
                config.api().host(),
                config
                    .find(AgentOptions.AGENT_PEER_ADDRESS)
                    .map(HostPort::host)
                    .orElse(config.raftAddress()))
            .distinct()
            .filter(host -> !Endpoint.isLoopback(host))
            .toList();
    if (hosts.isEmpty()) {
      return;
    }
    String danger =
        "%s is disabled: whoever reaches %s can read and change everything without authentication"
            .formatted(TlsOptions.TLS_MODE, String.join(" or ", hosts));
    if (!config.get(TlsOptions.ALLOW_PLAIN_TEXT)) {
      throw new StartException(
          "%s; set up TLS, listen only on 127.0.0.1 (%s), or set %s=true to allow it"
              .formatted(
                  danger,
                  config.isOfAgent()
                      ? AgentOptions.AGENT_ADDRESS + " and " + AgentOptions.AGENT_PEER_ADDRESS
                      : ServerOptions.ADDRESS,
                  TlsOptions.ALLOW_PLAIN_TEXT));
    }
    log.warn("{}", danger);
  }

  /** The node's certificate and its rules for those of others; empty if TLS is disabled. */
  public Optional<NodeTls> tls() {
    return tls;
  }

  /** The configuration that this was opened with. */
  public NodeConfig config() {
    return config;
  }

  /** Whether clients can connect without a certificate. Each of their calls is still checked. */
  public boolean isCertificateOptional() {
    return certificateOptional;
  }

  /** Checks the calls of all services, and refuses those that their callers may not make. */
  public AccessControl access() {
    return access.control();
  }

  /** Secures connections to the APIs of other nodes. */
  public ConnectionSecurity toNodes() {
    return tls.map(NodeTls::toNodes).orElse(ConnectionSecurity.PLAIN);
  }

  /** Secures connections to other agents. */
  public ConnectionSecurity toAgents() {
    return tls.map(NodeTls::toKnown).orElse(ConnectionSecurity.PLAIN);
  }

  /** Creates clients for other services; they use TLS if the URL says https. */
  public ClientFactory toServices() {
    return clients(own -> own::client);
  }

  /** Like {@link #toServices}, but with SPIFFE no other workload can pose as builderd. */
  public ClientFactory toBuilderd() {
    Option<List<String>> ids = BuilderdOptions.BUILDERD_SPIFFE_IDS;
    return clients(own -> own.clientOf(new SpiffeServerIds(ids.variable(), config.get(ids))));
  }

  private ClientFactory clients(Function<NodeTls, Consumer<SslContextBuilder>> customizer) {
    if (tls.isEmpty()) {
      return ClientFactory.builder().build();
    }
    return ClientFactory.builder()
        .tlsProvider(
            tls.get().provider(),
            ClientTlsConfig.builder().tlsCustomizer(customizer.apply(tls.get())).build())
        .build();
  }

  /** The node's current certificate; empty if TLS is disabled. */
  public Optional<TlsIdentity> identity() {
    return tls.map(NodeTls::identity);
  }

  /** Shows when certificates and tokens expire. */
  public void registerMetrics(Metrics metrics) {
    identity().ifPresent(any -> metrics.certificate(this::identity));
    metrics.expiries(() ->
        Stream.concat(
            identity().flatMap(CredentialExpiry::ofAuthority).stream(), access().nextExpiries()));
  }

  /** Why other nodes would refuse this one's certificate; empty if they would not. */
  public Optional<String> objection() {
    return tls.flatMap(NodeTls::objection);
  }

  @Override
  public void close() {
    access.close();
    tls.ifPresent(NodeTls::close);
  }
}
