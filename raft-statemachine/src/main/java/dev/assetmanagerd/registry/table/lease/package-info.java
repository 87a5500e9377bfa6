/**
 * The tables of leases and sessions.
 *
 * <p>Start with {@code LeaseWriter} and {@code LeaseQueries}. Writes run on the apply thread, and
 * queries on the caller's thread.
 */
@NullMarked
package dev.assetmanagerd.registry.table.lease;

import org.jspecify.annotations.NullMarked;
