package dev.assetmanagerd.agent.vm;

import com.google.common.util.concurrent.Striped;
import com.google.errorprone.annotations.CanIgnoreReturnValue;
import dev.assetmanagerd.agent.save.journal.SaveAncestry;
import dev.assetmanagerd.agent.save.journal.SaveJournal;
import dev.assetmanagerd.agent.v1.Claim;
import dev.assetmanagerd.agent.v1.Claim.State;
import dev.assetmanagerd.agent.v1.DirectoryRecord;
import dev.assetmanagerd.agent.v1.SaveEntry;
import dev.assetmanagerd.agent.vm.ClaimProtocol.Standing;
import dev.assetmanagerd.agent.vm.ClaimProtocol.Verdict;
import dev.assetmanagerd.call.errors.ApiErrors;
import dev.assetmanagerd.client.ErrorReason;
import dev.assetmanagerd.model.OwnershipTokens;
import dev.assetmanagerd.set.v1.CreateSetRequest;
import dev.assetmanagerd.vm.v1.ClaimHistory;
import dev.assetmanagerd.vm.v1.HostState;
import dev.assetmanagerd.vm.v1.SyncVmResponse;
import dev.assetmanagerd.vm.v1.Vm;
import dev.assetmanagerd.vm.v1.VmOptions;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.locks.Lock;
import java.util.stream.Collectors;

/**
 * Claims and releases VMs for this host. Each step is written to disk before the cluster hears of
 * it, so the host never runs a VM that it may have released. Thread-safe; blocks.
 */
final class VmOwnership {
  /** The cluster. A call that throws may still take effect. */
  interface Registry {
    SyncVmResponse send(HostState state);

    /** Empty if the cluster is unreachable, and the current caller accepts an offline answer. */
    Optional<SyncVmResponse> read(HostState state);
  }

  /**
   * What a prepare must place.
   *
   * @param claim names the save. Its state and its directory are those before this prepare
   * @param vm empty without the cluster
   */
  record Grant(Claim claim, Optional<Vm> vm) {}

  /** Runs under the VM's lock. */
  interface Step<A, R> {
    R run(A argument) throws IOException;
  }

  private final ClaimStore claims;
  private final SaveJournal journal;
  private final ClaimProtocol protocol;
  private final Random random;
  private final Striped<Lock> locks = Striped.lazyWeakLock(1 << 20);

  VmOwnership(
      String host, ClaimStore claims, SaveJournal journal, Registry registry, Random random) {
    this.claims = claims;
    this.journal = journal;
    this.protocol = new ClaimProtocol(host, registry);
    this.random = random;
  }

  /**
   * Locks a VM, and runs a step with its claim, if this host has one. The lock is reentrant. A call
   * stops waiting for it when its caller has gone.
   */
  @CanIgnoreReturnValue
  <R> R with(String name, Step<Optional<Claim>, R> step) throws IOException {
    Lock lock = locks.get(name);
    CallLocks.lockWhileAwaited(lock);
    try {
      return step.run(claims.find(name));
    } finally {
      lock.unlock();
    }
  }

  static boolean isHeld(Claim claim) {
    return claim.getState() == State.STATE_HELD;
  }

  /** Whether a caller has got the VM under this claim. */
  static boolean hasRun(Claim claim) {
    return claim.getState() != State.STATE_ASKED;
  }

  static boolean isReleased(Claim claim) {
    return claim.getState() == State.STATE_RELEASING
        || claim.getState() == State.STATE_RELEASE_SENT;
  }

  /** Whether a caller has received the VM, and this host has not asked the cluster to free it. */
  static boolean isActive(Claim claim) {
    return isHeld(claim) || claim.getState() == State.STATE_RELEASING;
  }

  static String tokenOf(Claim claim) {
    return OwnershipTokens.ofRun(claim.getId(), claim.getRun());
  }

