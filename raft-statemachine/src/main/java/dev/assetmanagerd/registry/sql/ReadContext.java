package dev.assetmanagerd.registry.sql;

/** A connection in a read transaction, with the format level and the cluster clock that it sees. */
public record ReadContext(Sql sql, int formatLevel, long clockMillis) {}
