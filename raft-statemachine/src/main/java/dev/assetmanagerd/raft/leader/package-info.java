/** The periodic work of the leader ({@code LeaderTasks}), and changes of leadership. */
@NullMarked
package dev.assetmanagerd.raft.leader;

import org.jspecify.annotations.NullMarked;
