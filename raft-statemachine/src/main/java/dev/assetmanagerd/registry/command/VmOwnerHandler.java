package dev.assetmanagerd.registry.command;

import static dev.assetmanagerd.registry.command.CommandType.command;

import dev.assetmanagerd.log.v1.ForceRelease;
import dev.assetmanagerd.log.v1.Outcome;
import dev.assetmanagerd.log.v1.Rejection.Rule;
import dev.assetmanagerd.log.v1.SyncVm;
import dev.assetmanagerd.log.v1.VmChanged;
import dev.assetmanagerd.log.v1.VmRecord;
import dev.assetmanagerd.model.VmLocationText;
import dev.assetmanagerd.registry.audit.AuditEventDefinition;
import dev.assetmanagerd.registry.model.FormatFeature;
import dev.assetmanagerd.registry.model.Rejections;
import dev.assetmanagerd.registry.table.AssetRows;
import dev.assetmanagerd.registry.table.vm.VmRows;
import dev.assetmanagerd.registry.transaction.Transaction;
import dev.assetmanagerd.vm.v1.HostState;
import dev.assetmanagerd.vm.v1.ReportedSave;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/** Gives each VM at most one owner. The messages of hosts may come late, or twice. */
record VmOwnerHandler(Transaction tx) {
  private static final int MAX_PENDING = 64;
  private static final int MAX_FORMER_OWNERS = 16;

  static final RegistryFeature<VmOwnerHandler> FEATURE =
      new RegistryFeature<>(
          VmOwnerHandler::new,
          List.of(
              command(
                  SyncVm.class,
                  FormatFeature.VMS,
                  AuditEventDefinition.<SyncVm>never()
                      .onSuccess((command, outcome) ->
                          outcome.getVmChanged().getOwnerChanged()
                              ? AuditEventDefinition.event(command.getState().getName())
                              : null),
                  VmOwnerHandler::sync),
              command(
                  ForceRelease.class,
                  FormatFeature.VMS,
                  AuditEventDefinition.id(ForceRelease::getName),
                  VmOwnerHandler::force)),
          List.of());

  /**
   * Applies a host's claim, report or release. A failed claim is recorded instead of rejected, so
   * that a duplicate cannot succeed later.
   */
  private Outcome sync(SyncVm command) {
    HostState state = command.getState();
    if (state.getName().isEmpty()
        || state.getOwner().getHost().isEmpty()
        || (state.getClaim() == 0 && state.getStep() != HostState.Step.STEP_REPORT)) {
      return Rejections.invalid("state", "needs a name, a host and a claim");
    }
    VmRows vms = tx.vms();
    long before = vms.get(state.getName()).getClaim();
    switch (state.getStep()) {
      case STEP_CLAIM, STEP_ADOPT -> claim(vms, command);
      case STEP_RECLAIM -> reclaim(vms, command);
      case STEP_RELEASE -> release(vms, state);
      case STEP_REPORT -> report(vms, state);
      case STEP_READ, UNRECOGNIZED -> {}
    }
    return Outcome.newBuilder()
        .setVmChanged(
            VmChanged.newBuilder().setOwnerChanged(before != vms.get(state.getName()).getClaim()))
        .build();
  }

  private void claim(VmRows vms, SyncVm command) {
    HostState state = command.getState();
    String name = state.getName();
    VmRecord old = vms.get(name);
    if (old.getClaim() == state.getClaim() || old.getEndedClaimsList().contains(state.getClaim())) {
      return;
    }
    boolean adopts = state.getStep() == HostState.Step.STEP_ADOPT;
    boolean fits =
        vms.saves()
            .newest(name)
            .map(head ->
                !adopts || !Collections.disjoint(state.getAncestorsList(), vms.saves().names(head)))
            .orElse(adopts);

    if (!fits
        || vms.live(name).filter(VmRecord::getDiverged).isPresent()
        || !isAssigned(vms, command)
        || VmRows.busy(name, old).isPresent()) {

      release(vms, state);
      return;
    }
    VmRecord.Builder vm =
        vms.live(name).isPresent()
            ? old.toBuilder()
            : new VmHandler(tx).create(name, state.getOptions());
    grant(vms, command, vm, tx.wallSeconds());
  }

  private static boolean isAssigned(VmRows vms, SyncVm command) {
    return !command.getConfined()
        || vms.live(command.getState().getName())
            .filter(vm -> vm.getHost().equals(command.getProvedHost()))
            .isPresent();
  }

  /**
   * Restores a claim that was lost in a recovery, trusting the host's report. A failure records
   * nothing, because a newer recovery record may still confirm the claim.
   */
  private void reclaim(VmRows vms, SyncVm command) {
    HostState state = command.getState();
    String name = state.getName();
    VmRecord old = vms.live(name).orElse(null);
    if (old == null
        || old.getClaim() == state.getClaim()
        || old.getEndedClaimsList().contains(state.getClaim())
        || !VmRows.uid(name, old).equals(state.getUid())
        || !isAssigned(vms, command)) {
      return;
    }
    long granted = state.getOwner().getSince();
    boolean claimedSince = old.hasOwner() && old.getOwner().getSince() >= granted;
    boolean savedSince =
        vms.saves()
            .newest(name)
            .filter(head -> !head.equals(state.getLastSave()))
            .flatMap(head -> AssetRows.find(tx.sql, head))
            .filter(head -> head.getCreatedAt() >= granted)
            .isPresent();
    if (!claimedSince && !savedSince) {
      grant(vms, command, old.toBuilder().clearSaveNumber(), granted);
    }
  }

