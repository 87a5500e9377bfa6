package dev.assetmanagerd.agent.vm;

import dev.assetmanagerd.agent.cluster.ClusterClient;
import dev.assetmanagerd.agent.save.AcceptedSaveCalls;
import dev.assetmanagerd.agent.save.inventory.VmDirectoryRecords;
import dev.assetmanagerd.agent.save.journal.SaveAncestry;
import dev.assetmanagerd.agent.save.journal.SaveJournal;
import dev.assetmanagerd.agent.save.upload.UploadQueue;
import dev.assetmanagerd.agent.v1.Claim;
import dev.assetmanagerd.agent.v1.DirectoryRecord;
import dev.assetmanagerd.agent.v1.KnownSet;
import dev.assetmanagerd.agent.v1.Publication;
import dev.assetmanagerd.api.v1.Warning;
import dev.assetmanagerd.call.CallScope;
import dev.assetmanagerd.call.errors.ApiErrors;
import dev.assetmanagerd.call.errors.FieldChecks;
import dev.assetmanagerd.call.errors.VmErrors;
import dev.assetmanagerd.client.ErrorReason;
import dev.assetmanagerd.manifest.VmRequestChecks;
import dev.assetmanagerd.model.OwnershipTokens;
import dev.assetmanagerd.model.VmLocationText;
import dev.assetmanagerd.model.WarningReason;
import dev.assetmanagerd.model.Warnings;
import dev.assetmanagerd.vm.v1.AwaitVmRequest;
import dev.assetmanagerd.vm.v1.GetVmRequest;
import dev.assetmanagerd.vm.v1.Vm;
import dev.assetmanagerd.vm.v1.VmResponse;
import dev.assetmanagerd.vm.v1.VmServiceGrpc;
import java.io.IOException;
import java.util.Map;
import java.util.Optional;
import java.util.function.Predicate;

