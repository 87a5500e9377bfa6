/**
 * The bookkeeping for every applied log entry: the log position, outcomes for idempotency keys,
 * changes for watchers, and the removal of expired rows.
 *
 * <p>Start with {@code ApplyProgress} and {@code ChangeCapture}. Writes run on the apply thread,
 * and queries on the caller's thread.
 */
@NullMarked
package dev.assetmanagerd.registry.table.apply;

import org.jspecify.annotations.NullMarked;
