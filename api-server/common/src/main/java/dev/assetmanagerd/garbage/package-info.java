/**
 * Keeps the registry and the blob store in order: collects unused assets, deletes blobs, sweeps
 * leftovers, and scrubs blobs for damage. This package does not serve the bytes of assets.
 */
@NullMarked
package dev.assetmanagerd.garbage;

import org.jspecify.annotations.NullMarked;
