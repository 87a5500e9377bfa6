package dev.assetmanagerd.registry;

import dev.assetmanagerd.api.v1.AssetStatus;
import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.registry.model.RegistryEventCounts;
import dev.assetmanagerd.registry.table.RegistryCounters;
import java.util.ArrayList;
import java.util.List;

/**
 * A registry's counts of assets, leases and events, updated with every transaction.
 *
 * @param assets by type and status, including combinations without assets
 * @param leases includes expired leases that no command has ended
 * @param events events since the registry was opened
 */
public record RegistryTotals(List<Assets> assets, long leases, RegistryEventCounts events) {
  /**
   * The assets of a type and status.
   *
   * @param count number of assets
   * @param bytes sum of their sizes; a shared blob counts for each of its assets
   */
  public record Assets(AssetType type, AssetStatus status, long count, long bytes) {}

  public RegistryTotals {
    assets = List.copyOf(assets);
  }

  static RegistryTotals of(RegistryCounters.Counted counted) {
    List<Assets> assets = new ArrayList<>();
    for (AssetType type : AssetType.values()) {
      for (AssetStatus status : AssetStatus.values()) {
        if (type != AssetType.UNRECOGNIZED && status != AssetStatus.UNRECOGNIZED) {
          Assets some =
              new Assets(type, status, counted.assets(type, status), counted.bytes(type, status));
          if (some.count() != 0 || isUsual(type, status)) {
            assets.add(some);
          }
        }
      }
    }
    return new RegistryTotals(assets, counted.leases(), counted.events());
  }

  private static boolean isUsual(AssetType type, AssetStatus status) {
    return type != AssetType.ASSET_TYPE_UNSPECIFIED
        && status != AssetStatus.ASSET_STATUS_UNSPECIFIED
        && status != AssetStatus.ASSET_STATUS_UPLOADING;
  }
}
