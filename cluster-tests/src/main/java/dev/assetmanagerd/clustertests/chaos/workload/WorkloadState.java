package dev.assetmanagerd.clustertests.chaos.workload;

import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.clustertests.client.LeaseBook;
import dev.assetmanagerd.clustertests.observe.Findings;
import java.util.List;
import java.util.Set;

/**
 * The state that all clients of a workload share.
 *
 * @param anchors assets with permanent blobs, in the catalogue's order
 * @param book is told of all leases; leases that may end by themselves are only recorded as
 *     requested
 * @param closedSessions sessions whose closing was acknowledged; thread-safe
 */
record WorkloadState(
    WorkloadOptions options,
    Catalogue catalogue,
    List<Asset> anchors,
    LeaseBook book,
    LeaseStopwatch stopwatch,
    Findings findings,
    Set<String> closedSessions) {
  WorkloadState {
    anchors = List.copyOf(anchors);
  }
}
