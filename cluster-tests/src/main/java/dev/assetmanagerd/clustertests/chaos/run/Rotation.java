package dev.assetmanagerd.clustertests.chaos.run;

import dev.assetmanagerd.clustertests.chaos.agent.AgentScenario;
import dev.assetmanagerd.clustertests.chaos.agent.PauseRun;
import dev.assetmanagerd.clustertests.chaos.agent.VmRun;
import dev.assetmanagerd.clustertests.chaos.nemesis.Nemeses;
import dev.assetmanagerd.clustertests.chaos.nemesis.Nemesis;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Chooses the scenarios of CI: kills, partitions, an outage and pauses of VMs, and some others by
 * the seed.
 */
final class Rotation {
  private static final List<String> ALWAYS =
      List.of(
          "agent-kill-leader",
          "agent-offline",
          PauseRun.ID,
          VmRun.ID,
          "kill-one+kill-all",
          "partition-leader+one-way-leader");
  private static final int MORE_WITH_AGENT = 1;
  private static final int MORE_FAULTS = 2;

  private Rotation() {}

  /** Returns the names of the scenarios. */
  static List<String> of(long seed) {
    List<String> names = new ArrayList<>(ALWAYS);
    names.addAll(
        choose(Stream.of(AgentScenario.values()).map(AgentScenario::id), MORE_WITH_AGENT, seed));
    names.addAll(choose(Nemeses.all().stream().map(Nemesis::id), MORE_FAULTS, seed));
    return names;
  }

  private static List<String> choose(Stream<String> ids, int count, long seed) {
    List<String> fixed = ALWAYS.stream().flatMap(name -> Stream.of(name.split("\\+"))).toList();
    List<String> others = ids.filter(id -> !fixed.contains(id)).toList();
    return IntStream.range(0, count)
        .mapToObj(i -> others.get(Math.floorMod(seed * count + i, others.size())))
        .toList();
  }
}
