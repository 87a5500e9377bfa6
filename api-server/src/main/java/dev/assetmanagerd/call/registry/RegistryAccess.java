package dev.assetmanagerd.call.registry;

import com.google.errorprone.annotations.CanIgnoreReturnValue;
import dev.assetmanagerd.base.Await;
import dev.assetmanagerd.call.CallScope;
import dev.assetmanagerd.call.CancellableBlobReads;
import dev.assetmanagerd.call.Deadlines;
import dev.assetmanagerd.call.UnaryResponses;
import dev.assetmanagerd.call.errors.ApiErrors;
import dev.assetmanagerd.client.ErrorReason;
import dev.assetmanagerd.connect.limits.CallMemory;
import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.log.v1.IdempotencyKey;
import dev.assetmanagerd.log.v1.Outcome;
import dev.assetmanagerd.model.AccessScope;
import dev.assetmanagerd.raft.ReplicatedRegistry;
import dev.assetmanagerd.raft.propose.CommittedOutcome;
import dev.assetmanagerd.registry.RegistryView;
import dev.assetmanagerd.registry.table.apply.IdempotentOutcomes;
import dev.assetmanagerd.registry.table.apply.RefusedKeys;
import dev.assetmanagerd.telemetry.CallTrace;
import io.grpc.Context;
import io.grpc.Deadline;
import java.time.Duration;
import java.util.Optional;
import java.util.OptionalLong;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.function.Function;

/**
 * Access to the replicated registry for calls and leader jobs. Observes the caller's deadline and
 * freshness, and turns rejections into errors. Thread-safe.
 *
 * <p>Handlers use the methods that wait. Futures are for the calls that must not run out of
 * threads: those of metald and agents, renewals of leases, and long waits.
 *
 * <p>The methods that wait may run on threads of the executor. They must not need another one of
 * its threads, or they could all wait for each other.
 */
public final class RegistryAccess {
  /** Extra time to wait for a future after its deadline. It should never be needed. */
  private static final Duration GRACE = Duration.ofSeconds(5);

  /** Timeout of one step of a leader job, however long the whole job takes. */
  public static final Duration STEP_TIMEOUT = Duration.ofSeconds(10);

  /** The host whose VMs alone the current call may see; empty for none, and absent for all. */
  private static final Context.Key<String> CONFINED_TO = Context.key("assetmanagerd-confined-to");

  /** The scope to which the reads of the current call are limited. */
  private static final Context.Key<AccessScope> LIMITED_TO =
      Context.key("assetmanagerd-limited-to");

  private final ReplicatedRegistry registry;
  private final Duration defaultDeadline;
  private final Executor executor;

  /**
   * @param executor runs queries and other work after a wait, so that the registry's own threads
   *     stay free; must not refuse tasks
   */
  public RegistryAccess(ReplicatedRegistry registry, Duration defaultDeadline, Executor executor) {
    this.registry = registry;
    this.defaultDeadline = defaultDeadline;
    this.executor = executor;
  }

  /**
   * Returns the caller's deadline. If there is none, the call must be answered within {@link
   * UnaryResponses#DEFAULT_TIMEOUT}. Must run on the thread of the call.
   */
  public Deadline deadline() {
    Deadline caller = Context.current().getDeadline();
    return caller == null
        ? Deadlines.after(UnaryResponses.DEFAULT_TIMEOUT).minimum(Deadlines.after(defaultDeadline))
        : caller;
  }

  /** Returns the caller's deadline, or the default. For calls that go through all assets. */
  public Deadline deadlineForLongWork() {
    return Deadlines.ofCallOr(defaultDeadline);
  }

  /**
   * Returns the caller's deadline, but none later than the default from now. For calls that
   * transfer a blob first: their deadline may be hours away, but nobody should wait that long for a
   * leader.
   */
  public Deadline deadlineAfterTransfer() {
    return CancellableBlobReads.deadline(defaultDeadline);
  }

  /**
   * Proposes a command. Fails with an error if it is rejected. For the command that does what the
   * caller asked for, call {@link CallScope#keyed(Command.Builder)} first.
   */
  public CompletableFuture<Outcome> propose(
      CallScope scope, Command.Builder command, Deadline deadline) {
    return registry
        .propose(withRequestId(command), deadline)
        .thenApplyAsync(committed -> accepted(recorded(scope, command, committed)), forThisCall());
  }

