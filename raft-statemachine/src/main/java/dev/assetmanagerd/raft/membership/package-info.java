/** Adds, promotes and removes the members of the cluster. Start with {@code Membership}. */
@NullMarked
package dev.assetmanagerd.raft.membership;

import org.jspecify.annotations.NullMarked;
