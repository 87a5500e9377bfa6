package dev.assetmanagerd.registry.model;

/**
 * Number of objects in a registry.
 *
 * @param assets assets of any status
 * @param leases includes expired leases that no command has ended
 * @param sessions includes expired sessions that no command has ended
 */
public record RegistryCounts(long assets, long leases, long sessions) {}