  static StatusRuntimeException neverSaved(String name) {
    return ErrorReason.VM_NEVER_SAVED.error(
        "name: the VM "
            + ApiErrors.quoted(name)
            + " was created from a directory, and has no save yet");
  }

  /** The last accepted save, if only this host has it. */
  Optional<SaveEntry> pendingSave(Claim claim) {
    return journal.find(claim.getLastSave()).filter(SaveJournal::isPending);
  }

  /**
   * Makes a directory the owner. If that fails, the next {@link #sync} returns a new claim to the
   * cluster.
   */
  @CanIgnoreReturnValue
  Claim prepare(String name, String path, Step<Grant, DirectoryRecord> place) throws IOException {
    return with(
        name,
        found -> {
          Optional<Grant> kept = found.isPresent() ? reuse(found.get()) : Optional.empty();
          Grant grant =
              kept.isPresent()
                  ? kept.get()
                  : ask(
                      newClaim(name, path),
                      HostState.newBuilder().setStep(HostState.Step.STEP_CLAIM).build());
          DirectoryRecord directory = place.run(grant);
          Claim.Builder claim = grant.claim().toBuilder();
          if (kept.isEmpty() && directory.hasPrepared()) {
            // Dropping the saved memory gives the VM another head.
            String head = directory.getPrepared().getId();
            claim.setLastSave(head).getGrantBuilder().setHead(head);
          }
          return hold(claim.build(), directory);
        });
  }

  /** Makes a directory that already has the VM's files the owner. */
  Vm adopt(String name, DirectoryRecord directory, VmOptions options) throws IOException {
    HostState request =
        HostState.newBuilder()
            .setStep(HostState.Step.STEP_ADOPT)
            .setOptions(options)
            .addAllAncestors(new SaveAncestry(journal).ancestry(directory.getLast()))
            .build();
    return with(
        name,
        found -> {
          if (found.isPresent() && isActive(found.get()) && isIn(found.get(), directory)) {
            recreateIfLost(found.get(), request);
          }
          Optional<Grant> kept =
              found.isPresent() ? reuse(claims.find(name).orElseThrow()) : Optional.empty();
          if (kept.isPresent() && !isIn(kept.get().claim(), directory)) {
            throw OwnershipErrors.exists(name);
          }
          Grant grant =
              kept.isPresent() ? kept.get() : ask(newClaim(name, directory.getPath()), request);
          return grant
              .vm()
              .orElse(Vm.newBuilder().setName(name).setState("owned").build())
              .toBuilder()
              .setOwnershipToken(tokenOf(hold(grant.claim(), directory)))
              .build();
        });
  }

  /** Starts a new run of a held VM in a copy of its directory. Needs the VM's lock. */
  void moveTo(Claim claim, DirectoryRecord copy) throws IOException {
    requireOwn(claim);
    hold(claim, copy);
  }

  /**
   * Creates a VM that the cluster has lost under its old claim, so that its pending saves still
   * count.
   */
  private void recreateIfLost(Claim claim, HostState request) throws IOException {
    if (!protocol.isForeign(claim)
        && protocol
            .read(claim)
            .filter(
                verdict -> verdict.standing() == Standing.UNCONFIRMED && !verdict.answer().hasVm())
            .isPresent()) {
      claims.put(
          claim.toBuilder()
              .setLastSave(pendingSave(claim).map(SaveEntry::getToken).orElse(""))
              .build());
      var _ = protocol.request(complete(request, claim));
    }
  }

  private static boolean isIn(Claim claim, DirectoryRecord directory) {
    return claim.getDirectory().getInstance().equals(directory.getInstance());
  }

  @CanIgnoreReturnValue
  private Claim hold(Claim claim, DirectoryRecord directory) throws IOException {
    boolean nextRun = isReleased(claim) || (isHeld(claim) && !isIn(claim, directory));
    return claims.put(
        claim.toBuilder()
            .setDirectory(directory)
            .setState(State.STATE_HELD)
            .setRun(claim.getRun() + (nextRun ? 1 : 0))
            .build());
  }