  /**
   * Like {@link #propose}, but completes on the registry's threads: do no more there than to
   * answer.
   */
  public CompletableFuture<Outcome> proposeToAnswer(
      CallScope scope, Command.Builder command, Deadline deadline) {
    return registry
        .propose(withRequestId(command), deadline)
        .thenApplyAsync(
            committed -> accepted(recorded(scope, command, committed)),
            CallTrace.lastingContext().fixedContextExecutor(Runnable::run));
  }

  /** Proposes a command and waits for its outcome. Throws an error if it is rejected. */
  public Outcome proposeAndWait(CallScope scope, Command.Builder command, Deadline deadline) {
    return accepted(proposeRawAndWait(scope, command, deadline));
  }

  /**
   * Applies a leader job's command in this term or not at all. Blocks; throws if it is rejected.
   */
  @CanIgnoreReturnValue
  public Outcome proposeInTerm(long term, Command.Builder command) {
    return proposeInTerm(term, command, Deadlines.after(STEP_TIMEOUT)).outcome();
  }

  /** Like {@link #proposeInTerm(long, Command.Builder)}, with another deadline. */
  public CommittedOutcome proposeInTerm(long term, Command.Builder command, Deadline deadline) {
    CommittedOutcome committed =
        await(registry.propose(withRequestId(command.setOnlyInTerm(term)), deadline), deadline);
    var _ = accepted(committed.outcome());
    return committed;
  }

  /** Waits until this node has proved that it leads, or has caught up with the leader. */
  public void awaitLinearizable() {
    Deadline deadline = Deadlines.after(STEP_TIMEOUT);
    await(registry.awaitLinearizable(deadline), deadline);
  }

  /** Proposes a command and waits for its outcome, which may be a rejection. */
  public Outcome proposeRawAndWait(CallScope scope, Command.Builder command, Deadline deadline) {
    return recorded(
        scope, command, await(registry.propose(withRequestId(command), deadline), deadline));
  }

  /**
   * Waits for the outcome of an earlier call with the same idempotency key; empty if there was
   * none. Throws an error if the key came with another request, or this attempt has been ruled out.
   * Calls with several steps check this first, so that a repeated call does nothing twice.
   */
  public Optional<Outcome> replayed(CallScope scope, Deadline deadline) {
    IdempotencyKey key = scope.requestKey().orElse(null);
    if (key == null) {
      return Optional.empty();
    }
    record Known(Optional<Outcome> reply, OptionalLong nextStamp) {}
    Known known =
        readLinearizableAndWait(
            deadline, view -> new Known(view.reply(key), view.nextStamp(key.getKey())));
    if (known.reply().isPresent()) {
      accepted(known.reply().get());
      scope.replayed();
    } else {
      // This node is up to date now, which is the best time to choose a stamp for the caller.
      IdempotencyKey stamped = scope.stampedKey();
      if (stamped.hasStamp() && stamped.getStamp() < known.nextStamp().orElse(0)) {
        throw ErrorReason.STAMP_OUTDATED.error(RefusedKeys.OUTDATED);
      }
    }
    return known.reply();
  }

  /** Proposes a command, and completes with its outcome when this node has applied it. */
  CompletableFuture<Outcome> proposeRawAndApply(Command.Builder command, Deadline deadline) {
    return registry
        .propose(withRequestId(command), deadline)
        .thenCompose(committed ->
            registry.awaitApplied(committed.index(), deadline).thenApply(_ -> committed))
        .thenApplyAsync(CommittedOutcome::outcome, forThisCall());
  }

  private static Command withRequestId(Command.Builder command) {
    return command.setRequestId(UUID.randomUUID().toString()).build();
  }

  private static Outcome recorded(
      CallScope scope, Command.Builder command, CommittedOutcome committed) {
    if (command.hasIdempotency() && IdempotentOutcomes.tookEffect(committed.outcome())) {
      scope.carriedOut();
    }
    scope.wrote(committed.index());
    if (committed.outcome().getReplayed()) {
      scope.replayed();
    }
    return committed.outcome();
  }

  /** Returns the outcome, or throws an error if it is a rejection. */
  public static Outcome accepted(Outcome outcome) {
    if (outcome.hasRejection()) {
      throw ApiErrors.rejected(outcome.getRejection());
    }
    return outcome;
  }

  /** Returns a context in which lists and totals leave out the VMs of all other hosts. */
  public static Context confinedTo(String host) {
    return Context.current().withValue(CONFINED_TO, host);
  }

  /** Returns a context in which reads find no assets outside a scope. */
  public static Context limitedTo(AccessScope scope) {
    return Context.current().withValue(LIMITED_TO, scope);
  }

  /** Whether the current call sees only some VMs, or none. */
  public static boolean isConfined() {
    return CONFINED_TO.get() != null || LIMITED_TO.get() != null;
  }

