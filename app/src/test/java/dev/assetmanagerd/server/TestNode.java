package dev.assetmanagerd.server;

import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import dev.assetmanagerd.backup.BackupRestore;
import dev.assetmanagerd.base.DurableFiles;
import dev.assetmanagerd.config.ConfigPrinter;
import dev.assetmanagerd.config.ConfigurationException;
import dev.assetmanagerd.config.NodeConfig;
import dev.assetmanagerd.registry.FormatLevels;
import dev.assetmanagerd.server.node.NodeServer;
import dev.assetmanagerd.store.StoreOwnership;
import dev.assetmanagerd.testsupport.S3Server;
import java.io.IOException;
import java.io.InputStream;
import java.net.URI;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorCompletionService;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import org.jspecify.annotations.Nullable;

/**
 * A node in the test's process. {@link Servers} makes those that a test starts; the constructor
 * alone gives a valid configuration.
 */
public final class TestNode extends TestServer<TestNode> {
  private static final Duration PATIENCE = Duration.ofMinutes(2);

  /** Nothing listens here, whatever else runs on the machine. */
  private static final String NO_BUILDERD = "https://localhost:" + PORTS.next();

  private final Path store;
  private volatile @Nullable NodeServer server;
  private boolean mayTerminate;

  /** Takes effect at the next start. */
  public Duration storePoll = StoreOwnership.POLL_INTERVAL;

  public TestNode(Path directory) {
    this(directory, "n1", directory.resolve("blobs"));
  }

  TestNode(Path directory, String id, Path store) {
    super(directory, id);
    this.store = store;
    resetOptions();
  }

  @Override
  void setDefaults() {
    set("ADDRESS", "127.0.0.1");
    set("PORT", port);
    set("NODE_ID", id);
    set("CLUSTER_PEERS", peer());
    set("DATA_DIR", directory.resolve("data"));
    set("LOCAL_STORAGE_PATH", store);
    set("CACHE_DIR", directory.resolve("cache"));
    set("BUILDERD_ENDPOINT", NO_BUILDERD);
    // Tests copy the store, and count its files and requests.
    set("BACKUP_IN_STORE", false);
    // Scrubbing begins at a random time, and could find a test's damage before the test does.
    set("SCRUB_RATE", 0);
    set("IMAGE_CHECK", "warn"); // most tests use text in the place of images
  }

  /**
   * A node that starts alone gets a long election timeout. It has no election to wait for, but
   * would step down if its JVM paused for longer than the timeout.
   */
  @Override
  public Map<String, String> environment() {
    Map<String, String> environment = super.environment();
    if (!environment.getOrDefault(ConfigPrinter.variable("CLUSTER_PEERS"), "").contains(",")
        && !environment.containsKey(ConfigPrinter.variable("CLUSTER_JOIN"))) {
      environment.putIfAbsent(ConfigPrinter.variable("ELECTION_TIMEOUT_MAX"), "20s");
    }
    return environment;
  }

  /** The node's entry in CLUSTER_PEERS. */
  String peer() {
    return "%s=127.0.0.1:%d/%s".formatted(id, raftPort, address());
  }

  /** Makes a single node tell its clients to use this address, such as that of a relay. */
  @CanIgnoreReturnValue
  TestNode advertise(String address) {
    return set("CLUSTER_PEERS", peer().replace(address(), address));
  }

  @CanIgnoreReturnValue
  TestNode useBucket(URI endpoint, String bucket) {
    return set("STORAGE_BACKEND", "s3")
        .set("S3_ENDPOINT", endpoint)
        .set("S3_BUCKET", bucket)
        .set("S3_ACCESS_KEY_ID", S3Server.KEY)
        .set("S3_SECRET_ACCESS_KEY", S3Server.SECRET);
  }

  public NodeConfig config() throws ConfigurationException {
    return NodeConfig.read(environment());
  }

