/**
 * Replicates the registry with Apache Ratis: proposes commands, applies the log, confirms reads and
 * changes the members.
 *
 * <p>Start with {@link dev.assetmanagerd.raft.RaftNode}; {@code RaftEngine} creates its parts:
 *
 * <ul>
 *   <li>Proposing: {@code ProposalQueue}, {@code PendingCommand}, {@code ProposalResults}, {@code
 *       LoadShedder}, {@code PeerLink}.
 *   <li>Appending on the leader: {@code LeaderLogWriter}, {@code CommandAdmission}, {@code
 *       LogEntryFactory}, {@code CommandIdAssigner}, {@code ProposedEntry}.
 *   <li>Applying: {@code RegistryStateMachine}, {@code ApplyThread}, {@code AppliedIndex}, {@code
 *       ReplaceableRegistry}, {@code RaftSnapshotter}, {@code ReplicaHashes}.
 *   <li>Reading and watching: {@code ReadBarrier}, {@code LeaderReadIndex}, {@code
 *       LeaderLeaseClock}, {@code ReplicaStaleness}, {@code ChangeHistory}, {@code LogIndexOffset}.
 *   <li>Leading: {@code LeadershipNotifier}, {@code LeadershipHandover}, and the {@code
 *       LeaderTasks} ({@code ClusterTimeTicker}, {@code LeaseExpiry}, {@code
 *       MemberActivityRecorder}).
 *   <li>Members: {@code Membership}, {@code Members}, {@code MembershipTracker}, {@code
 *       NodeRemovalDetector}.
 *   <li>Monitoring: {@code RaftMonitor}, {@code RaftState}, {@code RaftFileSizes}, {@code
 *       ClockSkew}, {@code RegistryTimings}.
 * </ul>
 *
 * <p>One thread, {@code registry-applier}, writes the registry; queries run on the caller's thread.
 * Futures complete on the {@code raft-callback} pool, and timeouts fire on {@code raft-timers};
 * neither may be blocked. Raft snapshots, replica hashes, early elections and leadership
 * notifications each have their own thread.
 *
 * <p>The business rules are in {@link dev.assetmanagerd.registry}. This package knows neither HTTP,
 * environment variables nor blob storage.
 */
@NullMarked
package dev.assetmanagerd.raft;

import org.jspecify.annotations.NullMarked;
