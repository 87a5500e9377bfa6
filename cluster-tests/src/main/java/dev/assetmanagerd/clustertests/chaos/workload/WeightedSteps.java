package dev.assetmanagerd.clustertests.chaos.workload;

import java.util.Arrays;
import java.util.EnumSet;
import java.util.Set;
import java.util.random.RandomGenerator;

/** Chooses random steps by weight. Immutable. */
final class WeightedSteps {
  private final Step[] steps;
  private final int[] upTo;

  private WeightedSteps(Set<Step> of) {
    steps = of.toArray(new Step[0]);
    upTo = new int[steps.length];
    int sum = 0;
    for (int i = 0; i < steps.length; i++) {
      sum += steps[i].weight();
      upTo[i] = sum;
    }
  }

  /** Returns a mix of all steps. */
  static WeightedSteps ofAll() {
    return new WeightedSteps(EnumSet.allOf(Step.class));
  }

  /** Returns a mix without this step. */
  WeightedSteps without(Step step) {
    EnumSet<Step> rest = EnumSet.copyOf(Arrays.asList(steps));
    rest.remove(step);
    return new WeightedSteps(rest);
  }

  Step draw(RandomGenerator random) {
    int drawn = random.nextInt(upTo[upTo.length - 1]);
    int at = Arrays.binarySearch(upTo, drawn);
    return steps[at >= 0 ? at + 1 : -at - 1];
  }
}
