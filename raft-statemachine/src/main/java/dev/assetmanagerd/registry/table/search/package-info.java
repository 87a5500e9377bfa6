/**
 * Lists and searches assets.
 *
 * <p>Start with {@code AssetListing} for ListAssets, and {@code AssetSearch} for text searches.
 * Writes run on the apply thread, and queries on the caller's thread.
 */
@NullMarked
package dev.assetmanagerd.registry.table.search;

import org.jspecify.annotations.NullMarked;
