package dev.assetmanagerd.agent.vm;

import dev.assetmanagerd.agent.v1.Claim;
import dev.assetmanagerd.call.errors.ApiErrors;
import dev.assetmanagerd.call.errors.VmErrors;
import dev.assetmanagerd.client.ErrorReason;
import dev.assetmanagerd.model.VmLocationText;
import dev.assetmanagerd.vm.v1.HostState;
import dev.assetmanagerd.vm.v1.Owner;
import dev.assetmanagerd.vm.v1.SyncVmResponse;
import dev.assetmanagerd.vm.v1.Vm;
import io.grpc.StatusRuntimeException;
import java.util.Map;
import java.util.Optional;

/** The errors that say why this host cannot use a VM. */
final class OwnershipErrors {
  private OwnershipErrors() {}

  /** Explains why the cluster has not granted a new claim. */
  static StatusRuntimeException notGranted(HostState request, SyncVmResponse answer) {
    String name = request.getName();
    Vm vm = answer.getVm();
    if (!answer.hasVm()) {
      return VmErrors.unknown("name", name);
    }
    Optional<String> busy = VmLocationText.busy(name, vm.getOwner(), vm.getPendingList());
    if (busy.isPresent()) {
      boolean soonFree =
          (!vm.hasOwner() || vm.getOwner().getReleasing())
              && vm.getPendingList().stream()
                  .allMatch(save -> save.getLost() || save.getProblem().isEmpty());
      return VmErrors.busy(
          soonFree
              ? ApiErrors.unchanged("name: " + busy.get())
              : ApiErrors.failedPrecondition("name: " + busy.get()),
          vm.getOwner(),
          vm.getPendingList());
    }
    if (request.getStep() == HostState.Step.STEP_ADOPT) {
      return exists(name);
    }
    return vm.hasHead()
        ? ErrorReason.VM_RELEASING.addTo(
            ApiErrors.unchanged("name: the VM has just become free; repeat the call"))
        : VmOwnership.neverSaved(name);
  }

  static StatusRuntimeException exists(String name) {
    return ErrorReason.VM_EXISTS.error(
        "name: the VM "
            + ApiErrors.quoted(name)
            + " exists, and this directory does not come from its head (the latest save); "
            + "choose another name");
  }

  /** The owner's directory has other inodes, as after a move to another disk. */
  static StatusRuntimeException copied(Claim claim, String copy) {
    return ErrorReason.DIRECTORY_UNUSABLE.error(
        "name: %2$s is a copy of the directory that owns the VM \"%1$s\". To keep its changes, run \"vm create %1$s --directory %2$s\", and then save it. To discard them, run \"vm release %1$s\""
            .formatted(claim.getName(), copy));
  }

  static StatusRuntimeException originalRemains(Claim claim) {
    return ErrorReason.DIRECTORY_UNUSABLE.error(
        "directory: this is a copy of \"%s\", which still owns the VM. Stop the guest, and compare the two. If they match, rename or unmount the original, and repeat the call with assume_complete (--assume-complete)"
            .formatted(claim.getDirectory().getPath()));
  }

  static StatusRuntimeException lastSaveMissing(Claim claim) {
    return ErrorReason.SAVE_LOST.addTo(
        ApiErrors.dataLoss(
            "name: this host has accepted the save %s, which is not the VM's head (its latest save in the cluster). Either the host's record of the save is damaged (see \"vm pending\"), or the cluster was restored from a backup. \"vm release %s --force\" continues from the head. The VM's directory stays, and \"vm create NEW --directory DIR\" keeps its files"
                .formatted(ApiErrors.quoted(claim.getLastSave()), claim.getName())),
        Map.of("save_id", claim.getLastSave()));
  }

  static StatusRuntimeException unconfirmed(Claim claim, String host, SyncVmResponse answer) {
    String name = claim.getName();
    if (claim.hasGrant() && !claim.getGrant().getHost().equals(host)) {
      return ErrorReason.OWNERSHIP_UNCONFIRMED.error(
          "name: the VM \"%s\" belongs to host %s. This agent has that host's AGENT_DIR, but its HOST_ID is %s; %s"
              .formatted(
                  name,
                  claim.getGrant().getHost(),
                  host,
                  ForeignClaims.remedy(claim.getGrant().getHost())));
    }
    String advice =
        answer.hasVm()
            ? "To abandon this host's copy of the VM, stop its process, discard its pending saves, and run \"vm release "
                + name
                + "\" here"
            : "Check that the nodes use the right store, and run \"vm recover\"";
    return ErrorReason.OWNERSHIP_UNCONFIRMED.error(
        "name: the cluster does not know that this host owns the VM \"%s\"%s. The host keeps its saves. %s"
            .formatted(
                name,
                answer.getVm().hasOwner()
                    ? "; it lists " + VmLocationText.owner(answer.getVm().getOwner())
                    : "",
                advice));
  }

  static StatusRuntimeException notOwner(String name, String reason, Owner owner) {
    return ErrorReason.NOT_OWNER.addTo(notOwner(name, reason), VmErrors.values(owner));
  }

  /** The owner of a claim that this host has. */
  static Owner ownerOf(Claim claim) {
    return Owner.newBuilder()
        .setHost(claim.getGrant().getHost())
        .setDirectory(claim.getDirectory().getPath())
        .build();
  }

  static StatusRuntimeException notOwner(String name, String reason) {
    return ErrorReason.NOT_OWNER.error(
        "name: only its owner can save or release the VM %s, and %s"
            .formatted(ApiErrors.quoted(name), reason));
  }

  static StatusRuntimeException runHasEnded(String name) {
    return ErrorReason.STALE_TOKEN.error(
        "header Idempotency-Key: this key was used for an earlier run of the VM %s, which has ended; use a new key for a new call"
            .formatted(ApiErrors.quoted(name)));
  }

  static StatusRuntimeException keyIsUsed(String saveId) {
    return ErrorReason.STALE_TOKEN.error(
        "header Idempotency-Key: the call with this key has been answered with the save %s, and the VM's files have changed since; use a new key for a new save"
            .formatted(saveId));
  }
}
