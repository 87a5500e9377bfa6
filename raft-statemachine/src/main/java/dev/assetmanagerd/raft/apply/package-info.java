/**
 * Applies committed log entries to the registry, on the single thread {@code registry-applier}, and
 * takes Raft snapshots. Start with {@code RegistryStateMachine}.
 */
@NullMarked
package dev.assetmanagerd.raft.apply;

import org.jspecify.annotations.NullMarked;