  /** Starts or restarts the node, and waits until it is ready at the highest format level. */
  @CanIgnoreReturnValue
  public TestNode start() throws Exception {
    launch();
    awaitHighestLevel();
    return this;
  }

  /** Starts or restarts the node. Returns when it listens, which may be before it is ready. */
  @CanIgnoreReturnValue
  public TestNode launch() throws Exception {
    launch(new CompletableFuture<>());
    return this;
  }

  /** Launches nodes at the same time, because the founders of a cluster wait for each other. */
  static void launch(List<TestNode> founders) throws Exception {
    CompletableFuture<Void> giveUp = new CompletableFuture<>();
    ExecutorService threads = Executors.newCachedThreadPool();
    try {
      var launches = new ExecutorCompletionService<Void>(threads);
      for (TestNode node : founders) {
        var _ =
            launches.submit(() -> {
              node.launch(giveUp);
              return null;
            });
      }
      for (int i = 0; i < founders.size(); i++) {
        launches.take().get();
      }
    } catch (Exception e) {
      giveUp.complete(null);
      throw e;
    } finally {
      threads.shutdown();
    }
  }

  private synchronized void launch(CompletableFuture<?> giveUp) throws Exception {
    stop();
    mayTerminate = false;
    server =
        NodeServer.start(
            config(),
            new NodeServer.Environment(scheduler, failPoints, storePoll),
            giveUp,
            () -> {});
  }

  /** Waits until the node is ready, at any format level. */
  public void awaitReady() {
    awaitHealth("\"ready\":true");
  }

  /** Waits until the node is ready, and its cluster has raised its format level. */
  void awaitHighestLevel() {
    awaitHealth("\"ready\":true", "\"format_level\":" + FormatLevels.HIGHEST);
  }

  private void awaitHealth(String... fields) {
    await()
        .pollInterval((count, last) -> Duration.ofMillis(Math.min(200, 20L * count)))
        .atMost(PATIENCE)
        .ignoreExceptions()
        .untilAsserted(() -> assertThat(get(metricsPort, "/health").body()).contains(fields));
  }

  /** Completes when the node would tell systemd that it is ready. Needs no port. */
  public CompletableFuture<Void> firstReady() {
    return Objects.requireNonNull(server).firstReady();
  }

  /** Completes with the reason if the node fails. Unless a test asks, that fails the test. */
  synchronized CompletableFuture<String> terminated() {
    mayTerminate = true;
    return Objects.requireNonNull(server).terminated();
  }

  List<String> routes() {
    return Objects.requireNonNull(server).routes();
  }

  boolean isRunning() {
    return server != null;
  }

  @Override
  public synchronized void stop() {
    try (NodeServer running = server) {
      server = null;
      if (running != null && !mayTerminate) {
        assertThat(running.terminated()).as("a failure of node %s", id).isNotDone();
      }
    }
  }

  /** Stops the node, and replaces its registry by that of a backup. */
  void restore(Path backup) throws Exception {
    stop();
    NodeConfig config = config();
    DurableFiles.deleteRecursively(config.dataDirectory());
    try (InputStream in = Files.newInputStream(backup);
        BackupRestore restore = BackupRestore.begin(config.dataDirectory(), in)) {
      restore.finish(config.clusterId(), config.nodeId());
    }
  }

  /** A new leader writes the store's marker, and then its log position, in the background. */
  void awaitMarkedStore() {
    await()
        .atMost(PATIENCE)
        .untilAsserted(() -> assertThat(blobs().resolve(".notes/position")).isNotEmptyDirectory());
  }

  Path blobs() {
    return store;
  }

  void deleteBlobs(long size) throws IOException {
    for (Path blob : filesOfSize(blobs(), size)) {
      Files.delete(blob);
    }
  }

  static List<Path> filesOfSize(Path directory, long size) throws IOException {
    List<Path> files =
        LiveStore.entries(directory).stream()
            .filter(file -> file.toFile().length() == size)
            .toList();
    assertThat(files).isNotEmpty();
    return files;
  }
}
