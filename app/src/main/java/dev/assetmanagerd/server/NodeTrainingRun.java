package dev.assetmanagerd.server;

import com.google.common.collect.ObjectArrays;
import com.google.common.io.Closer;
import dev.assetmanagerd.base.Scheduler;
import dev.assetmanagerd.cli.base.ExitCodes;
import dev.assetmanagerd.config.AgentConfig;
import dev.assetmanagerd.config.ConfigPrinter;
import dev.assetmanagerd.config.NodeConfig;
import dev.assetmanagerd.process.FailPoints;
import dev.assetmanagerd.process.Logging;
import dev.assetmanagerd.server.agent.AgentServer;
import dev.assetmanagerd.server.agent.AgentWarmUp;
import dev.assetmanagerd.server.agent.WarmUpCalls;
import dev.assetmanagerd.server.daemon.DaemonCommand;
import dev.assetmanagerd.server.node.NodeServer;
import dev.assetmanagerd.storage.place.ReadyCopies;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.concurrent.Callable;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import java.util.stream.IntStream;

/**
 * Runs three nodes and an agent in this process and makes the usual calls. The launcher archives
 * the classes that this loads and what the JVM has learned about their methods.
 */
public final class NodeTrainingRun {
  private static final int NODES = 3;
  private static final int HOSTS = NODES + 1; // the last has the agent
  private static final int LARGE_ROUNDS = 2 * HOSTS;
  private static final Duration TIMEOUT = Duration.ofMinutes(2);

  /** The rehearsal has the lowest priority, so on a busy host some calls time out. */
  private static final int FAILURES_MAX = 5;

  private NodeTrainingRun() {}

  /** Takes an empty directory, and how often to repeat the frequent calls. */
  public static void main(String[] arguments) {
    try {
      warmUp(Path.of(arguments[0]).toAbsolutePath(), Integer.parseInt(arguments[1]));
    } catch (Exception | Error e) { // other threads would keep the process alive
      System.err.println("assetmanagerd: the rehearsal has failed: " + e);
      System.exit(DaemonCommand.EXIT_FAILED);
    }
    System.exit(0);
  }

  private static void warmUp(Path directory, int rounds) throws Exception {
    Logging.configure("INFO");
    Logging.writeJson();
    var _ = Main.commandLine();
    List<Integer> ports = freePorts();
    List<Callable<NodeServer>> starts = new ArrayList<>();
    for (int node = 0; node < NODES; node++) {
      NodeConfig config = NodeConfig.read(ofNode(directory, node, NODES, ports));
      starts.add(() -> NodeServer.start(config));
    }
    for (Future<NodeServer> node :
        Executors.newCachedThreadPool().invokeAll(starts, TIMEOUT.toSeconds(), TimeUnit.SECONDS)) {
      node.get(0, TimeUnit.SECONDS).firstReady().get(TIMEOUT.toSeconds(), TimeUnit.SECONDS);
    }
    var unusedAgent =
        AgentServer.start(
            AgentConfig.read(ofAgent(directory, ports)), false, FailPoints.off(), new Scheduler());
    AgentWarmUp.run(() -> false);
    Path image = Files.writeString(directory.resolve("image"), "an image");
    Path large = Files.write(directory.resolve("large"), largeImage());
    command(ports, "asset", "upload", image.toString(), "--id=k", "--type=kernel");
    command(ports, "asset", "upload", large.toString(), "--id=large", "--type=rootfs");
    command(
        ports,
        "asset",
        "upload",
        image.toString(),
        "--id=a",
        "--type=rootfs",
        "--label=docker_image=a");
    command(ports, "asset", "prepare", "a", "--target=" + directory.resolve("jails0/vm"));
    command(ports, "cluster", "upgrade");
    command(ports, "set", "create", "k=k", "root=large", "--shared=k", "--shared=root", "--id=set");
    command(ports, "cluster", "status");
    command(ports, "gc", "--dry-run");
    int failures = 0;
    for (int round = 0; round < rounds; round++) {
      int node = round % HOSTS; // two of them are followers
      WarmUpCalls calls = new WarmUpCalls(ports.get(node), round % 5 == 0, null);
      Path jail = directory.resolve("jails" + node + "/firecracker/vm" + round);
      try {
        calls.startPath(round < LARGE_ROUNDS ? "large" : "a", jail);
        calls.frequentCalls();
        if (node == NODES) {
          calls.prepare(jail, "set");
        }
      } catch (IOException e) {
        if (++failures > FAILURES_MAX) {
          throw e;
        }
      }
    }
    for (String page : List.of("/readyz", "/metrics")) {
      WarmUpCalls.read(new WarmUpCalls(ports.get(2 * HOSTS), false, null).open(page));
    }
  }

