package dev.assetmanagerd.vm;

import dev.assetmanagerd.call.registry.RegistryAccess;
import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.log.v1.EraseVm;
import dev.assetmanagerd.log.v1.Outcome;
import dev.assetmanagerd.registry.table.vm.VmRows;
import dev.assetmanagerd.vm.erasure.ErasureRecords;
import dev.assetmanagerd.vm.v1.DeleteVmRequest;
import dev.assetmanagerd.vm.v1.Erasure;
import java.io.IOException;

/** Erases VMs from the registry and the store. Nodes and agents follow the registry. Blocks. */
public record VmEraser(RegistryAccess registry, ErasureRecords records, Runnable wakeReaper) {
  Command.Builder command(DeleteVmRequest request, String uid) {
    return Command.newBuilder()
        .setEraseVm(
            EraseVm.newBuilder()
                .setName(request.getName())
                .setUid(uid)
                .setForce(request.getForce())
                .setBackend(records.backend().get()));
  }

  /** Does what the first command has left to do. May be repeated. */
  void finish(String name, String uid, Outcome first) throws IOException {
    record(name, uid);
    String after = first.getVmChanged().getEraseAfter();
    while (!after.isEmpty()) {
      EraseVm.Builder next =
          EraseVm.newBuilder()
              .setName(name)
              .setUid(VmRows.uid(name, first.getVm()))
              .setAfterUid(after)
              .setBackend(records.backend().get());
      after =
          registry
              .proposeInTerm(0, Command.newBuilder().setEraseVm(next))
              .getVmChanged()
              .getEraseAfter();
      record(name, next.getUid());
    }
  }

  private void record(String name, String uid) throws IOException {
    wakeReaper.run();
    Erasure erasure =
        registry
            .readLinearizableAndWait(registry.deadline(), view -> view.erasures().lastOf(name, uid))
            .orElseThrow();
    records.write(erasure);
    records.deleteQuarantined(erasure);
  }
}