  private static void grant(VmRows vms, SyncVm command, VmRecord.Builder vm, long since) {
    HostState state = command.getState();
    String name = state.getName();
    if (!vm.getManaged()) {
      vm.setManaged(true)
          .setOptions(
              command.getOfHead().toBuilder()
                  .mergeFrom(vm.getOptions())
                  .setKeep(Math.max(VmRows.DEFAULT_KEEP, vm.getOptions().getKeep())));
    }
    String host = state.getOwner().getHost();
    List<String> owners =
        Stream.concat(Stream.of(host), vm.getFormerOwnersList().stream())
            .distinct()
            .limit(MAX_FORMER_OWNERS)
            .toList();
    vms.renew(
        name,
        vm.mergeOptions(state.getOptions())
            .clearFormerOwners()
            .addAllFormerOwners(owners)
            .setHost(command.getProvedHost().isEmpty() ? host : command.getProvedHost())
            .setGivenSave(command.getConfined() ? vms.saves().newest(name).orElse("") : "")
            .setClaim(state.getClaim())
            .setOwner(state.getOwner().toBuilder().setSince(since)));
  }

  private static void release(VmRows vms, HostState state) {
    String name = state.getName();
    // Record the ended claim even for an unknown VM. Otherwise a delayed duplicate of the claim
    // could take ownership of a VM that is later created under this name.
    VmRecord.Builder vm =
        vms.find(name)
            .map(VmRecord::toBuilder)
            .orElseGet(() ->
                vms.begin(name, 0)
                    .clearFirstNumber()
                    .setDeleted(true)
                    .setEndsAt(vms.clockMillis()));
    if (vm.getClaim() != state.getClaim()) {
      VmRows.endClaim(vm, state.getClaim());
      vms.put(name, vm);
    } else if (state.getLastSave().isEmpty()
        || vms.saves().newest(name).equals(Optional.of(state.getLastSave()))) {
      if (!state.getNotStarted()) {
        vms.recordResult(vm, /* cutShort= */ state.getLastSave().isEmpty());
      }
      VmRows.endClaim(vm, state.getClaim());
      vms.renew(name, vm);
    }
  }

  private void report(VmRows vms, HostState state) {
    String name = state.getName();
    VmRecord old = vms.get(name);
    List<ReportedSave> own =
        state.getPendingList().stream()
            .filter(save ->
                (save.getClaim() != 0 && save.getClaim() == old.getClaim())
                    || save.getSeenRevision() == 0
                    || save.getSeenRevision() >= old.getDeletedRevision())
            .filter(save ->
                vms.saves()
                    .find(save.getSave().getId())
                    .filter(landed -> landed.getPublication().equals(save.getPublication()))
                    .isEmpty())
            .toList();
    boolean isNew = !vms.hasExisted(name);
    if (isNew ? own.isEmpty() : old.getDeleted()) {
      return;
    }
    VmRecord.Builder vm = isNew ? vms.begin(name, tx.wallSeconds()) : old.toBuilder();
    Stream<ReportedSave> others =
        old.getPendingList().stream()
            .filter(save -> !save.getSave().getHost().equals(state.getOwner().getHost()));
    vm.clearPending()
        .addAllPending(Stream.concat(own.stream(), others).limit(MAX_PENDING).toList());
    boolean outdated =
        tx.has(FormatFeature.REPORTS_IN_ORDER)
            && state.getOwner().getRun() < old.getOwner().getRun();
    if (vm.hasOwner() && vm.getClaim() == state.getClaim() && !outdated) {
      // At every level, a late report of an earlier run must not make that run's token valid again.
      long run = Math.max(state.getOwner().getRun(), old.getOwner().getRun());
      vm.setOwner(state.getOwner().toBuilder().setSince(old.getOwner().getSince()).setRun(run));
    }
    vms.put(name, vm);
  }

  private Outcome force(ForceRelease command) {
    VmRows vms = tx.vms();
    String name = command.getName();
    VmRecord old = vms.live(name).orElse(null);
    if (old == null) {
      return VmHandler.unknown(name);
    }
    String head = vms.saves().newest(name).orElse("");
    if (!command.getExpectedHead().isEmpty() && !command.getExpectedHead().equals(head)) {
      return Rejections.rejected(
          Rule.RULE_CHANGED,
          "expected_head",
          "the head is \"%s\", not \"%s\"".formatted(head, command.getExpectedHead()));
    }
    Optional<String> otherOwner = VmRows.otherOwner(command, old);
    if (otherOwner.isPresent()) {
      return Rejections.rejected(Rule.RULE_VM_STATE, "name", otherOwner.get());
    }
    if (!old.hasOwner() && !command.getOwnershipToken().isEmpty()) {
      // A repeated release must not clear the list of lost saves.
      return VmHandler.about(vms, name, VmHandler.changed(List.of()));
    }
    if (VmRows.busy(name, old).isPresent()) {
      VmRecord.Builder vm = old.toBuilder();
      vms.recordResult(vm, /* cutShort= */ true);
      VmRows.endClaim(vm, old.getClaim());
      vm.getPendingBuilderList().forEach(reported -> reported.getSaveBuilder().setLost(true));
      vms.renew(name, vm);
    } else {
      // Clear the list of lost saves, because their host may never return to do so.
      vms.put(name, old.toBuilder().clearPending());
    }
    return VmHandler.about(vms, name, VmHandler.changed(givenUp(old)));
  }

  /** Warnings about the data that a VM loses when it is released by force. */
  static List<String> givenUp(VmRecord vm) {
    List<String> warnings = new ArrayList<>();
    if (vm.hasOwner()) {
      warnings.add(
          "the owner was "
              + VmLocationText.owner(vm.getOwner())
              + ". All that it has not uploaded is given up; stop its process");
    }
    VmRows.pending(vm)
        .forEach(save ->
            warnings.add(VmLocationText.pending(save) + ", and stays there until you discard it"));
    return warnings;
  }
}
