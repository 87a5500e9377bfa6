package dev.assetmanagerd.clustertests.chaos.check;

import dev.assetmanagerd.clustertests.chaos.history.ObservedAsset;
import java.util.Map;
import java.util.Set;

/**
 * The content of a cluster after all clients have finished and all faults are over.
 *
 * @param assets available assets by id
 * @param leases ids of all leases
 */
public record FinalState(Map<String, ObservedAsset> assets, Set<String> leases) {
  /** Copies the collections. */
  public FinalState {
    assets = Map.copyOf(assets);
    leases = Set.copyOf(leases);
  }
}