  /** Returns an image that is large enough for ready copies. */
  static byte[] largeImage() {
    byte[] bytes = new byte[(int) ReadyCopies.LARGE_BYTES];
    Arrays.fill(bytes, (byte) 1);
    return bytes;
  }

  static void command(List<Integer> ports, String... words) throws IOException {
    String[] arguments = ObjectArrays.concat(words, "--endpoint=127.0.0.1:" + ports.getFirst());
    // A rehearsal gets only idle CPU, so on a busy host its first connections time out.
    int code = ExitCodes.UNAVAILABLE;
    for (int attempt = 0; attempt < 10 && code == ExitCodes.UNAVAILABLE; attempt++) {
      code = Main.commandLineFor(arguments).execute(arguments);
    }
    if (code != 0) {
      throw new IOException(String.join(" ", words) + " has failed");
    }
  }

  /** The API ports of all hosts, then their ports for Raft or peers, then those for metrics. */
  static List<Integer> freePorts() throws IOException {
    List<Integer> ports = new ArrayList<>();
    try (Closer all = Closer.create()) {
      while (ports.size() < 3 * HOSTS) {
        ports.add(
            all.register(new ServerSocket(0, 1, InetAddress.getLoopbackAddress())).getLocalPort());
      }
    }
    return ports;
  }

  static Map<String, String> ofNode(Path directory, int node, int nodes, List<Integer> ports)
      throws IOException {
    Map<String, Object> settings = new TreeMap<>();

    settings.put("NODE_ID", "n" + node);
    settings.put(
        "CLUSTER_PEERS",
        IntStream.range(0, nodes)
            .mapToObj(i ->
                "n%d=127.0.0.1:%d/127.0.0.1:%d".formatted(i, ports.get(HOSTS + i), ports.get(i)))
            .collect(Collectors.joining(",")));
    settings.put("ADDRESS", "127.0.0.1");
    settings.put("RAFT_ADDRESS", "127.0.0.1");
    settings.put("PORT", ports.get(node));
    settings.put("DATA_DIR", directory.resolve("data" + node));
    settings.put("DATABASE_PATH", directory.resolve("assets.db"));
    settings.put("CACHE_DIR", directory.resolve("cache" + node));
    settings.put("LOCAL_STORAGE_PATH", directory.resolve("blobs"));
    settings.put("BUILDERD_ENABLED", false);
    settings.put("IMAGE_CHECK", "warn");
    settings.put("DEFAULT_KERNEL", "none");
    return environment(settings, directory, node, ports);
  }

  static Map<String, String> ofAgent(Path directory, List<Integer> ports) throws IOException {
    Map<String, Object> settings = new TreeMap<>();
    settings.put("HOST_ID", "host");
    settings.put("AGENT_NODES", "127.0.0.1:" + ports.getFirst());
    settings.put("AGENT_PORT", ports.get(NODES));
    settings.put("AGENT_PEER_ADDRESS", "127.0.0.1:" + ports.get(HOSTS + NODES));
    settings.put("AGENT_DIR", directory.resolve("agent"));
    return environment(settings, directory, NODES, ports);
  }

  /** Adds the settings that nodes and agents share. */
  private static Map<String, String> environment(
      Map<String, Object> settings, Path directory, int host, List<Integer> ports)
      throws IOException {
    settings.put("OTEL_PROMETHEUS_INTERFACE", "127.0.0.1");
    settings.put("OTEL_PROMETHEUS_PORT", ports.get(2 * HOSTS + host));
    settings.put("PREPARE_ROOTS", Files.createDirectories(directory.resolve("jails" + host)));
    settings.put("TLS_MODE", "disabled");
    settings.put("OTEL_ENABLED", false);

    Map<String, String> environment = new TreeMap<>();
    settings.forEach(
        (name, value) -> environment.put(ConfigPrinter.variable(name), value.toString()));
    return environment;
  }
}
