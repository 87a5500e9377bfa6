package dev.assetmanagerd.clustertests.chaos.nemesis;

import java.util.Collection;
import java.util.HashSet;
import java.util.List;
import java.util.Set;

/**
 * Computes which nodes reach each other while links are cut, each direction separately. There is a
 * quorum if some node and all nodes that it can both send to and hear from are a majority, because
 * followers must answer their leader. For one thread.
 */
final class NodeReachability {
  private record Link(String from, String to) {}

  private final List<String> nodes;
  private final Set<Link> cut = new HashSet<>();

  /** Starts with all links intact. */
  NodeReachability(Collection<String> nodes) {
    this.nodes = List.copyOf(nodes);
  }

  /** Cuts the link from one node to another, but not the way back. */
  void cut(String from, String to) {
    cut.add(new Link(from, to));
  }

  /** Returns whether some node can lead. */
  boolean hasQuorum() {
    return nodes.stream().anyMatch(this::canLead);
  }

  private boolean canLead(String node) {
    long followers =
        nodes.stream()
            .filter(other -> !other.equals(node))
            .filter(other -> !cut.contains(new Link(node, other)))
            .filter(other -> !cut.contains(new Link(other, node)))
            .count();
    return followers + 1 > nodes.size() / 2;
  }
}
