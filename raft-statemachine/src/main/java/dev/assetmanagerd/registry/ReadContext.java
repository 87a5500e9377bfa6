package dev.assetmanagerd.registry;

/** A connection in a read transaction, with the format level and the cluster clock that it sees. */
public record ReadContext(Sql sql, int formatLevel, long clockMillis) {}
