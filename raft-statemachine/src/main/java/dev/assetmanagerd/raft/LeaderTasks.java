package dev.assetmanagerd.raft;

import dev.assetmanagerd.raft.ratis.LeadershipEvidence;
import java.util.function.ObjLongConsumer;

/** The leader's periodic tasks: advance cluster time, expire leases and record active members. */
final class LeaderTasks {
  private static final long CLOCK_MILLIS = 100;
  private static final long MEMBER_WATCH_MILLIS = 1_000;

  private final ClusterTimeTicker clock;
  private final LeaseExpiry expiry;
  private final MemberActivityRecorder members;

  LeaderTasks(
      RaftView raft,
      ReplaceableRegistry registry,
      LeaderLogWriter log,
      LogEntryFactory entryFactory,
      LeadershipEvidence evidence,
      String lineage) {
    clock = new ClusterTimeTicker(raft, registry, log, entryFactory);
    expiry = new LeaseExpiry(raft::leadingReady, registry::read, log::append);
    members =
        new MemberActivityRecorder(
            lineage,
            raft::leadingReady,
            () -> evidence.heard(raft.members(), raft.selfId()),
            registry::read,
            log::append);
  }

  /**
   * Starts the tasks.
   *
   * @param every runs a task repeatedly, with that many milliseconds in between
   */
  void schedule(ObjLongConsumer<Runnable> every) {
    every.accept(clock::tick, CLOCK_MILLIS);
    every.accept(expiry::poll, CLOCK_MILLIS);
    every.accept(members::poll, MEMBER_WATCH_MILLIS);
    every.accept(members::pollIfRestored, CLOCK_MILLIS);
  }
}
