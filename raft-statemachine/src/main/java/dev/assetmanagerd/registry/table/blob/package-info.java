/**
 * The tables that track blobs from upload to deletion, including what keeps them: backups, deleted
 * assets and store moves.
 *
 * <p>Start with {@code BlobRows}. Writes run on the apply thread, and queries on the caller's
 * thread.
 */
@NullMarked
package dev.assetmanagerd.registry.table.blob;

import org.jspecify.annotations.NullMarked;
