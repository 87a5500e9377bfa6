package dev.assetmanagerd.clustertests.chaos.nemesis;

import java.util.EnumSet;
import java.util.Set;

/**
 * One kind of harm to a cluster.
 *
 * @param id name on the command line and in reports
 * @param does description for people
 * @param needs the required equipment
 * @param round does the harm once and always undoes it
 */
public record Nemesis(String id, String does, Set<FaultPrerequisite> needs, Round round) {
  /** Copies the set. */
  public Nemesis {
    needs = Set.copyOf(needs);
  }

  /** Does harm once and undoes it. */
  public interface Round {
    /** Returns when the harm is undone. The cluster need not have recovered by then. */
    void of(FaultTarget scene) throws Exception;
  }

  static Nemesis of(String id, String does, Round round) {
    return new Nemesis(id, does, EnumSet.noneOf(FaultPrerequisite.class), round);
  }

  static Nemesis of(String id, String does, FaultPrerequisite need, Round round) {
    return new Nemesis(id, does, EnumSet.of(need), round);
  }
}