  /** Continues with an existing claim. Returns nothing if it has ended. */
  private Optional<Grant> reuse(Claim found) throws IOException {
    if (!isActive(found)
        && !protocol.isForeign(found)
        && settle(found, protocol.send(found, HostState.Step.STEP_RELEASE)).isEmpty()) {
      return Optional.empty();
    }
    // Look before the read, so that its answer includes any save that is no longer pending.
    Optional<SaveEntry> pending = pendingSave(found);
    Verdict verdict = protocol.read(found).orElse(null);
    if (verdict == null) {
      if (!isActive(found)
          || isInDoubt(found)
          || found.getLastSave().isEmpty()
          || pending.flatMap(new SaveAncestry(journal)::lost).isPresent()) {
        throw ApiErrors.unavailable(
            "name: only the cluster knows the last save of this VM, and the cluster does"
                + " not answer");
      }
      return Optional.of(new Grant(found, Optional.empty()));
    }
    Claim claim = requireDecided(found, verdict).orElse(null);
    if (claim == null) {
      return Optional.empty();
    }
    Vm vm = verdict.answer().getVm();
    String head = vm.getHead().getId();
    if (pending.isEmpty() && !found.getLastSave().isEmpty() && !found.getLastSave().equals(head)) {
      throw OwnershipErrors.lastSaveMissing(found);
    }
    return Optional.of(grant(claim, vm, pending.map(SaveEntry::getToken).orElse(head)));
  }

  private Claim newClaim(String name, String path) throws IOException {
    return claims.put(
        Claim.newBuilder()
            .setName(name)
            .setId(ClaimProtocol.newId(random))
            .setGrant(Claim.Grant.newBuilder().setHost(protocol.host()))
            .setDirectory(DirectoryRecord.newBuilder().setPath(path))
            .build());
  }

  private HostState complete(HostState request, Claim claim) {
    return protocol.message(claim, request.getStep()).toBuilder().mergeFrom(request).build();
  }

  private Grant ask(Claim claim, HostState request) throws IOException {
    HostState message = complete(request, claim);
    SyncVmResponse answer = protocol.request(message);
    if (!answer.getOwns()) {
      // With a truncated history the refusal may be unrecorded, so the claim needs a release.
      if (!answer.getHistory().getTruncated()) {
        claims.remove(claim);
      }
      throw OwnershipErrors.notGranted(message, answer);
    }
    return grant(protocol.updated(claim, answer), answer.getVm(), answer.getVm().getHead().getId());
  }

  private static Grant grant(Claim claim, Vm vm, String save) {
    return new Grant(
        claim.toBuilder().setOptions(vm.getOptions()).setLastSave(save).build(), Optional.of(vm));
  }

  /** Stores a verdict. Returns the claim as it is now, or nothing if it has ended. */
  @CanIgnoreReturnValue
  private Optional<Claim> settle(Claim asked, Verdict verdict) throws IOException {
    return with(
        asked.getName(),
        found -> {
          Claim claim = found.filter(now -> now.getId() == asked.getId()).orElse(null);
          if (claim == null || verdict.standing() == Standing.ENDED) {
            claims.remove(asked);
            return Optional.empty();
          }
          Claim updated = protocol.updated(claim, verdict.answer());
          return Optional.of(updated.equals(claim) ? claim : claims.put(updated));
        });
  }

  /**
   * Like {@link #settle}, but throws if the cluster neither confirms the claim nor has ended it.
   */
  @CanIgnoreReturnValue
  private Optional<Claim> requireDecided(Claim asked, Verdict verdict) throws IOException {
    Optional<Claim> claim = settle(asked, verdict);
    if (verdict.standing() == Standing.UNCONFIRMED) {
      throw OwnershipErrors.unconfirmed(claim.orElse(asked), protocol.host(), verdict.answer());
    }
    return claim;
  }

