package dev.assetmanagerd.raft.apply;

import dev.assetmanagerd.log.v1.LogEntry;
import dev.assetmanagerd.registry.model.LogPosition;
import java.util.concurrent.CompletableFuture;
import org.apache.ratis.protocol.Message;
import org.jspecify.annotations.Nullable;

/**
 * A committed entry that waits to be applied.
 *
 * @param entry null for Ratis's own entries, which only advance the applied log position
 * @param bytes size in the log
 * @param proposal set if this node proposed the entry and a caller waits for the outcomes
 * @param done completes when the entry's transaction is committed
 */
record CommittedEntry(
    LogPosition position,
    @Nullable LogEntry entry,
    int bytes,
    @Nullable ProposedEntry proposal,
    CompletableFuture<Message> done) {}
