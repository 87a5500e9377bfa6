package dev.assetmanagerd.raft.propose;

import static dev.assetmanagerd.raft.base.ClusterUnavailableException.stopping;

import com.google.errorprone.annotations.concurrent.GuardedBy;
import dev.assetmanagerd.base.Backoff;
import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.node.v1.ProposeRequest;
import dev.assetmanagerd.node.v1.ProposeResponse;
import dev.assetmanagerd.raft.base.ClusterUnavailableException;
import dev.assetmanagerd.raft.base.ClusterUnavailableException.Reason;
import dev.assetmanagerd.raft.base.NotLeaderException;
import dev.assetmanagerd.raft.base.PeerLink;
import dev.assetmanagerd.raft.base.RaftView;
import dev.assetmanagerd.raft.base.Timers;
import io.grpc.Deadline;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.IdentityHashMap;
import java.util.Iterator;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.Executor;
import java.util.concurrent.TimeUnit;
import java.util.function.Predicate;
import org.jspecify.annotations.Nullable;

/**
 * Batches commands and sends them to the leader, which is either this node or one reached through
 * the {@link PeerLink}.
 *
 * <pre>
 *   propose ──► waiting ──► batch in flight ──► outcome, or unknown
 *                  ▲               │
 *                  └── not proposed: again after a while
 * </pre>
 *
 * <p>A command is sent immediately if no batch is in flight. Otherwise it joins the next batch,
 * which is sent early if it is full, or if the previous batch is slow or went to another leader.
 * Commands that were certainly not proposed are retried until their deadline. Commands with an
 * unknown outcome are never retried, because only the caller knows whether that is safe. Every
 * future completes by its deadline.
 *
 * <p>Applying a large command can take as long as a thousand small ones. So it is sent alone, and
 * small commands overtake the large ones that wait. A caller's command that has used half of its
 * time waiting for other batches is refused, because its outcome would probably come too late.
 *
 * <p>Thread-safe.
 */
public final class ProposalQueue {
  /** Largest command; larger ones are rejected, since no entry could hold them. */
  static final int COMMAND_BYTES_MAX = 1 << 20;

  static final int BATCH_COMMANDS_MAX = 512;
  static final int BATCH_BYTES_MAX = 1 << 20;

  /** The leader holds the outcomes of a batch at once, and a follower accepts 16 MiB of them. */
  static final int BATCH_OUTCOME_BYTES_MAX = 8 << 20;

  private static final int SMALL_COMMAND_BYTES = 64 << 10;

  /** Enough for the leases on a VM's images, whatever their labels. */
  private static final int SMALL_OUTCOME_BYTES = 2 << 20;

  public static final int WAITING_COMMANDS_MAX = 8192;
  static final long WAITING_BYTES_MAX = 32L << 20;

  /** The maximum number of batches in flight to one leader. */
  private static final int IN_FLIGHT_MAX = 4;

  /** A small command waits until these are applied. */
  private static final int LARGE_IN_FLIGHT_MAX = 2;

  /**
   * How long a batch in flight may delay the next one. Waiting makes batches larger and so cheaper
   * per command, but the batch in flight may have been lost.
   */
  private static final long SLOW_MILLIS = 50;

  private static final Backoff BACKOFF = Backoff.ofMillis(5, 200);

  /** How long a batch still counts as in flight after all its deadlines have passed. */
  private static final long GRACE_MILLIS = 1_000;

  private record Flight(@Nullable String leader, long sentNanos, boolean large) {}

  private final RaftView raft;
  private final LeaderLogWriter log;
  private final PeerLink link;
  private final Timers timers;
  private final Executor executor;
  private final LoadShedder shedding;
  private final OutcomeSizes outcomes;

  @GuardedBy("this")
  private final ArrayDeque<PendingCommand> waiting = new ArrayDeque<>();

  @GuardedBy("this")
  private final IdentityHashMap<List<PendingCommand>, Flight> sent = new IdentityHashMap<>();

  @GuardedBy("this")
  private long waitingBytes;

  @GuardedBy("this")
  private int failuresInARow;

  @GuardedBy("this")
  private boolean pumpScheduled;

  @GuardedBy("this")
  private boolean slowCheckScheduled;

  /** Whether the last batch left a command behind because of a size. */
  @GuardedBy("this")
  private boolean overflowed;

  @GuardedBy("this")
  private int holds;

  @GuardedBy("this")
  private CompletableFuture<Void> idle = new CompletableFuture<>();

  @GuardedBy("this")
  private boolean closed;

  /** When commands last had to wait for a leader, and not for other batches. */
  @GuardedBy("this")
  private long leaderlessNanos = System.nanoTime();

  /** The leader that accepted commands at the last attempt to send, if any. */
  @GuardedBy("this")
  private @Nullable String lastAccepting;

