package dev.assetmanagerd.clustertests;

import static dev.assetmanagerd.clustertests.network.Shell.succeeds;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.awaitility.Awaitility.await;

import com.google.common.io.Closer;
import dev.assetmanagerd.storage.file.Preallocation;
import dev.assetmanagerd.testsupport.ScratchFileSystem;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.regex.Pattern;

/**
 * Gives each node of a cluster, its store and its backups a small file system, fills and frees
 * them, and restarts nodes as systemd does. Fails if a node stops twice for one full disk.
 */
final class SmallDisks implements AutoCloseable {
  static final Duration START_MAX = Duration.ofMinutes(3);

  private static final String FILLER = ".filler";
  private static final String WAITING = "no space left in DATA_DIR";

  private final TestCluster cluster;
  private final Closer mounts = Closer.create();
  private final List<Path> directories = new ArrayList<>();
  private final Set<Node> restarted = new HashSet<>();

  SmallDisks(TestCluster cluster) {
    this.cluster = cluster;
  }

  /** Where the file system for a node's data and cache is mounted. */
  static Path diskOf(Node node) {
    return node.dataDirectory().resolveSibling("disk");
  }

  void mount(Path directory, int mebibytes) throws IOException {
    var disk =
        ScratchFileSystem.tmpfsAt(
            Files.createDirectories(directory), "mode=755,size=" + mebibytes + "m");
    mounts.register(disk::close);
    directories.add(directory);
  }

  /** Makes another file take all of a disk but these bytes. */
  void fill(Path disk, long leftBytes) throws IOException {
    Path filler = disk.resolve(FILLER);
    for (long more; (more = disk.toFile().getUsableSpace() - leftBytes) > 0; ) {
      var _ = Preallocation.tryAllocate(filler, filler.toFile().length() + more);
    }
  }

  /**
   * Gives the write-ahead log spare blocks, as it has in a node that has run for a while. Otherwise
   * the next write stops the node, and each step costs a restart.
   */
  static void growWriteAheadLog(Node node) {
    Path wal = Path.of(new NodeFiles(node).database() + "-wal");
    String length = Long.toString(wal.toFile().length() + (4 << 20));
    assertThat(succeeds("fallocate", "--keep-size", "--length", length, wal.toString())).isTrue();
  }

  void fillAll() throws IOException {
    for (Path disk : directories) {
      fill(disk, 0);
    }
  }

  void free(Path disk) throws IOException {
    Files.deleteIfExists(disk.resolve(FILLER));
  }

  /** Waits until a node has stopped, or has logged something since its log had this length. */
  void awaitStopOrLog(Node node, long since, String regex) {
    await(node + " stops or logs " + regex)
        .until(() -> !node.isRunning() || logged(node, since, regex));
  }

  static long logLength(Node node) {
    return node.logFile().toFile().length();
  }

  static boolean logged(Node node, long since, String regex) throws IOException {
    try (var in = Files.newInputStream(node.logFile())) {
      in.skipNBytes(since);
      return Pattern.compile(regex).matcher(new String(in.readAllBytes(), UTF_8)).find();
    }
  }

  /**
   * Starts the stopped nodes while their disks are full, and sees that they wait. Then frees the
   * nodes' disks, and waits until all nodes serve.
   */
  void recoverNodes() throws IOException {
    var waiting = new ArrayList<Callable<Boolean>>();
    for (Node node : cluster.nodes()) {
      if (!node.isRunning()) {
        long since = logLength(node);
        fill(diskOf(node), 0);
        restart(node);
        waiting.add(() -> isRunning(node) && logged(node, since, WAITING));
      }
    }
    waiting.forEach(await("a node waits for space").atMost(START_MAX).pollInSameThread()::until);
    for (Node node : cluster.nodes()) {
      free(diskOf(node));
    }
    await("all nodes are ready")
        .atMost(START_MAX)
        .pollInSameThread()
        .until(
            () ->
                cluster.nodes().stream()
                    .filter(node -> !isRunning(node) || !node.isReady())
                    .toList(),
            List::isEmpty);
    restarted.clear();
  }

  /** A node may notice a failed write only after its disk was freed. */
  private boolean isRunning(Node node) {
    if (!node.isRunning()) {
      restart(node);
    }
    return node.isRunning();
  }

  private void restart(Node node) {
    assertThat(restarted.add(node)).as("%s stops only once", node).isTrue();
    cluster.start(node);
  }

  @Override
  public void close() throws IOException {
    try (mounts) {
      cluster.running().forEach(cluster::kill);
    }
  }
}
