package dev.assetmanagerd.clustertests.chaos.agent;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.awaitility.Awaitility.await;

import com.google.common.io.Resources;
import dev.assetmanagerd.clustertests.ChildProcess;
import dev.assetmanagerd.clustertests.Node;
import dev.assetmanagerd.clustertests.ProductProgram;
import dev.assetmanagerd.clustertests.TestCluster;
import dev.assetmanagerd.clustertests.chaos.nemesis.PowerLossDisk;
import dev.assetmanagerd.clustertests.network.Shell;
import dev.assetmanagerd.process.FailPoint;
import dev.assetmanagerd.testsupport.FreePorts;
import java.io.IOException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.TreeMap;
import java.util.function.Consumer;

/** An agent behind a supervisor that holds its socket and starts it again, as systemd does. */
public final class AgentProcess implements AutoCloseable {
  private static final String PREFIX = "UNKEY_ASSETMANAGERD_";
  private static final Duration WAIT_MAX = Duration.ofMinutes(2);
  private static final Duration POLL = Duration.ofMillis(10);

  private final FreePorts ports = new FreePorts();
  private final int port = ports.next();
  private final List<String> expectedExits = new ArrayList<>();
  private final Path log;
  private final ChildProcess supervisor;

  /** The agent is told of one node, and has to learn the others. */
  public AgentProcess(TestCluster cluster, Path directory, Map<String, String> options)
      throws IOException {
    this(cluster, directory, options, ProductProgram.agent(), true);
  }

  /** Starts an agent that does not need Python. It cannot be restarted. */
  public static AgentProcess unsupervised(TestCluster cluster, Path directory) throws IOException {
    return new AgentProcess(cluster, directory, Map.of(), ProductProgram.agent(), false);
  }

  AgentProcess(
      TestCluster cluster,
      Path directory,
      Map<String, String> options,
      List<String> program,
      boolean supervised)
      throws IOException {
    Node seed = cluster.nodes().getFirst();
    Map<String, String> environment = new TreeMap<>();
    Map.of(
            "AGENT_NODES",
            seed.apiAddress(),
            "CLUSTER_ID",
            cluster.environment(seed).getOrDefault(PREFIX + "CLUSTER_ID", ""),
            "HOST_ID",
            directory.getFileName().toString(),
            "AGENT_DIR",
            directory.toString(),
            "PREPARE_ROOTS",
            cluster.jailerDirectory().toString(),
            "AGENT_PEER_ADDRESS",
            "127.0.0.1:" + ports.next(),
            "TLS_MODE",
            "disabled",
            "LOG_FORMAT",
            "text",
            "OTEL_ENABLED",
            "false",
            "OTEL_PROMETHEUS_PORT",
            Integer.toString(ports.next()))
        .forEach((name, value) -> environment.put(PREFIX + name, value));
    options.forEach((name, value) -> environment.put(PREFIX + name, value));
    List<String> command = new ArrayList<>();
    if (supervised) {
      String script = Resources.toString(Resources.getResource("hold-socket.py"), UTF_8);
      command.addAll(List.of("python3", "-c", script, "" + port));

    } else {
      environment.put(PREFIX + "AGENT_PORT", Integer.toString(port));
    }
    command.addAll(program);
    log = directory.resolveSibling(directory.getFileName() + ".log");
    supervisor = ChildProcess.start("agent", command, environment, log);
  }

  public URI uri() {
    return URI.create("http://127.0.0.1:" + port);
  }

  public void awaitListening() {
    await("the agent listens")
        .atMost(WAIT_MAX)
        .until(() -> !supervisor.isRunning() || Files.readString(log).contains(" listens on "));
  }

  /** Sends SIGTERM, and returns when the process is gone. */
  void terminate() {
    end(ProcessHandle::destroy, 0);
  }

  /** Sends SIGKILL, and returns when the process is gone. */
  void kill() {
    end(ProcessHandle::destroyForcibly, -9);
  }

  /** A change to the agent's files. */
  interface Change {
    void make() throws IOException;
  }

  /** Freezes the agent, makes the changes, and kills it. Only its next start sees them. */
  void killAfter(List<Change> changes) throws IOException {
    Shell.run(List.of("sh", "-c", "kill -STOP " + awaitProcess().pid()));
    try {
      for (Change change : changes) {
        change.make();
      }
    } finally {
      kill();
    }
  }

  /** Kills the agent while its disk loses all unflushed data. It starts when the disk is back. */
  void cutPower(PowerLossDisk disk) {
    ProcessHandle agent = awaitProcess();
    Path status = Path.of("/proc/" + agent.pid() + "/status");
    Shell.run(List.of("sh", "-c", "kill -STOP " + supervisor.pid() + " " + agent.pid()));
    try {
      disk.lose(() -> {
        agent.destroyForcibly();
        // It remains a zombie while its supervisor is stopped.
        await("the agent closes its files")
            .atMost(WAIT_MAX)
            .pollInterval(POLL)
            .until(() ->
                Files.readAllLines(status)
                    .containsAll(List.of("State:\tZ (zombie)", "Threads:\t1")));
      });
      expectedExits.add("exit code -9");
    } finally {
      Shell.run(List.of("sh", "-c", "kill -CONT " + supervisor.pid()));
    }
  }

  /** Orders an action at a fail point, until the returned file is deleted. */
  static Path order(String action, FailPoint point, Path failPoints) throws IOException {
    return Files.move(
        Files.writeString(Path.of(failPoints + ".order"), action), failPoints.resolve(point.id()));
  }

  /** Waits until the agent has ended at a fail point, which it has the given directory for. */
  void haltAt(FailPoint point, Path failPoints) throws IOException {
    ProcessHandle agent = awaitProcess();
    Path order = order("halt", point, failPoints);
    await("the agent reaches " + point.id())
        .atMost(WAIT_MAX)
        .pollInterval(POLL)
        .until(() -> !agent.isAlive());
    expectedExits.add("exit code 137");
    Files.delete(order);
    Files.delete(failPoints.resolve(point.id() + ".hit"));
  }

  private void end(Consumer<ProcessHandle> signal, int exitCode) {
    ProcessHandle agent = awaitProcess();
    signal.accept(agent);
    expectedExits.add("exit code " + exitCode);
    await("the agent ends").atMost(WAIT_MAX).pollInterval(POLL).until(() -> !agent.isAlive());
  }

  private ProcessHandle awaitProcess() {
    return await("the agent runs")
        .atMost(WAIT_MAX)
        .pollInterval(POLL)
        .until(
            () -> ProcessHandle.of(supervisor.pid()).flatMap(own -> own.children().findAny()),
            Optional::isPresent)
        .orElseThrow();
  }

  /** Fails if the agent has ended by itself, or not in order after SIGTERM. */
  void assertNoCrash() throws IOException {
    List<String> lines = Files.readAllLines(log);
    List<String> exits = lines.stream().filter(line -> line.startsWith("exit code ")).toList();
    if (!supervisor.isRunning() || !exits.equals(expectedExits)) {
      throw new AssertionError(
          "the agent has ended with %s instead of %s\n%s"
              .formatted(
                  exits,
                  expectedExits,
                  String.join("\n", lines.subList(Math.max(0, lines.size() - 20), lines.size()))));
    }
  }

  /** The agent dies with its supervisor. */
  @Override
  public void close() {
    supervisor.close();
    ports.close();
  }
}
