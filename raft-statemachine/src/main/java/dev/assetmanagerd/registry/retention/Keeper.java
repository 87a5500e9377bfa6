package dev.assetmanagerd.registry.retention;

import dev.assetmanagerd.registry.table.ChannelRows;
import dev.assetmanagerd.registry.table.DirectoryRows;
import dev.assetmanagerd.retention.v1.RetentionRule;

/** A reason why an asset is not garbage. */
public sealed interface Keeper {
  record InChannel(ChannelRows.Holder holder) implements Keeper {}

  /** An image name was rolled back to the asset, or else waits for warm hosts to release it. */
  record ForImageName(String name, boolean rolledBack) implements Keeper {}

  record InSet(String setId) implements Keeper {}

  /** The asset is a save that its VM retains. */
  record ForVm(String vm) implements Keeper {}

  /** Counts only the leases that have not expired. */
  record Leased(int count) implements Keeper {}

  record InDirectory(DirectoryRows.Host host) implements Keeper {}

  /** The asset is among the newest that a rule keeps. */
  record AmongNewest(RetentionRule rule) implements Keeper {}

  record DefaultKernel() implements Keeper {}

  /** The asset has not been unused for long enough. This alone refuses no explicit deletion. */
  record RecentUse(RetentionPolicy.Age age) implements Keeper {}
}
