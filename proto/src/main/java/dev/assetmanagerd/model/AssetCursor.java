package dev.assetmanagerd.model;

/**
 * The sort key of an asset in a listing.
 *
 * @param createdAt Unix seconds
 * @param id id of the asset
 */
public record AssetCursor(long createdAt, String id) {}
