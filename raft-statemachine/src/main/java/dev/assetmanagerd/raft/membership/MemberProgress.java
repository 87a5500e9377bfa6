package dev.assetmanagerd.raft.membership;

/**
 * The leader's view of a member.
 *
 * @param matchIndex last log entry that the member is known to have; -1 if unknown
 * @param contactMillis milliseconds since the member last answered; -1 if it has not answered this
 *     leader; 0 for the leader itself
 */
public record MemberProgress(long matchIndex, long contactMillis) {}
