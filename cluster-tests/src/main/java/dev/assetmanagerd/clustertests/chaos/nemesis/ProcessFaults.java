package dev.assetmanagerd.clustertests.chaos.nemesis;

import dev.assetmanagerd.clustertests.Node;
import java.time.Duration;
import java.util.List;

/** Processes that are killed, paused or stopped by an operator. */
final class ProcessFaults {
  private static final Duration DOWN_LEAST = Duration.ofMillis(200);
  private static final Duration DOWN_MOST = Duration.ofSeconds(6);

  private ProcessFaults() {}

  static List<Nemesis> all() {
    return List.of(
        Nemesis.of(
            "kill-one",
            "SIGKILL of one node, every other time of the leader",
            scene -> kill(scene, List.of(scene.victim()))),
        Nemesis.of(
            "ten-failovers",
            "SIGKILL of ten leaders in a row, while a watcher follows all changes",
            ProcessFaults::killLeaders),
        Nemesis.of(
            "kill-majority",
            "SIGKILL of a majority at once",
            scene -> {
              List<Node> nodes = scene.shuffled();
              kill(scene, nodes.subList(0, nodes.size() / 2 + 1));
            }),
        Nemesis.of("kill-all", "SIGKILL of all nodes at once", s -> kill(s, s.shuffled())),
        Nemesis.of(
            "pause",
            "SIGSTOP of one node, mostly the leader, for 1 to 30 s, then SIGCONT",
            ProcessFaults::pause),
        Nemesis.of(
            "pause-all", "SIGSTOP of all nodes, as when a machine sleeps", ProcessFaults::pauseAll),
        Nemesis.of(
            "rolling-restart",
            "each node in turn is stopped as an operator would, and started again",
            ProcessFaults::restartAll));
  }

  private static void kill(FaultTarget scene, List<Node> victims) throws Exception {
    scene.harm(
        "killed",
        victims,
        "",
        () -> {
          victims.forEach(scene.cluster()::kill);
          scene.hold(DOWN_LEAST, DOWN_MOST);
          victims.forEach(scene.cluster()::start);
          scene.awaitMajorityUp();
        });
    scene.cluster().awaitReady();
  }

  private static void killLeaders(FaultTarget scene) throws Exception {
    for (int kills = 0; kills < 10; kills++) {
      Node leader = scene.cluster().awaitLeader();
      scene.harm(
          "killed",
          List.of(leader),
          "",
          () -> {
            scene.cluster().kill(leader);
            scene.cluster().start(leader);
            scene.awaitMajorityUp();
          });
      scene.cluster().awaitReady();
    }
  }

  private static void pause(FaultTarget scene) throws Exception {
    Node victim = scene.random().nextInt(3) > 0 ? scene.cluster().leader() : scene.any();
    // Most pauses last about as long as the election timeout, when the moment of waking matters.
    Duration most = Duration.ofSeconds(scene.random().nextInt(4) == 0 ? 30 : 6);
    scene.harm(
        "paused",
        List.of(victim),
        "",
        () -> {
          scene.cluster().pause(victim);
          try {
            scene.hold(Duration.ofSeconds(1), most);
          } finally {
            scene.cluster().resume(victim);
          }
        });
  }

  private static void pauseAll(FaultTarget scene) throws Exception {
    List<Node> nodes = scene.cluster().nodes();
    scene.harm(
        "paused",
        nodes,
        "all",
        () -> {
          nodes.forEach(scene.cluster()::pause);
          try {
            scene.hold(Duration.ofSeconds(1), Duration.ofSeconds(10));
          } finally {
            nodes.forEach(scene.cluster()::resume);
          }
        });
  }

  private static void restartAll(FaultTarget scene) throws Exception {
    for (Node node : scene.shuffled()) {
      scene.harm(
          "restarted",
          List.of(node),
          "",
          () -> {
            scene.cluster().stop(node);
            scene.cluster().start(node);
            scene.cluster().awaitReady();
          });
      if (scene.isOver()) {
        return;
      }
      scene.hold(Duration.ofMillis(100), Duration.ofSeconds(1));
    }
  }
}
