/**
 * What the other parts of {@code raft} share: the view of the Ratis server, the link to other
 * nodes, timeouts and exceptions.
 */
@NullMarked
package dev.assetmanagerd.raft.base;

import org.jspecify.annotations.NullMarked;
