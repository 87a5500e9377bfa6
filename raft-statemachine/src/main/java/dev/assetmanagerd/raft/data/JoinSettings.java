package dev.assetmanagerd.raft.data;

/**
 * Settings for a node that joins a running cluster. It waits without voting until it is added.
 *
 * @param lineage the id of the cluster's history, as a member reported it
 * @param behind the cluster's commit index when this node asked to join. Configurations up to that
 *     index may name an earlier node of the same id, so they are ignored; -1 if unknown
 */
public record JoinSettings(String lineage, long behind) {}
