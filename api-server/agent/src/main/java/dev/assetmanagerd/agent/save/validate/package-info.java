/**
 * Decides whether a save is accepted, and which files it consists of. {@code SaveValidator} is the
 * entry point.
 *
 * <p>Nothing here does I/O. What is certainly wrong is rejected. What may be wrong is a
 * <em>doubt</em>: SaveVm rejects that too, while PublishSnapshot stores it with the snapshot, so
 * that each prepare warns.
 */
@NullMarked
package dev.assetmanagerd.agent.save.validate;

import org.jspecify.annotations.NullMarked;
