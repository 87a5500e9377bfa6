package dev.assetmanagerd.vm;

import dev.assetmanagerd.call.RegistryAccess;
import dev.assetmanagerd.erasure.ErasureRecords;
import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.log.v1.EraseVm;
import dev.assetmanagerd.storage.blob.SetAsideName;
import dev.assetmanagerd.storage.blob.StoreFiles;
import dev.assetmanagerd.vm.v1.DeleteVmRequest;
import dev.assetmanagerd.vm.v1.Erasure;
import java.io.IOException;
import java.util.Set;

/** Erases VMs from the registry and the store. Nodes and agents follow the registry. Blocks. */
public record VmEraser(RegistryAccess registry, ErasureRecords records, Runnable wakeReaper) {
  Command.Builder command(DeleteVmRequest request) {
    return Command.newBuilder()
        .setEraseVm(
            EraseVm.newBuilder()
                .setName(request.getName())
                .setForce(request.getForce())
                .setBackend(records.backend().get()));
  }

  /** Does what the command cannot do. May be repeated. */
  void finish(String name) throws IOException {
    wakeReaper.run();
    Erasure erasure =
        registry
            .readLinearizableAndWait(registry.deadline(), view -> view.erasures().lastOf(name))
            .orElseThrow();
    records.write(erasure);
    StoreFiles files = records.store().files();
    Set<String> erased = Set.copyOf(erasure.getLocationsList());
    for (String file : files.list(SetAsideName.DIRECTORY + "/")) {
      if (SetAsideName.locationOf(file.substring(file.indexOf('/') + 1))
          .filter(erased::contains)
          .isPresent()) {
        files.delete(file);
      }
    }
  }
}