  /**
   * @param executor sends delayed batches, because an append may block on a Ratis lock and the
   *     timer thread must not
   * @param shedding decides which commands to reject under overload
   */
  public ProposalQueue(
      RaftView raft,
      LeaderLogWriter log,
      PeerLink link,
      Timers timers,
      Executor executor,
      LoadShedder shedding,
      OutcomeSizes outcomes) {
    this.outcomes = outcomes;
    this.executor = executor;
    this.shedding = shedding;
    this.raft = raft;
    this.log = log;
    this.link = link;
    this.timers = timers;
  }

  /**
   * Queues a command for the leader. The future may fail with {@link ClusterUnavailableException}.
   */
  public CompletableFuture<CommittedOutcome> propose(Command command, Deadline deadline) {
    ClusterUnavailableException refusal = shedding.refusal(command, deadline);
    if (refusal != null) {
      return CompletableFuture.failedFuture(refusal);
    }
    PendingCommand pending = new PendingCommand(command, deadline, false);
    CompletableFuture<CommittedOutcome> outcome =
        outcomes
            .leasesLargeAsset(command)
            .thenCompose(large -> submit(List.of(pending.withLargeOutcome(large))).getFirst());
    shedding.watch(outcome);
    return outcome;
  }

  /**
   * Proposes commands that a follower has forwarded. Fails with {@link NotLeaderException} if this
   * node is not the leader and nothing was proposed.
   */
  public CompletableFuture<ProposeResponse> proposeHere(List<Command> commands, Deadline deadline) {
    List<CompletableFuture<CommittedOutcome>> results =
        submit(commands.stream().map(one -> new PendingCommand(one, deadline, true)).toList());
    return CompletableFuture.allOf(results.toArray(CompletableFuture<?>[]::new))
        .handle((done, failure) -> ProposalResults.combine(results, failure != null));
  }

  /**
   * Sends waiting commands without further back-off, because the leader changed or became ready.
   */
  public void wake() {
    synchronized (this) {
      failuresInARow = 0;
      pumpScheduled = false;
    }
    pump();
  }

  /**
   * Stops appending to this node's log until {@link #resume}, because an entry in flight during a
   * leadership transfer would have an unknown outcome. New commands wait for the next leader.
   *
   * @return completes when nothing is in flight
   */
  public CompletableFuture<Void> hold() {
    synchronized (this) {
      holds++;
      if (!sent.isEmpty()) {
        idle = idle.isDone() ? new CompletableFuture<>() : idle;
        return idle.copy();
      }
    }
    return CompletableFuture.allOf();
  }

  /** Ends one {@link #hold}. */
  public void resume() {
    synchronized (this) {
      holds--;
    }
    pump();
  }

  /** Fails the commands still in flight at shutdown, with an unknown outcome. */
  public void closeInFlight() {
    List<List<PendingCommand>> left;
    synchronized (this) {
      left = List.copyOf(sent.keySet());
    }
    var failure =
        new ClusterUnavailableException(
            Reason.STOPPING, true, "this node stopped before it knew the outcome");
    left.forEach(batch -> batch.forEach(pending -> pending.fail(failure)));
  }

  /** Counts the commands that are queued or in flight. */
  public synchronized int pending() {
    return waiting.size() + sent.keySet().stream().mapToInt(List::size).sum();
  }

  /** Fails all queued commands and rejects new ones. */
  public void close() {
    List<PendingCommand> left;
    synchronized (this) {
      closed = true;
      left = new ArrayList<>(waiting);
      waiting.clear();
      waitingBytes = 0;
    }
    left.forEach(pending -> pending.fail(stopping()));
  }

  private List<CompletableFuture<CommittedOutcome>> submit(List<PendingCommand> added) {
    ClusterUnavailableException refusal = enqueue(added);
    for (PendingCommand pending : added) {
      if (refusal != null) {
        pending.fail(refusal);
      } else if (pending.bytes() <= COMMAND_BYTES_MAX) {
        pending.expireWith(timers, () -> tooLate(pending));
      } else {
        pending.complete(new CommittedOutcome(ProposalResults.tooLarge(pending), 0));
      }
    }
    pump();
    return added.stream().map(PendingCommand::future).toList();
  }

  /** Queues the commands and returns null, or queues none and returns the reason. */
  private synchronized @Nullable ClusterUnavailableException enqueue(List<PendingCommand> added) {
    if (closed) {
      return stopping();
    }
    long bytes = added.stream().mapToLong(PendingCommand::bytes).sum();
    if (waiting.size() + added.size() > WAITING_COMMANDS_MAX
        || waitingBytes + bytes > Math.max(WAITING_BYTES_MAX, bytes)) {
      return new ClusterUnavailableException(
          Reason.OVERLOADED,
          false,
          "%d commands of %d bytes are already waiting".formatted(waiting.size(), waitingBytes));
    }
    for (PendingCommand pending : added) {
      if (pending.bytes() <= COMMAND_BYTES_MAX) {
        waiting.add(pending);
        waitingBytes += pending.bytes();
      }
    }
    return null;
  }

