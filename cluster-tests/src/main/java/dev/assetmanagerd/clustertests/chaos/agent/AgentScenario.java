package dev.assetmanagerd.clustertests.chaos.agent;

import java.util.Arrays;
import java.util.List;
import java.util.Locale;
import java.util.Set;

/** The faults that a client of an agent must not notice. */
public enum AgentScenario {
  KILL_NODE("kills the node that the agent calls"),
  PAUSE_NODE("freezes the node that the agent calls"),
  KILL_LEADER("kills the leader"),
  PAUSE_LEADER("freezes the leader"),
  ROLLING_RESTART("restarts all nodes, one by one"),
  RESTART("restarts the agent"),
  KILL("kills the agent; only calls in flight may fail"),
  STALL("stalls one direction of an agent's only connection; its queues must drain"),
  CROWDED("gives two agents small caches, warm moves, lost files, silent peers and an outage"),
  OFFLINE("takes all nodes and the store away, until OFFLINE_STARTS is over");

  private final String does;

  AgentScenario(String does) {
    this.does = does;
  }

  /** Returns the name on the command line. */
  public String id() {
    return "agent-" + name().toLowerCase(Locale.ROOT).replace('_', '-');
  }

  /** Returns a line for the list of scenarios. */
  public String does() {
    return does;
  }

  /** Returns the scenarios that an id or the name of a group stands for. */
  public static List<AgentScenario> named(String name) {
    boolean all = Set.of("agent", "all").contains(name);
    return Arrays.stream(values()).filter(one -> all || one.id().equals(name)).toList();
  }
}
