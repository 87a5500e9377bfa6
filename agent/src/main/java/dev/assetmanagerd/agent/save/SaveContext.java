package dev.assetmanagerd.agent.save;

import dev.assetmanagerd.agent.save.inventory.SaveCall;
import dev.assetmanagerd.agent.save.inventory.SaveInput;
import dev.assetmanagerd.agent.save.journal.SaveReceipt;
import dev.assetmanagerd.agent.v1.Claim;
import dev.assetmanagerd.agent.v1.DirectoryRecord;
import dev.assetmanagerd.model.OwnershipTokens;
import dev.assetmanagerd.set.v1.SnapshotFile;
import dev.assetmanagerd.storage.place.VmFiles;
import io.grpc.Context;
import java.io.IOException;
import java.util.List;

/** One call that holds the lock of its VM, and has opened the owner's directory. */
record SaveContext(
    SaveCall call,
    Claim claim,
    DirectoryRecord record,
    VmFiles directory,
    SaveSpace.Share space,
    SaveReceipt receipt) {
  String vm() {
    return claim.getName();
  }

  /** The ownership token of the VM's run. */
  String run() {
    return OwnershipTokens.ofRun(claim.getId(), claim.getRun());
  }

  SaveInput read(List<SnapshotFile> named) throws IOException {
    return SaveInput.read(directory, record, claim, call, named);
  }

  /**
   * Runs a step even if the caller goes, so that a save that takes longer than its caller waits
   * does not start over at each retry.
   */
  static SaveOutcome toTheEnd(VmSave step) throws IOException {
    Context unlimited = Context.current().fork();
    Context before = unlimited.attach();
    try {
      return step.run();
    } finally {
      unlimited.detach(before);
    }
  }

  interface VmSave {
    SaveOutcome run() throws IOException;
  }
}
