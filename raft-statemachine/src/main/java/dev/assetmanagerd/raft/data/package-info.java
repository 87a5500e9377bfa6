/**
 * Manages a node's data directory: checks its identity and integrity, cleans up after crashes, and
 * restores it from a backup.
 *
 * <p>Start with {@code DataDirectory}, or with {@code RestoredDirectory} for restores.
 *
 * <p>This package starts no threads. Checks and restores run on the caller's thread before Raft
 * starts. Afterwards, Ratis's and the node's threads update the snapshot files and {@code
 * node.json}.
 */
@NullMarked
package dev.assetmanagerd.raft.data;

import org.jspecify.annotations.NullMarked;
