package dev.assetmanagerd.registry.model;

import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.model.AssetCursor;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * One page of a listing.
 *
 * @param assets in listing order
 * @param next start of the next page; null on the last page
 */
public record AssetPage(List<Asset> assets, @Nullable AssetCursor next) {
  public AssetPage {
    assets = List.copyOf(assets);
  }
}
