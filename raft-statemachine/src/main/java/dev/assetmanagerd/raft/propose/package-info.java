/**
 * Brings commands into the log. {@code ProposalQueue} sends them to the leader, where {@code
 * LeaderLogWriter} appends them.
 */
@NullMarked
package dev.assetmanagerd.raft.propose;

import org.jspecify.annotations.NullMarked;
