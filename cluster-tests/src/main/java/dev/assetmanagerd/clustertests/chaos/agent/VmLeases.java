package dev.assetmanagerd.clustertests.chaos.agent;

import dev.assetmanagerd.lease.v1.Lease;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;

/** Knows which leases may remain after all VMs have ended: those of failed calls. Thread-safe. */
final class VmLeases {
  private final Set<List<String>> unknownAcquires = ConcurrentHashMap.newKeySet();
  private final Set<String> failedReleases = ConcurrentHashMap.newKeySet();

  void acquireHasUnknownOutcome(String vm, String assetId) {
    unknownAcquires.add(List.of(vm, assetId));
  }

  void releaseFailed(String leaseId) {
    failedReleases.add(leaseId);
  }

  /** Describes the leases that are doubled or left over. */
  List<String> wrong(List<Lease> remaining) {
    Set<List<String>> seen = new HashSet<>();
    List<String> wrong = new ArrayList<>();
    for (Lease lease : remaining) {
      List<String> holder = List.of(lease.getAcquiredBy(), lease.getAssetId());
      boolean excused = unknownAcquires.contains(holder) || failedReleases.contains(lease.getId());
      if (!seen.add(holder) || !excused) {
        wrong.add(
            "lease %s of %s on %s is doubled or left over"
                .formatted(lease.getId(), lease.getAcquiredBy(), lease.getAssetId()));
      }
    }
    return wrong;
  }
}
