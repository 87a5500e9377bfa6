package dev.assetmanagerd.clustertests.bench;

import com.google.common.base.Stopwatch;
import dev.assetmanagerd.clustertests.ChildProcess;
import dev.assetmanagerd.clustertests.Encryption;
import dev.assetmanagerd.clustertests.Node;
import dev.assetmanagerd.clustertests.TestCluster;
import dev.assetmanagerd.clustertests.network.Host;
import dev.assetmanagerd.clustertests.network.Loopback;
import dev.assetmanagerd.config.ConfigurationException;
import dev.assetmanagerd.prefetch.v1.ListHostsRequest;
import dev.assetmanagerd.prefetch.v1.PrefetchServiceGrpc;
import java.io.IOException;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.awaitility.Awaitility;

/** The agents of a cluster: many light ones, and a few processes. They keep their files. */
final class Agents implements AutoCloseable {
  private static final int REAL = 3;
  private static final Duration PATIENCE = Duration.ofMinutes(3);
  private static final String PREFIX = "UNKEY_ASSETMANAGERD_";

  private final TestCluster cluster;
  private final Path directory;
  private final int count;
  private final String launcher;
  private final Loopback network = new Loopback();
  private final int lightPort = network.newHost("light").apiPort();
  private final List<Host> realHosts =
      IntStream.range(0, REAL).mapToObj(i -> network.newHost("real-" + i)).toList();
  private final List<ChildProcess> real = new ArrayList<>();
  private final List<LightAgent> light = new ArrayList<>();

  /** Starts nothing yet. */
  Agents(TestCluster cluster, Path directory, int count) {
    this(cluster, directory, count, System.getProperty("bench.launcher.new"));
  }

  Agents(TestCluster cluster, Path directory, int count, String launcher) {
    this.launcher = launcher;
    this.cluster = cluster;
    this.directory = directory;
    this.count = count;
  }

  int count() {
    return count;
  }

  List<LightAgent> light() {
    return List.copyOf(light);
  }

  /** The host of the first real agent. */
  Host first() {
    return realHosts.getFirst();
  }

  /** The directory with an agent's state, its cache and its VMs. */
  Path home(Host host) {
    return directory.resolve(host.name());
  }

  Path jails(Host host) {
    return home(host).resolve("jails");
  }

  /** Starts all agents, and waits until they have settled at the followers. */
  void start() throws ConfigurationException, IOException {
    Stopwatch since = Stopwatch.createStarted();
    for (Host host : realHosts) {
      real.add(startReal(host));
    }
    for (int i = REAL; i < count; i++) {
      light.add(startLight("light-" + i, i, Map.of()));
    }
    awaitAtFollowers("", count, since);
  }

  /** Nodes also list the reports from before a restart of the agents, which do not count. */
  private void awaitAtFollowers(String prefix, int wanted, Stopwatch sinceStart) {
    Node leader = cluster.leader();
    var hosts = PrefetchServiceGrpc.newBlockingStub(leader.channel());
    Awaitility.await(wanted + " agents report to followers")
        .atMost(PATIENCE)
        .pollInterval(Duration.ofMillis(500))
        .until(
            () ->
                hosts.listHosts(ListHostsRequest.getDefaultInstance()).getAgentsList().stream()
                    .filter(agent -> agent.getId().startsWith(prefix))
                    .filter(agent -> agent.getSilentMillis() < sinceStart.elapsed().toMillis())
                    .filter(agent -> !agent.getNodeId().equals(leader.id()))
                    .count(),
            found -> found == wanted);
  }

  /** Starts one more light agent, which the caller must close. */
  LightAgent startExtra(String id, Map<String, String> settings)
      throws ConfigurationException, IOException {
    Stopwatch since = Stopwatch.createStarted();
    LightAgent agent = startLight(id, count, settings);
    awaitAtFollowers(id, 1, since);
    return agent;
  }

  private LightAgent startLight(String id, int number, Map<String, String> settings)
      throws ConfigurationException, IOException {
    String address = "127.1.%d.%d:%d".formatted(number / 250, 1 + number % 250, lightPort);
    return new LightAgent(environment(id, address, settings));
  }

  /** Starts an agent with the launcher, and waits until it is ready. The caller must close it. */
  ChildProcess startReal(Host host) throws IOException {
    return startReal(host, Encryption.NONE, Map.of());
  }

  ChildProcess startReal(Host host, Encryption encryption, Map<String, String> settings)
      throws IOException {
    Map<String, String> own = new HashMap<>(settings);
    own.putAll(encryption.settings(host.name()));
    own.put("AGENT_PORT", Integer.toString(host.apiPort()));
    own.put("OTEL_PROMETHEUS_PORT", Integer.toString(host.metricsPort()));
    Path log = directory.resolve(host.name() + ".log");
    ChildProcess process =
        ChildProcess.start(
            host.name(),
            List.of(launcher, "agent"),
            environment(host.name(), host.raftAddress(), own),
            log);
    HttpRequest ready =
        HttpRequest.newBuilder(
                URI.create(encryption.scheme() + "://" + host.apiAddress() + "/readyz"))
            .build();
    HttpClient http =
        encryption.secure(HttpClient.newBuilder().version(HttpClient.Version.HTTP_1_1)).build();
    Awaitility.await(host.name() + " is ready; see " + log)
        .atMost(PATIENCE)
        .pollInterval(Duration.ofMillis(25))
        .failFast(() -> !process.isRunning())
        .ignoreExceptionsInstanceOf(IOException.class)
        .until(() -> http.send(ready, HttpResponse.BodyHandlers.discarding()).statusCode() == 200);
    return process;
  }

  private Map<String, String> environment(String id, String peerAddress, Map<String, String> own)
      throws IOException {
    Path home = directory.resolve(id);
    Map<String, String> settings = new HashMap<>(own);
    settings.put("HOST_ID", id);
    settings.put("CLUSTER_ID", "cluster-tests");
    settings.put(
        "AGENT_NODES",
        cluster.nodes().stream().map(Node::apiAddress).collect(Collectors.joining(",")));
    settings.put("AGENT_PEER_ADDRESS", peerAddress);
    settings.put("AGENT_DIR", home.toString());
    settings.put("PREPARE_ROOTS", Files.createDirectories(home.resolve("jails")).toString());
    settings.putIfAbsent("TLS_MODE", "disabled");
    settings.putIfAbsent("OTEL_ENABLED", "false");
    return settings.entrySet().stream()
        .collect(Collectors.toMap(setting -> PREFIX + setting.getKey(), Map.Entry::getValue));
  }

  /** Stops all agents. They can be started again. */
  void stop() {
    real.forEach(ChildProcess::close);
    real.clear();
    light.parallelStream().forEach(LightAgent::close);
    light.clear();
  }

  @Override
  public void close() {
    stop();
    network.close();
  }

  Host get(int number) {
    return number < REAL ? realHosts.get(number) : network.newHost("real-" + number);
  }
}
