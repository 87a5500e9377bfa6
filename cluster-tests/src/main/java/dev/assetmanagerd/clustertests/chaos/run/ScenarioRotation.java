package dev.assetmanagerd.clustertests.chaos.run;

import dev.assetmanagerd.clustertests.chaos.agent.AgentScenario;
import dev.assetmanagerd.clustertests.chaos.agent.SaveRun;
import dev.assetmanagerd.clustertests.chaos.agent.VmRun;
import dev.assetmanagerd.clustertests.chaos.nemesis.Nemeses;
import dev.assetmanagerd.clustertests.chaos.nemesis.Nemesis;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;

/**
 * Chooses the scenarios of CI: kills, partitions, an outage and saves of VMs, and one other by the
 * seed.
 */
final class ScenarioRotation {
  private static final List<String> ALWAYS =
      List.of(
          "agent-kill-leader",
          "agent-offline",
          VmRun.ID,
          "partition-leader+one-way-leader+kill-one+kill-all");

  private ScenarioRotation() {}

  /** Returns the names of the scenarios. */
  static List<String> of(long seed) {
    List<String> names = new ArrayList<>(ALWAYS);
    Stream<String> withAgent =
        Stream.concat(
            Stream.of(SaveRun.ID), Stream.of(AgentScenario.values()).map(AgentScenario::id));
    names.add(choose(Stream.concat(withAgent, Nemeses.all().stream().map(Nemesis::id)), seed));
    return names;
  }

  private static String choose(Stream<String> ids, long seed) {
    List<String> fixed = ALWAYS.stream().flatMap(name -> Stream.of(name.split("\\+"))).toList();
    List<String> others = ids.filter(id -> !fixed.contains(id)).toList();
    return others.get(Math.floorMod(seed, others.size()));
  }
}
