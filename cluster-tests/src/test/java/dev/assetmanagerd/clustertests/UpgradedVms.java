package dev.assetmanagerd.clustertests;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import dev.assetmanagerd.testsupport.FakeFirecracker;
import dev.assetmanagerd.testsupport.FreePorts;
import dev.assetmanagerd.testsupport.TestJvm;
import java.io.IOException;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.UUID;
import org.jspecify.annotations.Nullable;

/** The agents and VMs of {@link RollingUpgradeTest}. Each resume compares all bytes. */
final class UpgradedVms implements AutoCloseable {
  private static final int PAGE = 4096;
  private static final int PAGES = 256;

  /** Enough for layered packs. */
  private static final int LARGE_PAGES = 512;

  private final TestCluster cluster;
  private final Path work;
  private final Path oldTree;
  private final FreePorts ports = new FreePorts();
  private final Random random = new Random(1);
  private final byte[] kernel = bytes(PAGE);
  private final Agent upgraded = new Agent("upgraded");
  private final Agent alwaysOld = new Agent("old");
  private final Agent alwaysNew = new Agent("new");

  private final Vm stored = new Vm("stored");
  private final Vm traveller = new Vm("traveller");
  private final Vm running = new Vm("running");
  private final Vm large = new Vm("large", LARGE_PAGES);

  UpgradedVms(TestCluster cluster, Path work, Path oldTree) {
    this.cluster = cluster;
    this.work = work;
    this.oldTree = oldTree;
  }

  void storeWithTheOldRelease() throws IOException {
    upgraded.startOld();
    alwaysOld.startOld();
    alwaysNew.startNew();
    Cli.ok(
        cluster.nodes(),
        "asset upload --type disk-image --id file " + Files.write(work.resolve("file"), kernel));
    Cli.ok(cluster.nodes(), "set create vmlinux=file disk=file --shared vmlinux --id image");
    List.of(upgraded, alwaysOld, alwaysNew).forEach(Agent::awaitReady);

    stored.bootAndSave(upgraded, " --release");
    traveller.bootAndSave(alwaysOld, " --release");
    running.bootAndSave(upgraded, "");
    running.saveOwnSnapshot();
    killWithAPendingSave();
  }

  private void killWithAPendingSave() throws IOException {
    cluster.nodes().forEach(cluster::pause);
    try {
      running.saveDiff(" --no-wait");
      assertThat(upgraded.ok("vm pending")).contains(running.name);
      upgraded.kill();
    } finally {
      cluster.nodes().forEach(cluster::resume);
    }
    cluster.awaitReady();
  }

  /** Returns the URLs of an agent of each release. Both run throughout the upgrade. */
  List<URI> steadyAgents() {
    return List.of(
        URI.create("http://127.0.0.1:" + alwaysOld.port),
        URI.create("http://127.0.0.1:" + alwaysNew.port));
  }

  /** Each release resumes what the other has paused. */
  void pauseOnBothReleases() throws IOException {
    for (Agent agent : List.of(alwaysOld, alwaysNew)) {
      agent.awaitReady();
      traveller.resume(agent);
      traveller.saveDiff(" --release");
    }
  }

  void assertOldAgentResumesLayers() throws IOException {
    large.bootAndSave(alwaysNew, "");
    large.saveDiff(" --release");
    large.resume(alwaysOld);
    large.saveDiff(" --release");
  }

  /** Each release adds layers to those of the other, also after the level was raised. */
  void assertBothReleasesShareLayers() throws IOException {
    for (Agent agent : List.of(alwaysNew, alwaysOld)) {
      large.resume(agent);
      large.saveDiff(" --release");
    }
    large.resume(upgraded);
  }

  /** The new agent takes over the running guest of the old one, and its pending save. */
  void upgradeAnAgent() throws IOException {
    upgraded.startNew();
    upgraded.awaitReady();
    upgraded.ok("vm wait " + running.name);
    running.saveOwnSnapshot();
    stored.resume(upgraded);
  }

  /** The guests keep running while their agent is downgraded, and upgraded again. */
  void saveAcrossADowngrade() throws IOException {
    running.saveDiff("");
    traveller.resume(upgraded);
    killWithAPendingSave();

    upgraded.startOld();
    upgraded.awaitReady();
    traveller.saveDiff(" --release");
    running.saveDiff("");
    traveller.resume(alwaysNew);

    upgraded.kill();
    upgraded.startNew();
    upgraded.awaitReady();
    running.saveDiff(" --release");
    running.resume(alwaysOld);
  }

  private Path newDirectory() {
    return cluster.jailerDirectory().resolve(UUID.randomUUID().toString());
  }