  /** Returns a query that finds no assets outside a scope. */
  public static <T> Function<RegistryView, T> limited(
      AccessScope scope, Function<RegistryView, T> query) {
    return view -> {
      view.limitTo(scope);
      return query.apply(view);
    };
  }

  /** Must run on the thread of the call. */
  private static <T> Function<RegistryView, T> asCaller(Function<RegistryView, T> query) {
    AccessScope scope = LIMITED_TO.get();
    if (scope != null) { // it hides all VMs, so it includes a confinement
      return limited(scope, query);
    }
    String host = CONFINED_TO.get();
    return host == null
        ? query
        : view -> {
          view.confineTo(host);
          return query.apply(view);
        };
  }

  /** Reads with the freshness that the caller requires. */
  public <T> CompletableFuture<T> read(
      CallScope scope, Deadline deadline, Function<RegistryView, T> query) {
    CompletableFuture<Void> ready = readPoint(scope, deadline);
    return queryAfter(ready, asCaller(query));
  }

  /** Like {@link #read}, but waits, and reads on the calling thread. */
  public <T> T readAndWait(CallScope scope, Deadline deadline, Function<RegistryView, T> query) {
    await(readPoint(scope, deadline), deadline);
    return registry.query(asCaller(query));
  }

  /**
   * Reads a state that includes every write acknowledged before this call. Its lists include the
   * VMs of all hosts, even for a {@linkplain #confinedTo confined} caller.
   */
  public <T> CompletableFuture<T> readLinearizableUnconfined(
      Deadline deadline, Function<RegistryView, T> query) {
    return queryAfter(registry.awaitLinearizable(deadline), query);
  }

  /** Waits for such a state and reads it on the calling thread, as the caller may see it. */
  public <T> T readLinearizableAndWait(Deadline deadline, Function<RegistryView, T> query) {
    await(registry.awaitLinearizable(deadline), deadline);
    return registry.query(asCaller(query));
  }

  /** Reads this node's state, however old, on the calling thread. */
  public <T> T readLocal(Function<RegistryView, T> query) {
    return registry.query(query);
  }

  /**
   * Reads this node's state once it includes a log index. Waits no longer than the default
   * deadline.
   */
  public <T> CompletableFuture<T> readApplied(long index, Function<RegistryView, T> query) {
    return queryAfter(registry.awaitApplied(index, Deadlines.after(defaultDeadline)), query);
  }

  private <T> CompletableFuture<T> queryAfter(
      CompletableFuture<Void> ready, Function<RegistryView, T> query) {
    if (ready.isDone()) {
      return ready.thenApply(nothing -> registry.query(query));
    }
    return ready.thenApplyAsync(nothing -> registry.query(query), forThisCall());
  }

  /** Returns an executor whose tasks belong to the trace of the current call. */
  private Executor forThisCall() {
    return CallMemory.continuedIn(CallTrace.lastingContext()).fixedContextExecutor(executor);
  }

  private CompletableFuture<Void> readPoint(CallScope scope, Deadline deadline) {
    CompletableFuture<Void> fresh = fresh(scope.freshness(), deadline);
    if (scope.minIndex().isEmpty()) {
      return fresh;
    }
    CompletableFuture<Void> applied = registry.awaitApplied(scope.minIndex().getAsLong(), deadline);
    return CompletableFuture.allOf(fresh, applied);
  }

  private CompletableFuture<Void> fresh(CallScope.Freshness freshness, Deadline deadline) {
    return switch (freshness) {
      case CallScope.Freshness.Linearizable _ -> registry.awaitLinearizable(deadline);
      case CallScope.Freshness.Stale(Duration maxAge)
          when registry.staleness().compareTo(maxAge) > 0 ->
          CompletableFuture.failedFuture(
              ApiErrors.unavailable(
                  "this node last heard from a leader more than "
                      + maxAge.toMillis()
                      + " ms ago, and header Assetmanager-Consistency allows no older state"));
      case CallScope.Freshness.Stale _, CallScope.Freshness.Local _ ->
          CompletableFuture.completedFuture(null);
    };
  }

  /** Waits for a future. Throws its failure as an error for the caller. */
  public static <T> T await(CompletableFuture<T> future, Deadline deadline) {
    return Await.result(
        future,
        Deadlines.left(deadline).plus(GRACE),
        failure ->
            failure instanceof InterruptedException
                ? ApiErrors.outcomeUnknown("interrupted; the node is probably stopping")
                : ApiErrors.of(failure),
        () -> ApiErrors.outcomeUnknown("no answer from the registry within the deadline"));
  }
}
