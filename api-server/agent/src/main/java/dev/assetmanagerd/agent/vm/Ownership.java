package dev.assetmanagerd.agent.vm;

import com.google.common.util.concurrent.Striped;
import com.google.errorprone.annotations.CanIgnoreReturnValue;
import dev.assetmanagerd.agent.snapshot.journal.Lineage;
import dev.assetmanagerd.agent.snapshot.journal.SnapshotJournal;
import dev.assetmanagerd.agent.v1.Claim;
import dev.assetmanagerd.agent.v1.Claim.State;
import dev.assetmanagerd.agent.v1.DirectoryRecord;
import dev.assetmanagerd.agent.v1.Publication;
import dev.assetmanagerd.call.ApiErrors;
import dev.assetmanagerd.model.VmText;
import dev.assetmanagerd.vm.v1.HostState;
import dev.assetmanagerd.vm.v1.Owner;
import dev.assetmanagerd.vm.v1.SyncVmResponse;
import dev.assetmanagerd.vm.v1.Vm;
import dev.assetmanagerd.vm.v1.VmOptions;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.locks.Lock;

/**
 * Claims and releases VMs for this host. Each step is on the disk before the cluster hears of it,
 * so the host never runs a VM that it may have released. Thread-safe; blocks.
 */
public final class Ownership {
  /** The cluster. A call that throws may still take effect. */
  public interface Registry {
    SyncVmResponse send(HostState state);

    /** Empty if the cluster is away, and the current caller allows that. */
    Optional<SyncVmResponse> read(HostState state);
  }

  /**
   * What a prepare must place.
   *
   * @param claim names the save. Its state and its directory are those before this prepare
   * @param vm empty without the cluster
   */
  public record Grant(Claim claim, Optional<Vm> vm) {}

  /** Runs while nothing else can happen to the VM on this host. */
  public interface Step<A, R> {
    R run(A argument) throws IOException;
  }

  private final String host;
  private final Claims claims;
  private final SnapshotJournal journal;
  private final Registry registry;
  private final Random random;
  private final Striped<Lock> turns = Striped.lazyWeakLock(1 << 20);

  public Ownership(
      String host, Claims claims, SnapshotJournal journal, Registry registry, Random random) {
    this.host = host;
    this.claims = claims;
    this.journal = journal;
    this.registry = registry;
    this.random = random;
  }

  /** Runs a step with the VM's claim, if this host has one. */
  public <R> R with(String name, Step<Optional<Claim>, R> step) throws IOException {
    Lock turn = turns.get(name);
    turn.lock();
    try {
      return step.run(claims.find(name));
    } finally {
      turn.unlock();
    }
  }

  static boolean isHeld(Claim claim) {
    return claim.getState() == State.STATE_HELD;
  }

  private static boolean isUsable(Claim claim) {
    return isHeld(claim) || claim.getState() == State.STATE_RELEASING;
  }

  /** The last accepted save, if only this host has it. */
  Optional<Publication> pendingSave(Claim claim) {
    return journal.find(claim.getLastSave()).filter(SnapshotJournal::isPending);
  }

  /** Makes a directory the owner. If that fails, the next {@link #sync} gives a new claim back. */
  @CanIgnoreReturnValue
  public Claim prepare(String name, String path, Step<Grant, DirectoryRecord> place)
      throws IOException {
    return with(
        name,
        found -> {
          Optional<Grant> kept = found.isPresent() ? keep(found.get()) : Optional.empty();
          Grant grant =
              kept.isPresent()
                  ? kept.get()
                  : ask(name, path, HostState.newBuilder().setStep(HostState.Step.STEP_CLAIM));
          return claims.put(
              grant.claim().toBuilder().setDirectory(place.run(grant)).setState(State.STATE_HELD));
        });
  }

  /** Makes a directory the owner that has the VM's files already. */
  public Vm adopt(String name, DirectoryRecord directory, VmOptions options) throws IOException {
    return with(
        name,
        found -> {
          Optional<Grant> kept = found.isPresent() ? keep(found.get()) : Optional.empty();
          if (kept.isPresent()
              && !kept.get().claim().getDirectory().getInstance().equals(directory.getInstance())) {
            throw exists(name);
          }
          Grant grant =
              kept.isPresent()
                  ? kept.get()
                  : ask(
                      name,
                      directory.getPath(),
                      HostState.newBuilder()
                          .setStep(HostState.Step.STEP_ADOPT)
                          .setOptions(options)
                          .addAllAncestors(new Lineage(journal).ancestry(directory.getLast())));
          claims.put(grant.claim().toBuilder().setDirectory(directory).setState(State.STATE_HELD));
          return grant.vm().orElse(Vm.newBuilder().setName(name).setState("owned").build());
        });
  }

  /** Goes on with a claim if it still holds, and otherwise ends it. */
  private Optional<Grant> keep(Claim claim) throws IOException {
    if (!isUsable(claim)
        && !registry.send(state(claim, HostState.Step.STEP_RELEASE).build()).getOwns()) {
      claims.remove(claim);
      return Optional.empty();
    }
    // Before the read: a save that is durable already must be in its answer.
    Optional<Publication> pending = pendingSave(claim);
    Optional<SyncVmResponse> answer = registry.read(state(claim, HostState.Step.STEP_READ).build());
    if (answer.isEmpty()) {
      if (!isUsable(claim)
          || claim.getLastSave().isEmpty()
          || pending.flatMap(new Lineage(journal)::lost).isPresent()) {
        throw ApiErrors.unavailable(
            "name: only the cluster knows the last save of this VM, and it does not answer");
      }
      return Optional.of(new Grant(claim, Optional.empty()));
    }
    if (!answer.get().getOwns()) {
      claims.remove(claim);
      return Optional.empty();
    }
    Vm vm = answer.get().getVm();
    String head = vm.getHead().getId();
    if (pending.isEmpty() && !claim.getLastSave().isEmpty() && !claim.getLastSave().equals(head)) {
      throw missing(claim);
    }
    return Optional.of(
        new Grant(
            claim.toBuilder()
                .setOptions(vm.getOptions())
                .setLastSave(pending.map(Publication::getToken).orElse(head))
                .build(),
            Optional.of(vm)));
  }

