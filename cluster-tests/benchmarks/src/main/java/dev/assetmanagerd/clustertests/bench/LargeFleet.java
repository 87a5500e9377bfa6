package dev.assetmanagerd.clustertests.bench;

import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.api.v1.UploadAssetMetadata;
import dev.assetmanagerd.clustertests.ClusterOptions;
import dev.assetmanagerd.clustertests.Node;
import dev.assetmanagerd.clustertests.TestCluster;
import dev.assetmanagerd.clustertests.client.Uploads;
import dev.assetmanagerd.raft.data.RestoredDirectory;
import java.io.BufferedReader;
import java.io.ByteArrayInputStream;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.sql.Connection;
import java.sql.DriverManager;
import java.sql.ResultSet;
import java.sql.SQLException;
import java.sql.Statement;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.UUID;
import java.util.concurrent.BlockingDeque;
import java.util.concurrent.Callable;
import java.util.concurrent.LinkedBlockingDeque;
import java.util.concurrent.atomic.AtomicInteger;
import org.awaitility.Awaitility;

/**
 * Many VMs in a mocked bucket, with the nodes that serve them: one node at first, and three after
 * {@link #growToThree}. The launcher starts the nodes. Closing it deletes everything but the logs.
 */
final class LargeFleet implements AutoCloseable {
  static final Duration PATIENCE = Duration.ofMinutes(15);

  private static final Path LAUNCHER = Path.of(System.getProperty("bench.launcher.new"));

  /** What the leader still has to do for earlier calls. */
  private static final String BACKLOG =
      """
      SELECT EXISTS (SELECT 1 FROM snapshots WHERE expires_at <= 0)
          OR EXISTS (SELECT 1 FROM vms WHERE sequence > noted)
          OR EXISTS (SELECT 1 FROM blob_tombstones WHERE state = 1)
      """;

  final Path directory;
  final CountingS3 bucket;

  /** The live VMs that nobody uses at the moment. */
  final BlockingDeque<String> paused = new LinkedBlockingDeque<>();

  final VmCalls calls = new VmCalls(() -> cluster().running());

  private final AtomicInteger created = new AtomicInteger();
  private volatile TestCluster cluster;

  /** Starts nothing but the bucket. */
  LargeFleet(Path directory) throws IOException {
    this.directory = directory;
    this.bucket = new CountingS3(directory.resolve("bucket"));
    this.cluster = TestCluster.prepare(options(1, "one"));
  }

  TestCluster cluster() {
    return cluster;
  }

  private ClusterOptions options(int nodes, String name) {
    return FleetBench.onS3(
            ClusterOptions.of(nodes, directory.resolve(name)), CountingS3.STORE, bucket.endpoint())
        .with("UNDELETE_WINDOW", "24h") // the product's default
        .with("BACKUP_LOCATION", "s3://" + CountingS3.BACKUPS + "/registry")
        .with("BACKUP_INTERVAL", "0s");
  }

  /** Makes the registry of a stopped node of release 0.3.0. */
  void build(LargeRegistry.Size size) throws IOException, SQLException {
    cluster.startWith(Path.of(System.getProperty("bench.launcher.level10")));
    start();
    await(
        "the node owns its store",
        () -> bucket.objects.keySet().stream().anyMatch(key -> key.contains("/.notes/owner/")));
    calls.uploadTemplate();
    LargeRegistry.makePrototypes(calls);
    settle();
    cluster.kill(first());
    List<String> names = new ArrayList<>(LargeRegistry.multiply(database(), bucket, size));
    Collections.shuffle(names, new Random(1));
    paused.addAll(names);
    cluster.startWith(LAUNCHER);
  }

  /** Starts all nodes. Each checks its registry first. */
  void start() {
    cluster.nodes().forEach(cluster::start);
    awaitReady();
  }

  void awaitReady() {
    await("the nodes are ready", () -> cluster.nodes().stream().allMatch(Node::isReady));
  }

  /**
   * Replaces the one node with three that have its registry as their Raft snapshot. The log lacks
   * the copied rows, so no node must ever start from that.
   */
  void growToThree() throws IOException, SQLException {
    String lineage = cluster.statuses(false).getFirst().getLineage();
    cluster.close();
    Path registry = database();
    try (Connection connection = DriverManager.getConnection("jdbc:sqlite:" + registry);
        Statement sql = connection.createStatement()) {
      sql.executeUpdate("PRAGMA journal_mode = DELETE");
    }
    TestCluster one = cluster;
    cluster = TestCluster.prepare(options(3, "three"));
    cluster.startWith(LAUNCHER);
    for (Node node : cluster.nodes()) {
      RestoredDirectory restored = RestoredDirectory.begin(node.dataDirectory());
      restored.finish(
          "cluster-tests",
          node.id(),
          lineage,
          Files.createLink(restored.work().resolve("registry"), registry));
    }
    one.discardData();
    start();
  }

  /** Replaces all nodes with an empty one, so that only the bucket is left. */
  void loseNodes() throws IOException {
    cluster.close();
    cluster.discardData();
    cluster = TestCluster.prepare(options(1, "empty"));
    cluster.startWith(LAUNCHER);
    start();
  }

  /** Runs {@code vm recover}, and returns how many VMs it reports as recovered. */
  long recover() throws IOException, InterruptedException {
    Process command =
        new ProcessBuilder(
                LAUNCHER.toString(), "vm", "recover", "--force", "--endpoint", first().apiAddress())
            .redirectError(directory.resolve("recover.log").toFile())
            .start();
    try (BufferedReader output = command.inputReader()) {
      long recovered = output.lines().filter(line -> line.matches("\\S+\\s+recovered.*")).count();
      if (command.waitFor() != 0) {
        throw new IOException("vm recover has failed; see recover.log in " + directory);
      }
      return recovered;
    }
  }

  void upload(String id, AssetType type, Map<String, String> labels, int bytes) throws Exception {
    var _ =
        Uploads.overGrpc(
            cluster.leader().channel(),
            UploadAssetMetadata.newBuilder()
                .setId(id)
                .setName(id)
                .setType(type)
                .putAllLabels(labels)
                .build(),
            new ByteArrayInputStream(VmFleet.text(bytes)),
            Duration.ofMinutes(2));
  }

  Node first() {
    return cluster.nodes().getFirst();
  }

  Path database() {
    return first().dataDirectory().resolve("db/registry.db");
  }

  String newName() {
    return UUID.randomUUID().toString().substring(0, 6) + "-" + created.incrementAndGet();
  }

  /** Waits until the leader has done the work that calls leave to it. */
  void settle() throws SQLException {
    awaitQuery("the leader has no backlog", "SELECT NOT (" + BACKLOG + ")");
  }

  /** Waits until a query of the first node's registry returns true. */
  void awaitQuery(String what, String query) throws SQLException {
    try (Connection connection =
            DriverManager.getConnection("jdbc:sqlite:file:" + database() + "?mode=ro");
        Statement sql = connection.createStatement()) {
      await(
          what,
          () -> {
            try (ResultSet answer = sql.executeQuery(query)) {
              return answer.next() && answer.getBoolean(1);
            }
          });
    }
  }

  /** Fails at once if a node dies. */
  void await(String what, Callable<Boolean> condition) {
    Awaitility.await(what)
        .atMost(PATIENCE)
        .pollInterval(Duration.ofMillis(250))
        .until(() -> {
          cluster.assertAllRun();
          return condition.call();
        });
  }

  @Override
  public void close() throws IOException {
    try (bucket) {
      cluster.close();
      cluster.discardData();
    }
  }
}
