package dev.assetmanagerd.config;

import dev.assetmanagerd.packing.PackSizeThresholds;
import dev.assetmanagerd.settings.AgentSettings;
import java.io.IOException;
import java.net.InetAddress;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * The configuration of an agent.
 *
 * @param common what it shares with nodes; options that only nodes have are at their defaults
 */
public record AgentConfig(
    AgentSettings settings, Optional<HostPort> peerAddress, NodeConfig common) {
  private static final int METRICS_PORT = 9468;

  /** Single options of groups that are otherwise for nodes. */
  static final List<Option<?>> SHARED_OPTIONS =
      List.of(
          ServerOptions.SHUTDOWN_TIMEOUT,
          ClusterOptions.CLUSTER_ID,
          StorageOptions.CACHE_DIR,
          StorageOptions.MAX_CACHE_SIZE,
          StorageOptions.CACHE_PEERS,
          StorageOptions.DOWNLOAD_CONCURRENCY,
          StorageOptions.DOWNLOAD_TIMEOUT,
          StorageOptions.SCRUB_RATE,
          StorageOptions.SCRUB_INTERVAL);

  static final List<OptionGroup> SHARED_GROUPS =
      List.of(
          LogOptions.ALL,
          LimitOptions.ALL,
          PrepareOptions.ALL,
          RolloutOptions.ALL,
          TlsOptions.ALL,
          AccessOptions.ALL,
          TelemetryOptions.ALL);

  static final List<OptionGroup> GROUPS =
      Stream.concat(
              Stream.of(AgentOptions.ALL, OptionGroup.of(SHARED_OPTIONS)), SHARED_GROUPS.stream())
          .toList();

  /** Whether these variables are meant for an agent. */
  public static boolean isIn(Map<String, String> environment) {
    return environment.containsKey(AgentOptions.AGENT_NODES.variable());
  }

  public static AgentConfig read(Map<String, String> environment) throws ConfigurationException {
    return read(environment, PackSizeThresholds.USUAL);
  }

  /** The same with other thresholds, which no option sets. */
  public static AgentConfig read(Map<String, String> environment, PackSizeThresholds packSizes)
      throws ConfigurationException {
    OptionValues values = OptionValues.read(environment, GROUPS);
    check(values);
    values.requireValid();
    Path directory = values.get(AgentOptions.AGENT_DIR);
    values.byDefault(StorageOptions.CACHE_DIR, directory.resolve("cache"));
    // New calls wait while the agent stops, and metald waits 10 s.
    values.byDefault(ServerOptions.SHUTDOWN_TIMEOUT, Duration.ofSeconds(5));
    values.byDefault(TelemetryOptions.OTEL_PROMETHEUS_PORT, METRICS_PORT);
    values.byDefault(ClusterOptions.NODE_ID, values.get(AgentOptions.HOST_ID));
    values.byDefault(ServerOptions.ADDRESS, values.get(AgentOptions.AGENT_ADDRESS));
    values.byDefault(ServerOptions.PORT, values.get(AgentOptions.AGENT_PORT));

    Optional<HostPort> peerAddress = values.find(AgentOptions.AGENT_PEER_ADDRESS);
    AgentSettings settings =
        new AgentSettings(
            values.get(AgentOptions.HOST_ID),
            values.get(ClusterOptions.CLUSTER_ID),
            values.get(AgentOptions.AGENT_NODES).stream().map(HostPort::toString).toList(),
            values.get(AgentOptions.AGENT_PORT),
            values.get(PrepareOptions.PREPARE_ROOTS),
            peerAddress.map(HostPort::toString).orElse(""),
            directory,
            values.get(AgentOptions.OFFLINE_STARTS),
            values.get(AgentOptions.OFFLINE_LEASES),
            values.get(AgentOptions.READ_MAX_AGE),
            values.get(AgentOptions.SNAPSHOT_UPLOADS),
            values.get(AgentOptions.VMM_TIMEOUT),
            values.get(AgentOptions.PACK_THREADS),
            packSizes,
            values.get(AccessOptions.CONFINE_VMS),
            StorageOptions.cache(values),
            PrepareOptions.read(values),
            RolloutOptions.prefetch(values));
    return new AgentConfig(settings, peerAddress, new NodeConfig(values, Optional.empty()));
  }

  private static void check(OptionValues values) {
    if (values.isMissing(AgentOptions.AGENT_NODES)) {
      values.refuse(
          "%s is not set; an agent needs the address of a node, such as 10.0.0.1:8083",
          AgentOptions.AGENT_NODES);
    }
    if (values.isMissing(AgentOptions.HOST_ID)) {
      try {
        values.byDefault(AgentOptions.HOST_ID, OptionTypes.NAME.parse(hostName()));
      } catch (IOException | IllegalArgumentException e) {
        values.refuse(
            "%s is not set, and the host's name cannot be used instead, because it is not" + " %s",
            AgentOptions.HOST_ID, OptionTypes.NAME.rule());
      }
    }
    TlsOptions.check(values);
    AccessOptions.check(values);
    // An agent's own certificate says nothing about those of the nodes.
    if (values.find(TlsOptions.TLS_MODE).filter(mode -> mode != TlsMode.DISABLED).isPresent()
        && values.isMissing(TlsOptions.TLS_PEER_NAMES)) {
      values.refuse(
          "%s is not disabled, so an agent needs %s: the names in the nodes' certificates",
          TlsOptions.TLS_MODE, TlsOptions.TLS_PEER_NAMES);
    }
  }

  /** The kernel's name needs no lookup, which could hang while DNS is down. */
  public static String hostName() throws IOException {
    Path file = Path.of("/proc/sys/kernel/hostname");
    return Files.exists(file)
        ? Files.readString(file).strip()
        : InetAddress.getLocalHost().getHostName();
  }
}
