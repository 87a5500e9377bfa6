package dev.assetmanagerd.agent.save.inventory;

import dev.assetmanagerd.agent.v1.SaveEntry;
import dev.assetmanagerd.call.errors.ApiErrors;
import dev.assetmanagerd.call.errors.FieldChecks;
import dev.assetmanagerd.manifest.Manifests;
import dev.assetmanagerd.vm.v1.SaveRunningVmRequest;
import dev.assetmanagerd.vm.v1.SaveVmRequest;

/**
 * A call of SaveVm or SaveRunningVm, as it was sent.
 *
 * @param request for SaveRunningVm, the fields that both methods have
 * @param socket empty for SaveVm
 */
public record SaveCall(SaveVmRequest request, String socket, boolean allowsDiff) {
  public static SaveCall of(SaveVmRequest request) {
    return new SaveCall(request, "", false);
  }

  public static SaveCall of(SaveRunningVmRequest call) {
    if (FieldChecks.text("socket", call.getSocket(), FieldChecks.MAX_LOCATION_CHARS).isEmpty()) {
      throw ApiErrors.invalid("socket", "is required; to save a stopped VM, call SaveVm");
    }
    if (call.getDisksCount() > Manifests.MAX_FILES) {
      throw ApiErrors.invalid("disks", "must have at most " + Manifests.MAX_FILES + " names");
    }
    SaveVmRequest.Builder request =
        SaveVmRequest.newBuilder()
            .setName(call.getName())
            .setRelease(call.getRelease())
            .setCheckpoint(call.getCheckpoint())
            .addAllOmit(call.getOmitList())
            .setDirectory(call.getDirectory())
            .setOwnershipToken(call.getOwnershipToken());
    call.getDisksList().forEach(disk -> request.addFilesBuilder().setName(disk).setDisk(true));
    return new SaveCall(request.build(), call.getSocket(), call.getAllowDiff());
  }

  /** Whether the agent takes the snapshot. */
  public boolean usesVmm() {
    return !socket.isEmpty();
  }

  /** Whether an equal call has made this save. */
  public boolean isRepeatOf(SaveEntry save) {
    return request.equals(save.getSave()) && socket.equals(save.getSocket());
  }
}