  /** Background work must not wait for the VM's lock when there is nothing to store. */
  private boolean isNews(Claim claim, Verdict verdict) {
    return verdict.standing() != Standing.HOLDS
        || !protocol.updated(claim, verdict.answer()).equals(claim);
  }

  boolean isInDoubt(Claim claim) {
    return claim.getDisputed() || protocol.isForeign(claim);
  }

  /**
   * Checks a claim with the cluster. Returns nothing if it has ended. In an outage, a claim that is
   * not in doubt is trusted.
   */
  Optional<Claim> verify(Claim claim) throws IOException {
    Optional<Verdict> verdict = protocol.read(claim);
    if (verdict.isEmpty() && isInDoubt(claim)) {
      throw ApiErrors.unavailable(
          "name: the cluster has not confirmed that this host owns the VM, and the"
              + " cluster does not answer");
    }
    return verdict.isEmpty() ? Optional.of(claim) : requireDecided(claim, verdict.get());
  }

  /** Throws unless the cluster knows the claim of a pending save, whether it holds or has ended. */
  void requireKnown(CreateSetRequest save) throws IOException {
    String name = save.getVm().getName();
    Optional<Claim> stored = claims.find(name).filter(claim -> claim.getId() == save.getClaim());
    Claim claim = stored.orElse(Claim.newBuilder().setName(name).setId(save.getClaim()).build());
    Verdict verdict = protocol.send(claim, HostState.Step.STEP_READ);
    // Both sides may have forgotten a claim that ended long ago.
    boolean forgotten = stored.isEmpty() && verdict.answer().getHistory().getTruncated();
    if (forgotten || !isNews(claim, verdict)) {
      return;
    }
    // A slow VM must not hold an upload thread. Its next report brings the same news.
    Lock lock = locks.get(name);
    if (lock.tryLock()) {
      try {
        requireDecided(claim, verdict);
      } finally {
        lock.unlock();
      }
    } else if (verdict.standing() == Standing.UNCONFIRMED) {
      throw OwnershipErrors.unconfirmed(claim, protocol.host(), verdict.answer());
    }
  }

  /** What the cluster remembers of a claim; with 0, of the VM's last run. */
  ClaimHistory history(String name, long id) {
    Claim claim = Claim.newBuilder().setName(name).setId(id).build();
    return protocol.registry().send(protocol.message(claim, HostState.Step.STEP_READ)).getHistory();
  }

  /** Whether a save belongs to a deleted VM whose name has been reused. */
  boolean isOfEarlierVm(SaveEntry save) {
    return predatesCurrentVm(save).orElse(false);
  }

  /** Whether a save belongs to a deleted VM, with or without a successor. */
  boolean isOfDeletedVm(SaveEntry save) {
    return predatesCurrentVm(save).orElse(true);
  }

  /** Empty if no VM has the name now. */
  private Optional<Boolean> predatesCurrentVm(SaveEntry save) {
    Claim none = Claim.newBuilder().setName(save.getSet().getVm().getName()).build();
    long seen = save.getSet().getSeenRevision();
    return Optional.of(protocol.send(none, HostState.Step.STEP_READ).answer())
        .filter(SyncVmResponse::hasVm)
        .map(answer ->
            seen != 0
                ? seen < answer.getHistory().getFirstRevision()
                : save.getAcceptedAt() < answer.getVm().getCreatedAt());
  }

  /** Forgets a VM's claim if the cluster has ended it. */
  void confirm(String name) throws IOException {
    Optional<Claim> claim = with(name, found -> found.filter(VmOwnership::isActive));
    if (claim.isPresent()) {
      settle(claim.get(), protocol.send(claim.get(), HostState.Step.STEP_READ));
    }
  }

  /**
   * Stops using a claim that the cluster has rejected, until it is confirmed again. Needs the VM's
   * lock.
   */
  void dispute(Claim claim) throws IOException {
    claims.put(claim.toBuilder().setDisputed(true).build());
  }

