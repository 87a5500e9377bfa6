package dev.assetmanagerd.set;

import dev.assetmanagerd.log.v1.RegisterSet;
import dev.assetmanagerd.log.v1.SnapshotRecord;
import dev.assetmanagerd.manifest.SnapshotRequests;
import dev.assetmanagerd.registry.RegistryView;
import dev.assetmanagerd.registry.model.Feature;
import dev.assetmanagerd.set.v1.CreateSetRequest;
import java.util.List;

/** Fills in the fields that only the command for a snapshot has. */
final class SnapshotFields {
  private SnapshotFields() {}

  static RegisterSet of(RegistryView view, CreateSetRequest request) {
    String vm = request.getVm().getName();
    RegisterSet.Builder command =
        RegisterSet.newBuilder()
            .addAllAncestors(request.hasVm() ? request.getAncestorsList() : List.of())
            .setKeep(request.getVm().getKeep());
    SnapshotRecord.Builder snapshot =
        command
            .getSnapshotBuilder()
            .setVm(vm)
            .setParent(
                request.getAncestorsList().stream()
                    .findFirst()
                    .map(SnapshotRequests::idOf)
                    .orElse(""))
            .setTtlMillis(request.getVm().getTtlSeconds() * 1000);
    if (view.has(Feature.VMS)) {
      command.setSeenRevision(request.getSeenRevision());
      snapshot
          .setNote(request.getNote())
          .setPublication(SnapshotRequests.markOf(request.getPublication()));
    } else if (request.getNote().getDoubtsCount() > 0) {
      // The registry cannot tell which snapshot is the last one without doubts.
      command.setKeep(view.snapshots().kept(vm).size() + 1);
    }
    return command.build();
  }
}
