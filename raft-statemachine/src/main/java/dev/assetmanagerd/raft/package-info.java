/**
 * Replicates the registry with Apache Ratis: proposes commands, applies the log, confirms reads and
 * changes the members.
 *
 * <p>Start with {@link dev.assetmanagerd.raft.RaftNode}; {@code RaftEngine} creates its parts,
 * which are in the subpackages. {@code RaftMonitor} reports their state.
 *
 * <p>One thread, {@code registry-applier}, writes the registry; queries run on the caller's thread.
 * Futures complete on the {@code raft-callback} pool, and timeouts fire on {@code raft-timers};
 * neither may be blocked. Raft snapshots, replica hashes, early elections and leadership
 * notifications each have their own thread.
 *
 * <p>The business rules are in {@link dev.assetmanagerd.registry}. This package knows neither HTTP,
 * environment variables nor blob storage.
 */
@NullMarked
package dev.assetmanagerd.raft;

import org.jspecify.annotations.NullMarked;
