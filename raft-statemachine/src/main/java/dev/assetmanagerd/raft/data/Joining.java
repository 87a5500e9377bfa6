package dev.assetmanagerd.raft.data;

/**
 * Set for a node that is to be added to a running cluster. It starts alone, does not vote, and
 * waits.
 *
 * @param lineage the cluster's generation, as a member reported it
 * @param behind commit index of the cluster when it was asked. Configurations up to there may name
 *     an earlier node of the same id, so they are ignored; -1 if unknown
 */
public record Joining(String lineage, long behind) {}
