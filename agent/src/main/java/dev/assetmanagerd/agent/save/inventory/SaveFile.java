package dev.assetmanagerd.agent.save.inventory;

import dev.assetmanagerd.manifest.VmFileRole;
import dev.assetmanagerd.set.v1.SnapshotFile;

/** A file that a save includes, as it is in the VM's directory. */
public record SaveFile(SnapshotFile requested, VmFileInfo source, VmFileRole role) {
  /** Returns the name of a file in the VM's directory. */
  public static String sourceOf(SnapshotFile file) {
    return file.getSource().isEmpty() ? file.getName() : file.getSource();
  }

  /** Its name in the save. */
  public String name() {
    return requested.getName();
  }

  public boolean isDiff() {
    return requested.getDiff();
  }
}
