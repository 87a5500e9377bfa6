package dev.assetmanagerd.agent.vm;

import com.google.common.base.Ascii;
import com.google.common.cache.Cache;
import com.google.common.cache.CacheBuilder;
import com.google.common.util.concurrent.Striped;
import com.google.errorprone.annotations.CanIgnoreReturnValue;
import dev.assetmanagerd.agent.save.journal.SaveAncestry;
import dev.assetmanagerd.agent.save.journal.SaveJournal;
import dev.assetmanagerd.agent.v1.Claim;
import dev.assetmanagerd.agent.v1.SaveEntry;
import dev.assetmanagerd.call.errors.ApiErrors;
import dev.assetmanagerd.client.CallFailure;
import dev.assetmanagerd.manifest.SaveRequestChecks;
import dev.assetmanagerd.vm.v1.HostState;
import dev.assetmanagerd.vm.v1.PendingSave;
import dev.assetmanagerd.vm.v1.ReportedSave;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.time.Clock;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.locks.Lock;
import java.util.function.Function;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;
import org.slf4j.event.Level;

/**
 * Sends the releases that are due, and tells the cluster which saves only this host has.
 * Thread-safe.
 */
final class VmStateReporter {
  private static final Logger log = LoggerFactory.getLogger(VmStateReporter.class);
  private static final int MAX_REPORTED = 16;
  private static final int MAX_PROBLEM_CHARS = 256;

  /**
   * Younger saves are not reported: most become durable first, and the claim keeps other hosts
   * away.
   */
  private static final long QUIET_SECONDS = 3;

  private static final Duration AFTER_REFUSAL = Duration.ofSeconds(10);

  enum Result {
    SENT,
    /** A call is working on the VM. */
    BUSY,
    /** The node has no room for the call, as when many prepares wait for releases. */
    OVERLOADED,
    FAILED
  }

  private final VmOwnership ownership;
  private final ClaimStore claims;
  private final SaveJournal journal;
  private final Function<SaveEntry, String> refusals;
  private final Clock clock;

  /** The VMs of which the cluster may not know everything. */
  private final Set<String> watched = ConcurrentHashMap.newKeySet();

  /** What the cluster knows of the VMs that this host owns, or has pending saves of. */
  private final Map<String, HostState> reported = new ConcurrentHashMap<>();

  /** The VMs whose claims a node has doubted since their last report. */
  private final Set<String> doubted = ConcurrentHashMap.newKeySet();

  /** The VMs that the background rounds skip for a while. */
  private final Cache<String, String> refused =
      CacheBuilder.newBuilder().expireAfterWrite(AFTER_REFUSAL).build();

  private final Striped<Lock> locks = Striped.lazyWeakLock(1 << 20);

  /**
   * @param refusals says why the cluster refuses a pending save, if it does
   */
  VmStateReporter(
      VmOwnership ownership,
      ClaimStore claims,
      SaveJournal journal,
      Function<SaveEntry, String> refusals,
      Clock clock) {
    this.ownership = ownership;
    this.claims = claims;
    this.journal = journal;
    this.refusals = refusals;
    this.clock = clock;
    claims.all().forEach(claim -> watched.add(claim.getName()));
    journal.all().stream()
        .filter(entry -> entry.getSet().hasVm() && !entry.hasDurable())
        .forEach(entry -> watched.add(entry.getSet().getVm().getName()));
  }

  /** Call this after each change to a VM. */
  void watch(String name) {
    refused.invalidate(name);
    watched.add(name);
  }

  /**
   * Makes the next report reach the cluster even if nothing has changed. Returns whether to send it
   * now.
   */
  boolean doubt(String name) {
    // Nodes repeat their doubt about a disputed claim with every answer.
    if (claims.find(name).filter(Claim::getDisputed).isPresent()
        && refused.asMap().putIfAbsent(name, name) != null) {
      return false;
    }
    doubted.add(name);
    watched.add(name);
    return true;
  }

  /** Avoids a report after a new claim, which has already told the cluster its directory. */
  void claimed(String name) throws IOException {
    ownership
        .next(name)
        .filter(state ->
            state.getStep() == HostState.Step.STEP_REPORT
                && !state.getOwner().getReleasing()
                && journal.pendingOf(name).isEmpty())
        .ifPresent(state -> reported.putIfAbsent(name, state));
  }

