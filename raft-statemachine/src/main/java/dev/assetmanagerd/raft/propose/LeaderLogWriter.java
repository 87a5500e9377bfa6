package dev.assetmanagerd.raft.propose;

import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.log.v1.Outcome;
import dev.assetmanagerd.node.v1.ProposeResponse;
import dev.assetmanagerd.raft.apply.AppliedEntryListener;
import dev.assetmanagerd.raft.apply.ProposedEntry;
import dev.assetmanagerd.raft.base.ClusterUnavailableException;
import dev.assetmanagerd.raft.base.ClusterUnavailableException.Reason;
import dev.assetmanagerd.raft.base.Timers;
import dev.assetmanagerd.raft.ratis.LeadershipEvidence;
import dev.assetmanagerd.raft.ratis.RatisConfig;
import java.io.IOException;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.concurrent.atomic.AtomicInteger;
import java.util.concurrent.atomic.AtomicLong;
import org.apache.ratis.protocol.ClientId;
import org.apache.ratis.protocol.RaftClientAsynchronousProtocol;
import org.apache.ratis.protocol.RaftClientReply;
import org.apache.ratis.protocol.RaftClientRequest;
import org.apache.ratis.server.RaftServer;
import org.jspecify.annotations.Nullable;

/**
 * Appends entries to the Raft log of this process while this node leads. Thread-safe.
 *
 * <p>Every entry has its own call id. Repeated calls are recognized by the idempotency keys in
 * commands, not by Ratis's retry cache, which is lost at a restart.
 */
public final class LeaderLogWriter {
  private static final long ANNOUNCE_MILLIS = 8;

  private final RaftServer.Division division;
  private final RaftClientAsynchronousProtocol log;
  private final LogEntryFactory entryFactory;
  private final CommandAdmission admission;
  private final Executor executor;
  private final LeadershipEvidence followers;
  private final Timers timers;
  private final AtomicInteger inFlight = new AtomicInteger();
  private final AtomicBoolean announcing = new AtomicBoolean();
  private final ClientId clientId = ClientId.randomId();
  private final AtomicLong callIds = new AtomicLong();
  private volatile @Nullable AppliedEntryListener listener;

  /**
   * @param admission rejects commands that must not be in the log
   * @param executor runs the callbacks of results, so that they do not delay the applying thread
   */
  public LeaderLogWriter(
      RaftServer.Division division,
      LogEntryFactory entryFactory,
      CommandAdmission admission,
      Executor executor,
      LeadershipEvidence followers,
      Timers timers) {
    this.followers = followers;
    this.timers = timers;
    this.division = division;
    // Ratis's division implements this interface. Using it directly saves a thread and a queue per
    // entry.
    this.log = (RaftClientAsynchronousProtocol) division;
    this.entryFactory = entryFactory;
    this.admission = admission;
    this.executor = executor;
  }

  /** Sets the listener that is told when an entry proposed by this node has been applied. */
  public void listen(AppliedEntryListener listener) {
    this.listener = listener;
  }

  /**
   * Proposes one entry. Fails with {@link ClusterUnavailableException}, which tells whether the
   * entry may still be committed.
   *
   * <p>Commands that the registry's format level does not allow are rejected and not appended.
   *
   * @param commands may be empty; the entry then only moves the cluster clock
   */
  public CompletableFuture<ProposeResponse> append(List<Command> commands) {
    return admission.append(
        commands, division.getRaftLog().getLastCommittedIndex(), this::appendAdmitted);
  }

  private CompletableFuture<ProposeResponse> appendAdmitted(List<Command> commands) {
    long term = division.getInfo().getCurrentTerm();
    var proposal = new ProposedEntry(entryFactory.stamp(commands, term), term, System::nanoTime);
    if (proposal.size() > RatisConfig.ENTRY_BYTES_MAX / 2) {
      // Ratis would refuse the entry too, but leak one of its 4,096 permits for pending writes.
      // Once all have leaked, it refuses every write.
      throw new IllegalArgumentException(
          "the Raft log entry is too large: " + proposal.size() + " bytes");
    }
    CompletableFuture<RaftClientReply> reply;
    inFlight.incrementAndGet();
    try {
      reply = log.submitClientRequestAsync(request(proposal));
    } catch (IOException | RuntimeException e) {
      inFlight.decrementAndGet();
      return CompletableFuture.failedFuture(failure(proposal, e));
    }
    return reply.handleAsync(
        (done, failure) -> {
          if (inFlight.decrementAndGet() == 0) {
            announceSoon();
          }
          return result(proposal, done, failure);
        },
        executor);
  }

  /**
   * Schedules a heartbeat with the commit index. Followers normally learn of a commit from the next
   * entry, but an idle leader sends none.
   */
  private void announceSoon() {
    if (announcing.compareAndSet(false, true)) {
      long proposed = callIds.get();
      timers.after(
          ANNOUNCE_MILLIS,
          () -> {
            announcing.set(false);
            if (callIds.get() == proposed) {
              followers.announceCommit(division.getRaftLog().getLastCommittedIndex());
            } else {
              announceSoon();
            }
          });
    }
  }

  private RaftClientRequest request(ProposedEntry proposal) {
    return RaftClientRequest.newBuilder()
        .setClientId(clientId)
        .setServerId(division.getId())
        .setGroupId(division.getMemberId().getGroupId())
        .setCallId(callIds.incrementAndGet())
        .setMessage(proposal)
        .setType(RaftClientRequest.writeRequestType())
        .build();
  }

  private ProposeResponse result(
      ProposedEntry proposal, @Nullable RaftClientReply reply, @Nullable Throwable failure) {
    if (reply == null) {
      throw failure(proposal, failure);
    }
    List<Outcome> outcomes = proposal.outcomes();
    if (!reply.isSuccess() || outcomes == null) {
      throw failure(proposal, reply.getException());
    }
    AppliedEntryListener current = listener;
    if (current != null) {
      current.onApplied(proposal.entry(), reply.getLogIndex(), proposal.times());
    }
    return ProposeResponse.newBuilder()
        .addAllOutcomes(outcomes)
        .setIndex(reply.getLogIndex())
        .build();
  }

  private static RuntimeException failure(ProposedEntry proposal, @Nullable Throwable cause) {
    String why = cause == null ? "no outcome" : cause.getClass().getSimpleName();
    return new ClusterUnavailableException(
        Reason.NO_LEADER,
        proposal.appended(),
        (proposal.appended()
                ? "leadership ended before the entry was committed: "
                : "the entry was not proposed: ")
            + why);
  }
}
