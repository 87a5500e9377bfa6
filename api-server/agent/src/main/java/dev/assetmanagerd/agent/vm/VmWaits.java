package dev.assetmanagerd.agent.vm;

import dev.assetmanagerd.agent.cluster.Cluster;
import dev.assetmanagerd.agent.snapshot.Snapshots;
import dev.assetmanagerd.agent.snapshot.journal.Lineage;
import dev.assetmanagerd.agent.snapshot.journal.SnapshotJournal;
import dev.assetmanagerd.agent.snapshot.upload.UploadQueue;
import dev.assetmanagerd.agent.v1.Claim;
import dev.assetmanagerd.agent.v1.Publication;
import dev.assetmanagerd.api.v1.Warning;
import dev.assetmanagerd.call.ApiErrors;
import dev.assetmanagerd.call.CallScope;
import dev.assetmanagerd.call.Fields;
import dev.assetmanagerd.call.VmErrors;
import dev.assetmanagerd.client.ErrorReason;
import dev.assetmanagerd.manifest.VmRequests;
import dev.assetmanagerd.model.OwnershipTokens;
import dev.assetmanagerd.model.VmText;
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

/** Waits for the saves and releases of VMs. Thread-safe; blocks. */
record VmWaits(Snapshots snapshots, Ownership ownership, Claims claims, VmReports reports) {
  /** Answers AwaitVm. */
  VmResponse await(AwaitVmRequest request) throws IOException {
    String name = Fields.id("name", request.getName());
    String token = VmRequests.ownershipToken(request.getOwnershipToken());
    Optional<Claim> claim =
        claim(name).filter(held -> OwnershipTokens.permits(token, held.getId(), 0));
    // A former owner must hear that its last save is lost.
    Optional<Publication> last =
        claim.isPresent()
            ? ownership.pendingSave(claim.get())
            : lastSave(name, token).filter(SnapshotJournal::isPending);
    Optional<Publication> leftover =
        last.filter(save -> claim.isEmpty() && token.isEmpty() && ownership.isOfEarlierVm(save));
    if (leftover.isEmpty()) {
      last.ifPresent(this::awaitDurable);
    }
    if (claim(name).filter(one -> !Ownership.isHeld(one)).isPresent()) {
      var unused = get(name); // fails in an outage, before the release counts as sent
      reports.sendWhenIdle(name);
    }
    VmResponse.Builder response = confirmed(get(name), token).toBuilder();
    if (claim.isPresent() && last.isEmpty()) {
      requireHead(claim.get(), response.getVm());
    }
    leftover.map(VmWaits::leftBehind).ifPresent(warning -> Warnings.add(response, warning));
    checkDiscarded(response.getVm(), claim, token)
        .ifPresent(warning -> Warnings.add(response, warning));
    if (!token.isEmpty() && claim.isEmpty() && !knowsSavesOf(name, token)) {
      Warnings.add(
          response,
          WarningReason.SAVE_UNCONFIRMED.of(
              "this agent does not know the ownership token, so it cannot confirm any save of that run"));
    }
    return response.build();
  }

  /** A save also stops being pending when its record is lost. */
  private void requireHead(Claim before, Vm vm) throws IOException {
    String save = before.getLastSave();
    if (!save.isEmpty()
        && !save.equals(vm.getHead().getId())
        && OwnershipTokens.permits(vm.getOwnershipToken(), before.getId(), 0)
        && vm.hasOwner()
        && claim(vm.getName()).filter(now -> now.getLastSave().equals(save)).isPresent()) {
      throw OwnerErrors.lastSaveMissing(before);
    }
  }

  /**
   * Fails if the last save of the caller's run was discarded, because a success lets the caller
   * delete its directory. A caller without a token may only be waiting for a release, and gets a
   * warning.
   */
  private Optional<Warning> checkDiscarded(Vm vm, Optional<Claim> claim, String token) {
    String run = token.isEmpty() ? claim.map(Ownership::tokenOf).orElse("") : token;
    Optional<Publication> discarded =
        snapshots
            .journal()
            .latest(save -> save.getSave().getName().equals(vm.getName()) && isOfRun(save, run))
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

  private static boolean isOfRun(Publication save, String token) {
    long claim = save.getSet().getClaim();
    return token.isEmpty()
        || token.equals(OwnershipTokens.ofClaim(claim))
        || token.equals(OwnershipTokens.ofRun(claim, save.getRun()));
  }

  private boolean knowsSavesOf(String name, String token) {
    return lastSave(name, token).isPresent() || claims.hasEndedWithoutSave(token);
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
    return snapshots
        .journal()
        .latest(
            entry ->
                entry.getSet().getVm().getName().equals(name)
                    && OwnershipTokens.permits(token, entry.getSet().getClaim(), 0));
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
            .filter(own -> Ownership.isHeld(own) && OwnershipTokens.permits(token, own.getId(), 0))
            .isEmpty()) {
      return response; // a later owner does not concern the caller
    }
    if (vm.getOwner().getReleasing() && claim.filter(Ownership::isHeld).isEmpty()) {
      throw ErrorReason.VM_RELEASING.addTo(
          ApiErrors.unchanged(
              "name: the release of the VM by "
                  + VmText.owner(vm.getOwner())
                  + " is under way; call again"),
          VmErrors.values(vm.getOwner()));
    }
    if (!vm.hasOwner() || claim.filter(own -> !ownership.isInDoubt(own)).isPresent()) {
      return response;
    }
    // Only a host that has handed the VM over has something to confirm.
    String why =
        "this agent knows only its own saves, and the VM's owner is " + VmText.owner(vm.getOwner());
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
          && new Lineage(snapshots.journal()).lost(entry).isEmpty()) {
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
    var unused = Cluster.await(snapshots.uploads().outcome(entry));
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