  private byte[] bytes(int count) {
    byte[] bytes = new byte[count];
    random.nextBytes(bytes);
    return bytes;
  }

  @Override
  public void close() {
    List.of(upgraded, alwaysOld, alwaysNew).forEach(Agent::kill);
    ports.close();
  }

  /** Writes what a guest and Firecracker would write, and remembers it. */
  private final class Vm {
    private final String name;
    private final byte[] memory;
    private final Map<String, byte[]> files;
    private Agent agent = upgraded;
    private Path directory = Path.of("");

    Vm(String name) {
      this(name, PAGES);
    }

    Vm(String name, int pages) {
      this.name = name;
      this.memory = bytes(pages * PAGE);
      this.files = new HashMap<>(Map.of("vmlinux", kernel, "memory", memory));
    }

    void bootAndSave(Agent host, String options) throws IOException {
      host.ok("vm create " + name + " --from image");
      prepare(host);
      saveDiff(options);
    }

    void saveDiff(String options) throws IOException {
      byte[] loaded = memory.clone();
      int page = run();
      try (var vmm = new FakeFirecracker(directory, "api.socket", loaded)) {
        vmm.attach("disk");
        vmm.state = files.get("state");
        vmm.write(page, Arrays.copyOfRange(memory, page, page + PAGE));
        agent.ok("vm save " + name + " --socket api.socket --allow-diff" + options);
      }
    }

    void saveOwnSnapshot() throws IOException {
      writeDiskAndState();
      Path full = Files.write(directory.resolve("full"), memory);
      agent.ok("vm save " + name + " memory=full state --assume-consistent");
      Files.deleteIfExists(full);
    }

    void resume(Agent host) {
      prepare(host);
      files.forEach((file, bytes) ->
          assertThat(directory.resolve(file)).as("%s of %s", file, name).hasBinaryContent(bytes));
    }

    private void prepare(Agent host) {
      agent = host;
      directory = newDirectory();
      agent.ok("vm prepare " + name + " --monitor firecracker --target " + directory);
    }

    /** Changes the disk, the state and a page of the memory, and returns the page's offset. */
    private int run() throws IOException {
      files.put("state", bytes(PAGE));
      files.put("disk", bytes(PAGE));
      Files.write(directory.resolve("disk"), files.get("disk"));
      int at = random.nextInt(PAGES) * PAGE;
      System.arraycopy(bytes(PAGE), 0, memory, at, PAGE);
      return at;
    }

    private void writeDiskAndState() throws IOException {
      for (String file : List.of("disk", "state")) {
        byte[] bytes = bytes(PAGE);
        files.put(file, bytes);
        Files.write(directory.resolve(file), bytes);
      }
    }
  }

  private final class Agent {
    private final String id;
    private final int port = ports.next();
    private @Nullable ChildProcess process;

    Agent(String id) {
      this.id = id;
    }

    void startOld() {
      List<String> command =
          new ArrayList<>(ProductProgram.command(List.of(TestJvm.QUICK), List.of("agent")));
      command.set(command.indexOf("-cp") + 1, ProductProgram.classPathOf(oldTree));
      start(command);
    }

    void startNew() {
      start(ProductProgram.agent());
    }

    private void start(List<String> command) {
      Map<String, String> environment = new HashMap<>();
      Map.of(
              "AGENT_NODES",
              Cli.endpoints(cluster.nodes()),
              "CLUSTER_ID",
              "cluster-tests",
              "HOST_ID",
              id,
              "AGENT_DIR",
              work.resolve(id).toString(),
              "AGENT_PORT",
              Integer.toString(port),
              "AGENT_PEER_ADDRESS",
              "127.0.0.1:" + ports.next(),
              "PREPARE_ROOTS",
              cluster.jailerDirectory().toString(),
              "TLS_MODE",
              "disabled",
              "OTEL_ENABLED",
              "false",
              "OTEL_PROMETHEUS_PORT",
              Integer.toString(ports.next()))
          .forEach((name, value) -> environment.put(NodeLaunch.PREFIX + name, value));
      process =
          ChildProcess.start(
              id, command, environment, cluster.jailerDirectory().resolveSibling(id + ".log"));
    }

    void awaitReady() {
      await("the agent " + id + " reaches the cluster")
          .atMost(Duration.ofMinutes(2))
          .untilAsserted(() -> ok("set list"));
    }

    @CanIgnoreReturnValue
    String ok(String line) {
      return Cli.ok("127.0.0.1:" + port, line);
    }

    void kill() {
      if (process != null) {
        process.close();
      }
    }
  }
}
