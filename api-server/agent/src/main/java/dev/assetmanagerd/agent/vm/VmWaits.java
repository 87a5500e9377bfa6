package dev.assetmanagerd.agent.vm;

import dev.assetmanagerd.agent.cluster.Cluster;
import dev.assetmanagerd.agent.snapshot.Snapshots;
import dev.assetmanagerd.agent.snapshot.journal.Lineage;
import dev.assetmanagerd.agent.snapshot.journal.SnapshotJournal;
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
record VmWaits(Snapshots snapshots, Ownership ownership, VmReports reports) {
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
    return Warnings.add(
            confirmed(get(name), token).toBuilder(),
            leftover.map(VmWaits::leftBehind).stream().toList())
        .build();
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
        && lastSave(vm.getName(), token).filter(save -> !save.getDiscarded()).isPresent()
        && !OwnershipTokens.areOfOneClaim(token, vm.getOwnershipToken())
        && claim
            .filter(own -> Ownership.isHeld(own) && OwnershipTokens.permits(token, own.getId(), 0))
            .isEmpty()) {
      return response; // the caller's last save is durable, and a later owner does not concern it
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
