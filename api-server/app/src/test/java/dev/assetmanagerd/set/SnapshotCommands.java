package dev.assetmanagerd.set;

import dev.assetmanagerd.log.v1.RegisterSet;
import dev.assetmanagerd.registry.RegistryView;
import dev.assetmanagerd.set.v1.CheckSnapshotResponse;
import dev.assetmanagerd.set.v1.CreateSetRequest;

/** Lets tests of other packages treat a snapshot as a node does. */
public final class SnapshotCommands {
  private SnapshotCommands() {}

  public static RegisterSet of(RegistryView view, CreateSetRequest request) {
    return SnapshotFields.of(view, request);
  }

  public static CheckSnapshotResponse check(RegistryView view, CreateSetRequest request) {
    return SnapshotFields.verdict(view, of(view, request));
  }
}
