package dev.assetmanagerd.cli.base;

import com.google.common.collect.ImmutableListMultimap;
import com.google.common.collect.ListMultimap;
import dev.assetmanagerd.api.v1.Asset;
import java.util.List;

/** Prints assets as rows. */
public final class AssetTable {
  private AssetTable() {}

  public static Table of(List<Asset> assets) {
    return of(assets, ImmutableListMultimap.of(), false);
  }

  /**
   * Adds what a list shows.
   *
   * @param channels the channels that point to each id
   * @param byUse whether to show the time since the last use instead of the age
   */
  public static Table of(List<Asset> assets, ListMultimap<String, String> channels, boolean byUse) {
    String time = byUse ? "USED" : "AGE";
    Table table =
        new Table(
                "ID",
                "NAME",
                "TYPE",
                "STATUS",
                "SIZE",
                "SHA-256",
                "REFS",
                "CREATED",
                time,
                "CHANNELS",
                "LABELS")
            .wideOnly("SHA-256", "CREATED")
            .notInCsv(time, "CHANNELS")
            .fromWidth(channels.isEmpty() ? Integer.MAX_VALUE : 100, "CHANNELS")
            .fromWidth(120, "LABELS")
            .ids("ID")
            .cut("NAME", "CHANNELS", "LABELS");
    for (Asset asset : assets) {
      table.add(
          asset.getId(),
          asset.getName(),
          Values.nameOf(asset.getType(), "ASSET_TYPE_"),
          Values.nameOf(asset.getStatus(), "ASSET_STATUS_"),
          Table.size(asset.getSizeBytes()),
          asset.getChecksum(),
          asset.getReferenceCount(),
          Table.time(asset.getCreatedAt()),
          Table.age(byUse ? asset.getLastAccessedAt() : asset.getCreatedAt()),
          String.join(",", channels.get(asset.getId())),
          Table.labels(asset.getLabelsMap()));
    }
    return table;
  }
}