/** Waits for the saves and releases of VMs. Thread-safe; blocks. */
record SaveAndReleaseWaiter(
    AcceptedSaveCalls snapshots,
    VmOwnership ownership,
    ClaimStore claims,
    VmDirectoryRecords directories,
    VmStateReporter reports) {
  /** Answers AwaitVm. */
  VmResponse await(AwaitVmRequest request) throws IOException {
    String name = FieldChecks.id("name", request.getName());
    String token = VmRequestChecks.ownershipToken(request.getOwnershipToken());
    Optional<Claim> claim =
        claim(name).filter(held -> OwnershipTokens.permits(token, held.getId(), 0));
    // A former owner must hear that its last save is lost.
    Optional<Publication> last =
        claim.isPresent()
            ? ownership.pendingSave(claim.get())
            : lastSave(name, token).filter(SaveJournal::isPending);
    Optional<Publication> leftover =
        last.filter(save -> claim.isEmpty() && token.isEmpty() && ownership.isOfEarlierVm(save));
    if (leftover.isEmpty()) {
      last.ifPresent(this::awaitDurable);
    }
    if (!token.isEmpty()) {
      // The claim's last save may be that of a later run, and have ended before the caller's.
      lastSaveOfRun(name, token).filter(SaveJournal::isPending).ifPresent(this::awaitDurable);
    }
    // Look before asking the cluster, so that its answer must include this save.
    Optional<Publication> durable = lastSave(name, token, Publication::hasDurable);
    if (claim(name).filter(one -> !VmOwnership.isHeld(one)).isPresent()) {
      var unused = get(name); // fails in an outage, before the release counts as sent
      reports.sendWhenIdle(name);
    }
    VmResponse.Builder response = confirmed(get(name), token).toBuilder();
    if (claim.isPresent() && last.isEmpty()) {
      requireHead(claim.get(), response.getVm());
    }
    leftover
        .map(SaveAndReleaseWaiter::leftBehind)
        .ifPresent(warning -> Warnings.add(response, warning));
    checkDiscarded(response.getVm(), claim, token)
        .ifPresent(warning -> Warnings.add(response, warning));
    if (!token.isEmpty()) {
      doubt(response.getVm(), claim, durable, token)
          .ifPresent(why -> Warnings.add(response, WarningReason.SAVE_UNCONFIRMED.of(why)));
    }
    return response.build();
  }

  /** Says why the cluster may lack the last save of a run, although nothing is pending. */
  private Optional<String> doubt(
      Vm vm, Optional<Claim> claim, Optional<Publication> durable, String token) {
    String head = vm.getHead().getId();
    if (claim.filter(own -> own.getSaveNumber() == 0 || own.getLastSave().equals(head)).isEmpty()
        && !knowsSavesOf(vm.getName(), token)) {
      return Optional.of(
          "this agent has no record of the ownership token's run, so it cannot confirm any save of it");
    }
    if (durable.isEmpty()) {
      return Optional.empty();
    }
    String id = durable.get().getToken();
    // RestoreVm gives its head a new id, so only a loss makes an ancestor the head again.
    if (durable.get().getContent().getHistoryList().indexOf(head) > 0) {
      return Optional.of(
          "the cluster has gone back to a state before the save " + ApiErrors.quoted(id));
    }
    // The journal keeps every save that a directory refers to, unless the entry is lost.
    return directories.all().stream()
        .map(DirectoryRecord::getLast)
        .filter(
            save ->
                save.getInfo().getVm().getName().equals(vm.getName())
                    && save.getHistoryList().contains(id))
        .map(KnownSet::getPublication)
        .filter(
            save ->
                !save.isEmpty() && !save.equals(head) && snapshots.journal().find(save).isEmpty())
        .findAny()
        .map(save -> "this agent has lost its record of the save " + ApiErrors.quoted(save));
  }

  /** A save also stops being pending when its record is lost. */
  private void requireHead(Claim before, Vm vm) throws IOException {
    String save = before.getLastSave();
    if (!save.isEmpty()
        && !save.equals(vm.getHead().getId())
        && OwnershipTokens.permits(vm.getOwnershipToken(), before.getId(), 0)
        && vm.hasOwner()
        && claim(vm.getName()).filter(now -> now.getLastSave().equals(save)).isPresent()) {
      throw OwnershipErrors.lastSaveMissing(before);
    }
  }

  /**
   * Fails if the last save of the caller's run was discarded, because a success lets the caller
   * delete its directory. A caller without a token may only be waiting for a release, and gets a
   * warning.
   */
  private Optional<Warning> checkDiscarded(Vm vm, Optional<Claim> claim, String token) {
    String run = token.isEmpty() ? claim.map(VmOwnership::tokenOf).orElse("") : token;
    Optional<Publication> discarded =
        lastSaveOfRun(vm.getName(), run)
            .filter(save -> save.getDiscarded() && !save.getToken().equals(vm.getHead().getId()));
    if (discarded.isPresent() && !token.isEmpty()) {
      throw UploadQueue.discarded(discarded.get());
    }
    return discarded
        .filter(save -> !ownership.isOfEarlierVm(save))
        .map(Publication::getToken)
        .map(
            id ->
                WarningReason.SAVE_UNCONFIRMED.of(
                    "this host's last save, " + ApiErrors.quoted(id) + ", was discarded",
                    Map.of("save_id", id)));
  }

  private Optional<Publication> lastSaveOfRun(String name, String token) {
    return lastSave(name, token, save -> save.hasSave() && isOfRun(save, token));
  }

  private static boolean isOfRun(Publication save, String token) {
    long claim = save.getSet().getClaim();
    return token.isEmpty()
        || token.equals(OwnershipTokens.ofClaim(claim))
        || token.equals(OwnershipTokens.ofRun(claim, save.getRun()));
  }

  private boolean knowsSavesOf(String name, String token) {
    return lastSave(name, token).isPresent() || claims.hasEndedWithoutSave(name, token);
  }

  static Warning leftBehind(Publication save) {
    return WarningReason.SAVE_LEFT_BEHIND.of(
        "the save \"%1$s\" of a deleted VM stays on this host until you run \"vm discard %1$s\""
            .formatted(save.getSet().getId()),
        Map.of("save_id", save.getSet().getId()));
  }

  private Optional<Claim> claim(String name) throws IOException {
    return ownership.with(name, found -> found);
  }

  private Optional<Publication> lastSave(String name, String token) {
    return lastSave(name, token, any -> true);
  }

  private Optional<Publication> lastSave(String name, String token, Predicate<Publication> wanted) {
    return snapshots
        .journal()
        .latest(
            entry ->
                entry.getSet().getVm().getName().equals(name)
                    && OwnershipTokens.permits(token, entry.getSet().getClaim(), 0)
                    && wanted.test(entry));
  }

  private VmResponse confirmed(VmResponse response, String token) throws IOException {
    Vm vm = response.getVm();
    Optional<Claim> claim = claim(vm.getName());
    if (vm.getHead().getDamaged()) {
      throw ErrorReason.SAVE_DAMAGED.addTo(
          ApiErrors.dataLoss(
              "name: the store has lost bytes of the save "
                  + ApiErrors.quoted(vm.getHead().getId())),
          Map.of("save_id", vm.getHead().getId()));
    }
    if (!token.isEmpty()
        && knowsSavesOf(vm.getName(), token)
        && !OwnershipTokens.areOfOneClaim(token, vm.getOwnershipToken())
        && claim
            .filter(
                own -> VmOwnership.isHeld(own) && OwnershipTokens.permits(token, own.getId(), 0))
            .isEmpty()) {
      return response; // a later owner does not concern the caller
    }
    if (vm.getOwner().getReleasing() && claim.filter(VmOwnership::isHeld).isEmpty()) {
      throw ErrorReason.VM_RELEASING.addTo(
          ApiErrors.unchanged(
              "name: the release of the VM by "
                  + VmLocationText.owner(vm.getOwner())
                  + " is under way; call again"),
          VmErrors.values(vm.getOwner()));
    }
    if (!vm.hasOwner() || claim.filter(own -> !ownership.isInDoubt(own)).isPresent()) {
      return response;
    }
    // Only a host that has handed the VM over has something to confirm.
    String why =
        "this agent knows only its own saves, and the VM's owner is "
            + VmLocationText.owner(vm.getOwner());
    if (snapshots
        .journal()
        .latest(entry -> entry.getSave().getName().equals(vm.getName()))
        .isEmpty()) {
      throw ErrorReason.NOT_OWNER.error("name: " + why, VmErrors.values(vm.getOwner()));
    }
    return Warnings.add(
            response.toBuilder(), WarningReason.OTHER_OWNER.of(why, VmErrors.values(vm.getOwner())))
        .build();
  }

  /**
   * Waits for the VM's pending snapshots from PublishSnapshot, which the cluster would reject after
   * a claim.
   */
  void awaitPublished(String name) {
    for (Publication entry : snapshots.journal().pendingOf(name)) {
      if (!entry.hasSave()
          && !entry.getConflict()
          && new SaveAncestry(snapshots.journal()).lost(entry).isEmpty()) {
        awaitDurable(entry);
      }
    }
  }

  /** Waits for the last save of a VM that this host owns. */
  void awaitSaved(String name) throws IOException {
    claim(name).flatMap(ownership::pendingSave).ifPresent(this::awaitDurable);
  }

  private void awaitDurable(Publication entry) {
    CallScope.current().doing("the save " + entry.getSet().getId() + " is being uploaded");
    var unused = ClusterClient.await(snapshots.uploads().outcome(entry));
    CallScope.current().done();
  }

  /** The VM as the cluster has it now, without its older saves. */
  VmResponse get(String name) {
    VmResponse.Builder response =
        snapshots
            .cluster()
            .ask(VmServiceGrpc.getGetVmMethod(), GetVmRequest.newBuilder().setName(name).build())
            .toBuilder();
    response.getVmBuilder().clearSaves();
    return response.build();
  }
}
