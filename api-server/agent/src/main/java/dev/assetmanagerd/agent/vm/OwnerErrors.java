package dev.assetmanagerd.agent.vm;

import dev.assetmanagerd.agent.v1.Claim;
import dev.assetmanagerd.call.ApiErrors;
import dev.assetmanagerd.model.VmText;
import dev.assetmanagerd.vm.v1.HostState;
import dev.assetmanagerd.vm.v1.SyncVmResponse;
import dev.assetmanagerd.vm.v1.Vm;
import io.grpc.StatusRuntimeException;
import java.util.Optional;

/** The errors that say why this host cannot use a VM. */
final class OwnerErrors {
  private OwnerErrors() {}

  /** Explains why the cluster has not granted a new claim. */
  static StatusRuntimeException notGranted(HostState request, SyncVmResponse answer) {
    String name = request.getName();
    Vm vm = answer.getVm();
    if (!answer.hasVm()) {
      return ApiErrors.notFound("name: " + VmText.unknown(name));
    }
    Optional<String> busy = VmText.busy(name, vm.getOwner(), vm.getPendingList());
    if (busy.isPresent()) {
      boolean soonFree =
          (!vm.hasOwner() || vm.getOwner().getReleasing())
              && vm.getPendingList().stream()
                  .allMatch(save -> save.getLost() || save.getProblem().isEmpty());
      return soonFree
          ? ApiErrors.unchanged("name: " + busy.get())
          : ApiErrors.failedPrecondition("name: " + busy.get());
    }
    if (request.getStep() == HostState.Step.STEP_ADOPT) {
      return exists(name);
    }
    return vm.hasHead()
        ? ApiErrors.unchanged("name: the VM has just become free; repeat the call")
        : Ownership.neverSaved(name);
  }

  static StatusRuntimeException exists(String name) {
    return ApiErrors.alreadyExists(
        "name: the VM "
            + ApiErrors.quoted(name)
            + " exists, and this directory does not come from its head (the latest save); "
            + "choose another name");
  }

  static StatusRuntimeException lastSaveMissing(Claim claim) {
    return ApiErrors.dataLoss(
        "name: this host has accepted the save %s, which is not the VM's head (its latest save in the cluster). Either the host's record of the save is damaged (see \"vm pending\"), or the cluster was restored from a backup. \"vm release %s --force\" continues from the head"
            .formatted(ApiErrors.quoted(claim.getLastSave()), claim.getName()));
  }

  static StatusRuntimeException unconfirmed(Claim claim, String host, SyncVmResponse answer) {
    String name = claim.getName();
    if (claim.hasGrant() && !claim.getGrant().getHost().equals(host)) {
      return ApiErrors.failedPrecondition(
          "name: the VM \"%s\" belongs to host %s. This agent has that host's AGENT_DIR, but its HOST_ID is %s"
              .formatted(name, claim.getGrant().getHost(), host));
    }
    String advice =
        answer.hasVm()
            ? "To abandon this host's copy of the VM, stop its process, discard its pending saves, and run \"vm release "
                + name
                + "\" here"
            : "Check that the nodes use the right store, and run \"vm recover\"";
    return ApiErrors.failedPrecondition(
        "name: the cluster does not know that this host owns the VM \"%s\"%s. The host keeps its saves. %s"
            .formatted(
                name,
                answer.getVm().hasOwner()
                    ? "; it lists " + VmText.owner(answer.getVm().getOwner())
                    : "",
                advice));
  }

  static StatusRuntimeException notOwner(String name, String reason) {
    return ApiErrors.failedPrecondition(
        "name: only its owner can save or release the VM %s, and %s"
            .formatted(ApiErrors.quoted(name), reason));
  }

  static StatusRuntimeException runHasEnded(String name) {
    return ApiErrors.failedPrecondition(
        "header Idempotency-Key: this key was used for an earlier run of the VM %s, which has ended; use a new key to prepare the VM again"
            .formatted(ApiErrors.quoted(name)));
  }
}
