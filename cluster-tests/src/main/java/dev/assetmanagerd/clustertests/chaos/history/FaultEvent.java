package dev.assetmanagerd.clustertests.chaos.history;

import java.util.List;

/**
 * A fault was injected or removed.
 *
 * @param fault name of the fault, equal in both events
 * @param begins true when the fault is injected, false when it is removed
 * @param nodes the affected nodes; may be empty
 * @param detail description for people
 * @param quorum whether a majority of the voters runs and is connected from now on
 * @param atNanos time since the run began: before the injection, or after the removal
 */
public record FaultEvent(
    String fault, boolean begins, List<String> nodes, String detail, boolean quorum, long atNanos)
    implements HistoryEvent {
  /** Copies the list. */
  public FaultEvent {
    nodes = List.copyOf(nodes);
  }
}
