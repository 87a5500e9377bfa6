package dev.assetmanagerd.model;

import java.util.Comparator;

/**
 * The sort key of an asset in a listing.
 *
 * @param createdAt Unix seconds; in the answer to a query, the rank of an asset that has one
 * @param id id of the asset
 */
public record AssetCursor(long createdAt, String id) {
  public static final Comparator<AssetCursor> OLDEST_FIRST =
      Comparator.comparingLong(AssetCursor::createdAt).thenComparing(AssetCursor::id);
}
