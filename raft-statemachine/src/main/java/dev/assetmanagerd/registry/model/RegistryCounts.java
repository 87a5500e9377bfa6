package dev.assetmanagerd.registry.model;

/**
 * Number of objects in a registry.
 *
 * @param assets assets of any status
 * @param leases includes expired leases that have not been removed yet
 * @param sessions includes expired sessions that have not been removed yet
 */
public record RegistryCounts(long assets, long leases, long sessions) {}
