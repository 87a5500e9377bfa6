/**
 * The tables of quotas and their reservations.
 *
 * <p>Start with {@code QuotaAccounting}. Writes run on the apply thread, and queries on the
 * caller's thread.
 */
@NullMarked
package dev.assetmanagerd.registry.table.quota;

import org.jspecify.annotations.NullMarked;