  /** Sends as many batches as may be in flight. */
  private void pump() {
    while (true) {
      List<PendingCommand> misdirected = List.of();
      List<PendingCommand> late = List.of();
      List<PendingCommand> batch = List.of();
      String leader = raft.leaderId();
      boolean here = raft.self().equals(leader);
      boolean ready = here ? raft.leadingReady() : leader != null;
      synchronized (this) {
        if (!here) {
          misdirected = takeAll(PendingCommand::hereOnly);
        }
        boolean held = here && holds > 0;
        String accepting = ready && !held && !pumpScheduled ? leader : null;
        if (accepting == null || !accepting.equals(lastAccepting)) {
          leaderlessNanos = System.nanoTime();
        }
        lastAccepting = accepting;
        if (!waiting.isEmpty() && !closed && !held && maySend(leader)) {
          if (ready && !pumpScheduled) {
            late = takeLate();
            batch = takeBatch(leader);
          } else {
            shedding.forget();
            schedulePump();
          }
        }
      }
      misdirected.forEach(pending -> pending.fail(new NotLeaderException(leader)));
      late.forEach(pending ->
          pending.fail(
              new ClusterUnavailableException(
                  Reason.OVERLOADED, false, "other writes have delayed this one for too long")));
      if (batch.isEmpty()) {
        return;
      }
      send(batch, here ? null : leader);
    }
  }

  /** Whether another batch may be sent now. If it is only too early, schedules another attempt. */
  @GuardedBy("this")
  private boolean maySend(@Nullable String leader) {
    int inFlight = 0;
    long waitMillis = 0;
    for (Flight flight : sent.values()) {
      if (Objects.equals(flight.leader(), leader)) {
        inFlight++;
        long ageMillis = TimeUnit.NANOSECONDS.toMillis(System.nanoTime() - flight.sentNanos());
        waitMillis = Math.max(waitMillis, SLOW_MILLIS - ageMillis);
      }
    }
    if (inFlight >= IN_FLIGHT_MAX) {
      return false;
    }
    if (waitMillis == 0
        || overflowed
        || waiting.size() >= BATCH_COMMANDS_MAX
        || waitingBytes >= BATCH_BYTES_MAX) {
      return true;
    }
    if (!slowCheckScheduled) {
      slowCheckScheduled = true;
      timers.after(
          waitMillis,
          () -> {
            synchronized (this) {
              slowCheckScheduled = false;
            }
            executor.execute(this::pump);
          });
    }
    return false;
  }

  @GuardedBy("this")
  private List<PendingCommand> takeAll(Predicate<PendingCommand> wanted) {
    List<PendingCommand> taken = new ArrayList<>();
    waiting.removeIf(pending -> wanted.test(pending) && taken.add(pending));
    waitingBytes -= taken.stream().mapToLong(PendingCommand::bytes).sum();
    return taken;
  }

  /** A follower's batch succeeds or fails as a whole, and the leader's jobs are never refused. */
  @GuardedBy("this")
  private List<PendingCommand> takeLate() {
    long since = leaderlessNanos;
    return takeAll(pending ->
        !pending.hereOnly() && pending.command().getOnlyInTerm() == 0 && pending.isLate(since));
  }

  /** Returns the oldest command alone if it is large and may be sent, or else small ones. */
  @GuardedBy("this")
  private List<PendingCommand> takeBatch(@Nullable String leader) {
    overflowed = false;
    List<PendingCommand> batch = new ArrayList<>();
    while (batch.isEmpty() && !waiting.isEmpty() && maySendAsLarge(waiting.element(), leader)) {
      take(waiting.remove(), batch);
    }
    boolean large = !batch.isEmpty();
    if (large) {
      outcomes.refine();
      overflowed = !waiting.isEmpty();
    } else {
      takeSmall(batch);
    }
    if (!batch.isEmpty()) {
      sent.put(batch, new Flight(leader, System.nanoTime(), large));
    }
    return batch;
  }

  @GuardedBy("this")
  private boolean maySendAsLarge(PendingCommand pending, @Nullable String leader) {
    return isLarge(pending, outcomes.of(pending.command()))
        && sent.values().stream()
                .filter(flight -> flight.large() && Objects.equals(flight.leader(), leader))
                .count()
            < LARGE_IN_FLIGHT_MAX;
  }

