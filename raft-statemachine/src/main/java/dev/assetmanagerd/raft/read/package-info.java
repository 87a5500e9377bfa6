/** Confirms that a read sees every committed write. Start with {@code ReadBarrier}. */
@NullMarked
package dev.assetmanagerd.raft.read;

import org.jspecify.annotations.NullMarked;
