package dev.assetmanagerd.clustertests.chaos.check;

import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.jspecify.annotations.Nullable;

/**
 * The optional operations that the search has not placed, in a linked list like {@link EventList}.
 */
final class UnplacedOperations {
  static final int NONE = -1;

  /** By node. The node of an option is its index plus one. */
  private final int[] next;

  private final int[] previous;
  private final int[] earlierKin;

  private UnplacedOperations(int count) {
    earlierKin = new int[count];
    next = new int[count + 2];
    previous = new int[count + 2];
    for (int i = 0; i <= count; i++) {
      next[i] = i + 1;
      previous[i + 1] = i;
    }
  }

  /**
   * @param options ordered by time of invocation
   */
  static <I> UnplacedOperations of(List<Operation<I>> options, Model<?, I> model) {
    UnplacedOperations open = new UnplacedOperations(options.size());
    Map<Object, Integer> latest = new HashMap<>();
    for (int i = 0; i < options.size(); i++) {
      @Nullable Object kin = model.kin(options.get(i).input());
      Integer earlier = kin == null ? null : latest.put(kin, i);
      open.earlierKin[i] = earlier == null ? NONE : earlier;
    }
    return open;
  }

  /** Returns the option that must be placed before this one, or {@link #NONE}. */
  int earlierKin(int option) {
    return earlierKin[option];
  }

  int first() {
    return option(next[0]);
  }

  int after(int option) {
    return option(next[option + 1]);
  }

  void lift(int option) {
    int node = option + 1;
    next[previous[node]] = next[node];
    previous[next[node]] = previous[node];
  }

  void putBack(int option) {
    int node = option + 1;
    next[previous[node]] = node;
    previous[next[node]] = node;
  }

  private int option(int node) {
    return node == next.length - 1 ? NONE : node - 1;
  }
}
