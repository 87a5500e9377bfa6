package dev.assetmanagerd.clustertests.chaos.nemesis;

import static org.awaitility.Awaitility.await;

import dev.assetmanagerd.clustertests.Node;
import dev.assetmanagerd.clustertests.NodeFiles;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.time.Duration;
import java.util.List;
import java.util.stream.Stream;

/**
 * Kills a node while it installs a snapshot from the leader. The node has missed entries that all
 * others have purged from their logs, so it can catch up only with a snapshot. The files that it
 * receives show when to kill it.
 */
final class SnapshotInstallFaults {
  private static final Duration PURGE_MAX = Duration.ofSeconds(90);
  private static final Duration INSTALL_MAX = Duration.ofSeconds(45);
  private static final int HITS_WANTED = 3;
  private static final int ATTEMPTS_MAX = 6;
  private static final String INSTALLED = "installed from the leader";

  private SnapshotInstallFaults() {}

  /** Kills a lagging node while it installs a snapshot, three times if possible. */
  static void interrupt(FaultTarget scene) throws Exception {
    Node victim = scene.follower();
    int hits = 0;
    for (int i = 0; i < ATTEMPTS_MAX && hits < HITS_WANTED && !(scene.isOver() && hits > 0); i++) {
      hits += attempt(scene, victim, i + 1) ? 1 : 0;
    }
    scene.cluster().start(victim);
    FileDamageFaults.awaitVoter(scene, victim);
    if (hits == 0) {
      scene.effects().missed(victim + " was never killed while it installed a snapshot");
    } else {
      scene.effects().took("killed while installing", hits);
    }
  }

  /** Makes one attempt, after which the node is down. */
  private static boolean attempt(FaultTarget scene, Node victim, int number) throws Exception {
    boolean[] hit = new boolean[1];
    scene.harm(
        "interrupted install",
        List.of(victim),
        "attempt " + number,
        () -> {
          if (victim.isRunning()) {
            scene.cluster().kill(victim);
          }
          awaitPurged(scene, victim, committed(scene));
          hit[0] = killInstalling(scene, victim);
        });
    if (hit[0]) {
      scene.harm("install hit", List.of(victim), "attempt " + number, () -> {});
    }
    return hit[0];
  }

  private static long committed(FaultTarget scene) {
    return scene.cluster().statuses(false).stream()
        .mapToLong(status -> status.getCommitIndex())
        .max()
        .orElseThrow(() -> new AssertionError("nobody says what is committed"));
  }

  /** Waits until no other node has the entries that the victim needs next. */
  private static void awaitPurged(FaultTarget scene, Node victim, long index) {
    List<Node> others =
        scene.cluster().nodes().stream().filter(node -> !node.equals(victim)).toList();
    await("the others have purged their logs up to " + index)
        .atMost(scene.most(PURGE_MAX))
        .pollInterval(Duration.ofMillis(200))
        .until(
            () -> others.stream().allMatch(node -> new NodeFiles(node).firstIndex() > index + 1));
  }

  /** Returns whether the node was killed during an installation. */
  private static boolean killInstalling(FaultTarget scene, Node victim) throws IOException {
    long installed = installed(victim);
    scene.cluster().start(victim);
    long begin = System.nanoTime();
    boolean installing = false;
    while (!installing
        && victim.isRunning()
        && installed(victim) == installed
        && System.nanoTime() - begin < scene.most(INSTALL_MAX).toNanos()) {
      installing = new NodeFiles(victim).receivesSnapshot();
    }
    scene.cluster().kill(victim);
    return installing && installed(victim) == installed;
  }

  private static long installed(Node node) throws IOException {
    try (Stream<String> lines = Files.lines(node.logFile(), StandardCharsets.ISO_8859_1)) {
      return lines.filter(line -> line.contains(INSTALLED)).count();
    }
  }
}
