/**
 * Replicates the registry with Apache Ratis: proposes commands, applies the log, confirms reads and
 * changes the members.
 *
 * <p>Start with {@link dev.assetmanagerd.raft.RaftNode}; {@code RaftEngine} creates its parts:
 *
 * <ul>
 *   <li>Proposing: {@code ProposalQueue}, {@code PendingCommand}, {@code ProposalResults}, {@code
 *       Shedding}, {@code PeerLink}.
 *   <li>Appending on the leader: {@code LeaderLog}, {@code Admission}, {@code Stamper}, {@code
 *       IdFiller}, {@code ProposedEntry}.
 *   <li>Applying: {@code RegistryStateMachine}, {@code ApplyThread}, {@code AppliedIndex}, {@code
 *       LiveRegistry}, {@code Snapshotter}, {@code ReplicaHashes}.
 *   <li>Reading and watching: {@code ReadBarrier}, {@code LeaderReads}, {@code LeaderLeaseClock},
 *       {@code Freshness}, {@code ChangeHistory}, {@code IndexOffset}.
 *   <li>Leading: {@code Leadership}, {@code Handover}, and the {@code LeaderTasks} ({@code
 *       ClusterClock}, {@code LeaseExpiry}, {@code MemberWatch}).
 *   <li>Members: {@code Membership}, {@code Members}, {@code KnownMembers}, {@code Departure}.
 *   <li>Monitoring: {@code RaftMonitor}, {@code RaftState}, {@code RaftFiles}, {@code ClockSkew},
 *       {@code RegistryTimings}.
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
