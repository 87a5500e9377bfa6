package dev.assetmanagerd.raft.base;

/**
 * Identifies a cluster and its lineage. Nodes ignore messages meant for any other.
 *
 * @param lineage see {@code RaftNode.lineage}; may be empty
 */
public record ClusterName(String clusterId, String lineage) {}