  /**
   * Ends a claim that does not hold, even if the cluster has never known it. Its pending saves are
   * lost.
   */
  void abandon(Claim claim) throws IOException {
    SyncVmResponse answer =
        protocol.registry().send(protocol.message(claim, HostState.Step.STEP_READ));
    if (!answer.getOwns()) {
      if (!answer.getHistory().getEnded() && !protocol.isForeign(claim)) {
        answer =
            protocol
                .registry()
                .send(
                    protocol.message(
                        claim.toBuilder().clearLastSave().build(), HostState.Step.STEP_RELEASE));
      }
      settle(claim, new Verdict(Standing.ENDED, answer));
    }
  }

  /** Throws if the claim belongs to another host. */
  void requireOwn(Claim claim) {
    if (protocol.isForeign(claim)) {
      throw OwnershipErrors.unconfirmed(
          claim, protocol.host(), SyncVmResponse.getDefaultInstance());
    }
  }

  /** Lets a claim end once its last save is durable. Needs the VM's lock. */
  void release(Claim claim) throws IOException {
    if (isHeld(claim)) {
      claims.put(claim.toBuilder().setState(State.STATE_RELEASING).build());
    }
  }

  /** This host's claims in the form in which a recovery can restore them, by VM name. */
  Map<String, HostState> activeClaims(int limit) {
    return claims.all().stream()
        .filter(claim -> isActive(claim) && !protocol.isForeign(claim))
        .limit(limit)
        .collect(Collectors.toMap(Claim::getName, protocol::reclaim, (first, again) -> again));
  }

  /**
   * Returns the next message about a VM: a release that is due, or else a report without its
   * pending saves. After this, the release cannot be cancelled. A claim that may be another host's
   * is only read.
   *
   * @return empty while a call holds the VM's lock
   */
  Optional<HostState> next(String name) throws IOException {
    Lock lock = locks.get(name);
    if (!lock.tryLock()) {
      return Optional.empty();
    }
    try {
      claims.flush(name);
      Claim claim = claims.find(name).orElse(null);
      if (claim == null) {
        return Optional.of(
            protocol.message(Claim.newBuilder().setName(name).build(), HostState.Step.STEP_REPORT));
      }
      if (!claim.hasGrant() || protocol.isForeign(claim)) {
        return Optional.of(protocol.message(claim, HostState.Step.STEP_READ));
      }
      if (claim.getState() == State.STATE_RELEASING && pendingSave(claim).isEmpty()) {
        claim = claims.put(claim.toBuilder().setState(State.STATE_RELEASE_SENT).build());
      }
      return Optional.of(
          protocol.message(
              claim, isActive(claim) ? HostState.Step.STEP_REPORT : HostState.Step.STEP_RELEASE));
    } finally {
      lock.unlock();
    }
  }

  /**
   * Sends what {@link #next} has returned. It holds no lock while it waits for the cluster, and
   * waits for none, because all VMs share its threads.
   *
   * @return false if it must be repeated, because a call holds the VM's lock
   */
  @CanIgnoreReturnValue
  boolean sync(HostState state) throws IOException {
    SyncVmResponse answer = protocol.registry().send(state);
    Claim claim =
        claims.find(state.getName()).filter(now -> now.getId() == state.getClaim()).orElse(null);
    if (claim == null) {
      return true;
    }
    Verdict verdict = protocol.judge(claim, answer);
    boolean release = state.getStep() == HostState.Step.STEP_RELEASE;
    if (!release && !isNews(claim, verdict)) {
      return true;
    }
    Lock lock = locks.get(claim.getName());
    if (!lock.tryLock()) {
      return false;
    }
    try {
      if (!release) {
        settle(claim, verdict);
      } else if (requireDecided(claim, verdict).isPresent()) {
        throw OwnershipErrors.lastSaveMissing(claim);
      }
      return true;
    } finally {
      lock.unlock();
    }
  }
}
