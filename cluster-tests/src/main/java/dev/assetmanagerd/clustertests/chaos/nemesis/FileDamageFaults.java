package dev.assetmanagerd.clustertests.chaos.nemesis;

import static org.awaitility.Awaitility.await;

import dev.assetmanagerd.base.DurableFiles;
import dev.assetmanagerd.clustertests.CommandResult;
import dev.assetmanagerd.clustertests.Node;
import dev.assetmanagerd.clustertests.NodeFiles;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.time.Duration;
import java.util.List;
import java.util.stream.Stream;

/** Damages or deletes files of a node while it is down. */
final class FileDamageFaults {
  private static final Duration FILES_MAX = Duration.ofSeconds(60);

  /** On a machine with several clusters, a new JVM may need more than a minute. */
  private static final Duration BACK_MAX = Duration.ofMinutes(3);

  private FileDamageFaults() {}

  private interface Damage {
    void to(NodeFiles files) throws Exception;
  }

  static List<Nemesis> all() {
    return List.of(
        Nemesis.of(
            "torn-segment",
            "the last segment of a node's log loses its end; where some of that was applied the node"
                + " refuses to start and is rebuilt",
            FaultPrerequisite.SNAPSHOTS,
            FileDamageFaults::tear),
        damage(
            "flipped-bit",
            "a bit of a closed segment of a node's log flips",
            f -> f.flipABit(f.closedSegment())),
        damage("spoilt-page", "pages of a node's registry are spoilt", NodeFiles::spoilPages),
        damage(
            "spoilt-snapshot",
            "a bit of a node's snapshot flips",
            files -> files.flipABit(files.snapshot())),
        Nemesis.of(
            "lost-snapshot",
            "a node's registry and snapshot are lost; it replays its log, or is rebuilt where that"
                + " does not begin at the beginning",
            FaultPrerequisite.SNAPSHOTS,
            FileDamageFaults::loseSnapshot),
        damage("wiped", "a node loses its whole disk", NodeFiles::deleteAll),
        Nemesis.of(
            "interrupted-install",
            "a node that lags is killed again and again while it is sent a snapshot",
            FaultPrerequisite.SNAPSHOTS,
            SnapshotInstallFaults::interrupt));
  }

  private static Nemesis damage(String id, String does, Damage damage) {
    return Nemesis.of(
        id,
        does + "; it refuses to start and is rebuilt",
        FaultPrerequisite.SNAPSHOTS,
        s -> spoil(s, id, damage));
  }

  private static void spoil(FaultTarget scene, String what, Damage damage) throws Exception {
    Node victim = follower(scene);
    scene.harm(
        "damaged",
        List.of(victim),
        what,
        () -> {
          scene.cluster().kill(victim);
          damage.to(new NodeFiles(victim));
          scene.cluster().start(victim);
          scene.cluster().awaitStopped(victim, scene.most(BACK_MAX));
          rebuild(scene, victim);
          awaitVoter(scene, victim);
        });
  }

  private static void rebuild(FaultTarget scene, Node victim) throws Exception {
    CommandResult rebuild = scene.cluster().run(victim, "node", "rebuild");
    if (rebuild.exitCode() != 0) {
      throw new AssertionError(victim + " was not rebuilt: " + rebuild.output());
    }
    scene.cluster().start(victim);
  }

  /**
   * Cuts off the end of the log. If none of it was applied, this looks like a power failure before
   * the entries were synced.
   */
  private static void tear(FaultTarget scene) throws Exception {
    damageUnlessBack(scene, "torn-segment", files -> files.cutInHalf(files.openSegment()));
  }

  private static void loseSnapshot(FaultTarget scene) throws Exception {
    damageUnlessBack(
        scene,
        "lost-snapshot",
        files -> {
          DurableFiles.deleteRecursively(files.databaseDirectory());
          Files.delete(files.snapshot());
        });
  }

  /** Does damage that the node may repair by itself. If it refuses to start, it is rebuilt. */
  private static void damageUnlessBack(FaultTarget scene, String what, Damage damage)
      throws Exception {
    Node victim = follower(scene);
    scene.harm(
        "damaged",
        List.of(victim),
        what,
        () -> {
          scene.cluster().kill(victim);
          damage.to(new NodeFiles(victim));
          scene.cluster().start(victim);
          await(victim + " is back, or has refused")
              .atMost(scene.most(BACK_MAX))
              .until(() -> victim.isReady() || !victim.isRunning());
          if (!victim.isRunning()) {
            rebuild(scene, victim);
          }
          awaitVoter(scene, victim);
        });
  }

  private static Node follower(FaultTarget scene) throws Exception {
    Node follower = scene.follower();
    await(follower + " has a log in segments and a snapshot")
        .atMost(scene.most(FILES_MAX))
        .until(() -> hasFiles(follower));
    return follower;
  }

  static void awaitVoter(FaultTarget scene, Node node) throws Exception {
    await(node + " votes again")
        .atMost(scene.most(BACK_MAX))
        .pollInterval(Duration.ofMillis(200))
        .until(() -> node.isReady() && scene.membership().roles().contains(node.id() + " voter"));
  }

  private static boolean hasFiles(Node node) {
    NodeFiles files = new NodeFiles(node);
    try {
      return Stream.of(files.closedSegment(), files.openSegment(), files.snapshot())
          .allMatch(Files::isRegularFile);
    } catch (IOException | UncheckedIOException | IllegalStateException notYet) {
      return false;
    }
  }
}
