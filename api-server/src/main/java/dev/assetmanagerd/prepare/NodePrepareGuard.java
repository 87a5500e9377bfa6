package dev.assetmanagerd.prepare;

import dev.assetmanagerd.access.Caller;
import dev.assetmanagerd.access.Role;
import dev.assetmanagerd.call.CallScope;
import dev.assetmanagerd.call.registry.RegistryAccess;
import dev.assetmanagerd.call.registry.SaveReadRights;
import dev.assetmanagerd.call.registry.VmReadAudit;
import dev.assetmanagerd.host.prepare.AssetResolver;
import dev.assetmanagerd.host.prepare.PrepareGuard;
import dev.assetmanagerd.registry.table.vm.HostVmPermissions;
import dev.assetmanagerd.storage.place.FilePlacer;
import dev.assetmanagerd.storage.place.VmFiles;
import java.io.IOException;
import java.nio.file.Path;

/**
 * Guards the prepares of a node, which may share its PREPARE_ROOTS with the agent of its host.
 *
 * @param confines see CONFINE_VMS
 */
public record NodePrepareGuard(RegistryAccess registry, boolean confines) implements PrepareGuard {
  @Override
  public boolean restrictsCaller() {
    Caller caller = Caller.current();
    return confines ? !caller.roles().contains(Role.OPERATOR) : !caller.handlesVms();
  }

  /** Searches the VMs only if the directory already holds a set, which is rare. */
  @Override
  public boolean holdsVm(Path path, VmFiles directory) throws IOException {
    return directory.find(FilePlacer.MANIFEST).isPresent()
        && registry.readLinearizableAndWait(
            registry.deadlineAfterTransfer(), view -> view.saves().vms().isOwnedAt(path));
  }

  @Override
  public void requireReadable(AssetResolver.Found save) {
    SaveReadRights rights = SaveReadRights.ofCaller(registry);
    rights.require("asset_ids", save.asset());
    save.members().forEach(member -> rights.require("asset_ids", member.asset()));
  }

  @Override
  public void audit(CallScope scope, AssetResolver.Found save) {
    if (registry.readLocal(
        view -> new HostVmPermissions(view.context(), "").hides(save.asset().getId()))) {
      VmReadAudit.record(registry, scope, save.asset());
    }
  }
}