  /** The VMs to {@link #send}. */
  List<String> due() {
    return watched.stream().filter(name -> refused.getIfPresent(name) == null).sorted().toList();
  }

  /** Like {@link #send}, but leaves a failure to the next round. */
  @CanIgnoreReturnValue
  Result trySend(String name) {
    try {
      return send(name);
    } catch (IOException | StatusRuntimeException e) {
      boolean overloaded = Status.fromThrowable(e).getCode() == Status.Code.RESOURCE_EXHAUSTED;
      if (e instanceof StatusRuntimeException error
          && !CallFailure.of(error).isNodeFailure()
          && !overloaded) {
        refused.put(name, name); // as by a cluster below format level 8
      }
      log.atLevel(e instanceof IOException || ApiErrors.isDataLoss(e) ? Level.WARN : Level.DEBUG)
          .log("the cluster has not accepted the state of the VM {}: {}", name, e.getMessage());
      return overloaded ? Result.OVERLOADED : Result.FAILED;
    }
  }

  /** Like {@link #send}, but waits for other calls that work on the VM. */
  void sendWhenIdle(String name) throws IOException {
    while (send(name) == Result.BUSY) {
      ownership.with(name, found -> found);
    }
  }

  /** Blocks until the cluster knows the VM's state on this host, unless the VM is busy. */
  @CanIgnoreReturnValue
  Result send(String name) throws IOException {
    Lock lock = locks.get(name);
    lock.lock();
    boolean settled = false;
    try {
      watched.remove(name);
      HostState state = ownership.next(name).orElse(null);
      for (HostState.Step step : List.of(HostState.Step.STEP_READ, HostState.Step.STEP_RELEASE)) {
        if (state != null && state.getStep() == step) {
          state = ownership.sync(state) ? ownership.next(name).orElse(null) : null;
        }
      }
      if (state == null || state.getStep() == HostState.Step.STEP_RELEASE) {
        return Result.BUSY;
      }
      settled = state.getStep() == HostState.Step.STEP_READ || report(state);
      return Result.SENT;
    } finally {
      if (!settled) {
        watched.add(name);
      }
      lock.unlock();
    }
  }

  /** Returns whether nothing more will happen by itself. */
  private boolean report(HostState plain) throws IOException {
    String name = plain.getName();
    List<SaveEntry> pending = journal.pendingOf(name);
    long quietSince = clock.instant().getEpochSecond() - QUIET_SECONDS;
    HostState.Builder state = plain.toBuilder();
    pending.stream()
        .skip(Math.max(0, pending.size() - MAX_REPORTED))
        .filter(entry ->
            !entry.hasSave()
                || plain.getOwner().getReleasing()
                || entry.getAcceptedAt() <= quietSince)
        .forEach(entry -> state.addPending(describe(entry, plain.getOwner().getHost())));
    HostState known = reported.remove(name);
    // The cluster drops a save from its list when that becomes durable.
    if (doubted.remove(name)
        || known == null
        || (plain.getClaim() != 0 && !known.getOwner().equals(plain.getOwner()))
        || !known.getPendingList().stream()
            .filter(save -> !isDurable(save))
            .toList()
            .equals(state.getPendingList())) {
      if (!ownership.sync(state.build())) {
        return false;
      }
    }
    if (plain.getClaim() != 0 || !pending.isEmpty()) {
      reported.put(name, state.build());
    }
    return pending.isEmpty() && !plain.getOwner().getReleasing();
  }

  private boolean isDurable(ReportedSave save) {
    return journal
        .latest(save.getSave().getId())
        .filter(entry ->
            entry.hasDurable()
                && SaveRequestChecks.markOf(entry.getToken()).equals(save.getPublication()))
        .isPresent();
  }

  private ReportedSave describe(SaveEntry entry, String host) {
    return ReportedSave.newBuilder()
        .setPublication(SaveRequestChecks.markOf(entry.getToken()))
        .setClaim(entry.getSet().getClaim())
        .setSeenRevision(entry.getSet().getSeenRevision())
        .setSave(
            PendingSave.newBuilder()
                .setId(entry.getSet().getId())
                .setHost(host)
                .setAcceptedAt(entry.getAcceptedAt())
                .setProblem(Ascii.truncate(refusals.apply(entry), MAX_PROBLEM_CHARS, "…"))
                .setLost(entry.getConflict() || new SaveAncestry(journal).lost(entry).isPresent()))
        .build();
  }
}