  @GuardedBy("this")
  private void takeSmall(List<PendingCommand> batch) {
    long bytes = 0;
    long outcomeBytes = 0;
    Iterator<PendingCommand> candidates = waiting.iterator();
    while (candidates.hasNext() && batch.size() < BATCH_COMMANDS_MAX) {
      PendingCommand next = candidates.next();
      long outcome = outcomes.of(next.command());
      if (isLarge(next, outcome)) {
        overflowed = true;
        continue;
      }
      if (bytes + next.bytes() > BATCH_BYTES_MAX) {
        break;
      }
      if (outcomeBytes + outcome > BATCH_OUTCOME_BYTES_MAX) {
        outcomes.refine();
        overflowed = true;
        break;
      }
      candidates.remove();
      take(next, batch);
      bytes += next.bytes();
      outcomeBytes += outcome;
    }
  }

  private static boolean isLarge(PendingCommand pending, long outcomeBytes) {
    return pending.largeOutcome()
        || pending.bytes() > SMALL_COMMAND_BYTES
        || outcomeBytes > SMALL_OUTCOME_BYTES;
  }

  @GuardedBy("this")
  private void take(PendingCommand pending, List<PendingCommand> batch) {
    waitingBytes -= pending.bytes();
    if (pending.markSent()) { // else it has expired
      batch.add(pending);
    }
  }

  /** Suspends sending for a back-off period, or until {@link #wake} is called. */
  @GuardedBy("this")
  private void schedulePump() {
    if (pumpScheduled) {
      return;
    }
    pumpScheduled = true;
    long delay = BACKOFF.pause(failuresInARow).toMillis();
    timers.after(
        delay,
        () -> {
          synchronized (this) {
            pumpScheduled = false;
          }
          executor.execute(this::pump);
        });
  }

  private void send(List<PendingCommand> batch, @Nullable String leader) {
    List<Command> commands = batch.stream().map(PendingCommand::command).toList();
    Deadline latest = batch.getFirst().deadline();
    for (PendingCommand pending : batch) {
      latest = latest.isBefore(pending.deadline()) ? pending.deadline() : latest;
    }
    CompletableFuture<ProposeResponse> response;
    try {
      response = leader == null ? log.append(commands) : forward(commands, leader, latest);
    } catch (RuntimeException e) {
      response = CompletableFuture.failedFuture(e);
    }
    // Each command has its own timeout. This one stops a lost batch from blocking later ones.
    var bounded =
        timers.bound(
            response,
            latest.offset(GRACE_MILLIS, TimeUnit.MILLISECONDS),
            () -> new ClusterUnavailableException(Reason.DEADLINE, true, "no answer in time"));
    var _ = bounded.whenComplete((value, failure) -> finish(batch, value, failure));
  }

  private CompletableFuture<ProposeResponse> forward(
      List<Command> commands, String leader, Deadline deadline) {
    var request =
        ProposeRequest.newBuilder().addAllCommands(commands).setLineage(raft.lineage()).build();
    // Copied, because our timeout must not complete a future that the link owns.
    return link.propose(leader, request, deadline).copy();
  }

  private void finish(
      List<PendingCommand> batch, @Nullable ProposeResponse response, @Nullable Throwable thrown) {
    Throwable failure = thrown instanceof CompletionException e ? e.getCause() : thrown;
    boolean again = failure != null && ProposalResults.isNotProposed(failure);
    CompletableFuture<Void> drained;
    synchronized (this) {
      sent.remove(batch);
      drained = sent.isEmpty() ? idle : new CompletableFuture<>();
      failuresInARow = again ? failuresInARow + 1 : 0;
      if (again && !closed) {
        putBack(batch);
        schedulePump();
      }
    }
    if (response != null) {
      ProposalResults.deliver(batch, response);
    } else if (!again || isClosed()) {
      ProposalResults.fail(batch, failure);
    }
    drained.complete(null);
    pump();
  }

  private synchronized boolean isClosed() {
    return closed;
  }

  /** Returns a batch to the front of the queue, keeping its order. */
  @GuardedBy("this")
  private void putBack(List<PendingCommand> batch) {
    for (int i = batch.size() - 1; i >= 0; i--) {
      PendingCommand pending = batch.get(i);
      if (pending.markWaiting()) {
        waiting.addFirst(pending);
        waitingBytes += pending.bytes();
      }
    }
  }

  private ClusterUnavailableException tooLate(PendingCommand pending) {
    synchronized (this) {
      if (waiting.remove(pending)) {
        waitingBytes -= pending.bytes();
      }
    }
    if (pending.sent()) {
      return new ClusterUnavailableException(
          Reason.DEADLINE, true, "no outcome was known at the deadline");
    }
    return raft.leaderId() == null
        ? ClusterUnavailableException.noLeader()
        : new ClusterUnavailableException(
            Reason.DEADLINE, false, "the command was not proposed before the deadline");
  }
}
