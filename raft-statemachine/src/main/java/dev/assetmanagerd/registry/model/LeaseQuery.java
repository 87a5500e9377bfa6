package dev.assetmanagerd.registry.model;

import org.jspecify.annotations.Nullable;

/**
 * Selects leases to list, sorted by id. A lease must match all filters; null means any.
 *
 * @param assetId the asset
 * @param holder who acquired the lease
 * @param sessionId the session
 * @param expiringWithinMillis only leases that end within this time on the cluster clock unless
 *     they or their session are renewed
 * @param afterId the last id of the page before
 * @param limit maximum number of leases
 */
public record LeaseQuery(
    @Nullable String assetId,
    @Nullable String holder,
    @Nullable String sessionId,
    @Nullable Long expiringWithinMillis,
    @Nullable String afterId,
    int limit) {
  public LeaseQuery {
    if (limit < 1) {
      throw new IllegalArgumentException("limit must be 1 or more: " + limit);
    }
  }
}