  private Grant ask(String name, String path, HostState.Builder step) throws IOException {
    Claim claim =
        claims.put(
            Claim.newBuilder()
                .setName(name)
                .setId(random.nextLong() | 1)
                .setDirectory(DirectoryRecord.newBuilder().setPath(path)));
    SyncVmResponse answer =
        registry.send(state(claim, step.getStep()).mergeFrom(step.build()).build());
    Vm vm = answer.getVm();
    if (answer.getOwns()) {
      return new Grant(
          claim.toBuilder().setOptions(vm.getOptions()).setLastSave(vm.getHead().getId()).build(),
          Optional.of(vm));
    }
    claims.remove(claim);
    if (!answer.hasVm()) {
      throw ApiErrors.notFound("name: " + VmText.unknown(name));
    }
    Optional<String> busy = VmText.busy(name, vm.getOwner(), vm.getPendingList());
    if (busy.isPresent()) {
      boolean soon =
          (!vm.hasOwner() || vm.getOwner().getReleasing())
              && vm.getPendingList().stream()
                  .allMatch(save -> save.getLost() || save.getProblem().isEmpty());
      throw soon
          ? ApiErrors.unchanged("name: " + busy.get())
          : ApiErrors.failedPrecondition("name: " + busy.get());
    }
    if (step.getStep() == HostState.Step.STEP_ADOPT) {
      throw exists(name);
    }
    throw vm.hasHead()
        ? ApiErrors.unchanged("name: the VM has just become free; repeat the call")
        : neverSaved(name);
  }

  static StatusRuntimeException neverSaved(String name) {
    return ApiErrors.failedPrecondition(
        "name: the VM " + ApiErrors.quoted(name) + " was made of a directory, and has no save yet");
  }

  private static StatusRuntimeException exists(String name) {
    return ApiErrors.alreadyExists(
        "name: the VM "
            + ApiErrors.quoted(name)
            + " exists, and this directory does not come from its head; choose another name");
  }

  private static StatusRuntimeException missing(Claim claim) {
    return ApiErrors.dataLoss(
        "name: this host has accepted the save %s, which is not the VM's head: its entry is damaged (see \"set pending\"), or the cluster was restored. \"vm release --force\" goes on with the head"
            .formatted(ApiErrors.quoted(claim.getLastSave())));
  }

  /** Forgets a claim if the cluster has ended it. */
  public void confirm(String name) throws IOException {
    Optional<Claim> claim = with(name, found -> found.filter(Ownership::isUsable));
    if (claim.isPresent()) {
      sync(state(claim.get(), HostState.Step.STEP_READ).build());
    }
  }

  /** Lets a claim end once its last save is durable. Call it within {@link #with}. */
  public void release(Claim claim) throws IOException {
    if (isHeld(claim)) {
      claims.put(claim.toBuilder().setState(State.STATE_RELEASING));
    }
  }

  /**
   * Returns what the cluster should know of a VM: a release that is due, or else a report without
   * its pending saves. A release cannot be cancelled after this.
   *
   * @return empty while a call works on the VM
   */
  public Optional<HostState> next(String name) throws IOException {
    Lock turn = turns.get(name);
    if (!turn.tryLock()) {
      return Optional.empty();
    }
    try {
      Claim claim =
          claims
              .find(name)
              .orElse(Claim.newBuilder().setName(name).setState(State.STATE_HELD).build());
      if (claim.getState() == State.STATE_RELEASING && pendingSave(claim).isEmpty()) {
        claim = claims.put(claim.toBuilder().setState(State.STATE_RELEASE_SENT));
      }
      return Optional.of(
          state(claim, isUsable(claim) ? HostState.Step.STEP_REPORT : HostState.Step.STEP_RELEASE)
              .build());
    } finally {
      turn.unlock();
    }
  }

  /** Sends what {@link #next} has returned. No call waits for this. */
  public void sync(HostState state) throws IOException {
    boolean owns = registry.send(state).getOwns();
    if (state.getClaim() == 0 || (owns && state.getStep() != HostState.Step.STEP_RELEASE)) {
      return;
    }
    var unused =
        with(
            state.getName(),
            found -> {
              if (found.isPresent() && found.get().getId() == state.getClaim()) {
                if (owns) {
                  throw missing(found.get());
                }
                claims.remove(found.get());
              }
              return found;
            });
  }

  private HostState.Builder state(Claim claim, HostState.Step step) {
    return HostState.newBuilder()
        .setName(claim.getName())
        .setClaim(claim.getId())
        .setStep(step)
        .setLastSave(step == HostState.Step.STEP_RELEASE ? claim.getLastSave() : "")
        .setOwner(
            Owner.newBuilder()
                .setHost(host)
                .setDirectory(claim.getDirectory().getPath())
                .setReleasing(claim.getState() == State.STATE_RELEASING));
  }
}
