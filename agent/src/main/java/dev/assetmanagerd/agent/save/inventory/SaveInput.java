package dev.assetmanagerd.agent.save.inventory;

import dev.assetmanagerd.agent.v1.Claim;
import dev.assetmanagerd.agent.v1.DirectoryRecord;
import dev.assetmanagerd.agent.v1.DirectoryRecord.Placed;
import dev.assetmanagerd.manifest.VmFileRole;
import dev.assetmanagerd.set.v1.CreateSetRequest;
import dev.assetmanagerd.set.v1.SnapshotFile;
import dev.assetmanagerd.storage.place.VmFiles;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;

/**
 * A call with all that the agent has added: the disks and options of the VM, and what is in its
 * directory.
 *
 * @param call as it was sent, which a replay must repeat
 * @param claim the owner's
 * @param omit what the caller or the agent leaves out on purpose
 * @param leftOut what may be a disk, and is neither saved nor omitted
 * @param requires what a host needs to resume the save
 * @param set how the save is registered, without its files and ancestors
 */
public record SaveInput(
    SaveCall call,
    Claim claim,
    VmDirectoryInventory inventory,
    List<SaveFile> files,
    UnsavableEntries unsavable,
    List<String> omit,
    List<String> leftOut,
    String vmm,
    Map<String, String> requires,
    CreateSetRequest set) {
  /**
   * Throws unless all files of the save are regular files.
   *
   * @param named the files that the caller or the VMM has named
   */
  public static SaveInput read(
      VmFiles directory,
      DirectoryRecord record,
      Claim claim,
      SaveCall call,
      List<SnapshotFile> named)
      throws IOException {
    VmDirectoryInventory inventory = VmDirectoryInventory.read(directory, record, named);
    UnsavableEntries unsavable =
        UnsavableEntries.find(directory, inventory, call.request().getOmitList());
    return new SaveVmAdapter(call, named, inventory).complete(directory, claim, unsavable);
  }

  /** Looks at the files again, but spares a paused guest another search of the subdirectories. */
  public SaveInput readAgain(VmFiles directory, List<SnapshotFile> named) throws IOException {
    VmDirectoryInventory now = VmDirectoryInventory.read(directory, record(), named);
    return new SaveVmAdapter(call, named, now).complete(directory, claim, unsavable);
  }

  public SaveInput withRecord(DirectoryRecord record) {
    return new SaveInput(
        call,
        claim,
        inventory.withRecord(record),
        files,
        unsavable,
        omit,
        leftOut,
        vmm,
        requires,
        set);
  }

  public DirectoryRecord record() {
    return inventory.record();
  }

  public List<SaveFile> with(VmFileRole role) {
    return files.stream().filter(file -> file.role() == role).toList();
  }

  /** Whether it includes or omits a file explicitly. */
  public boolean mentions(String name) {
    return omit.contains(name) || files.stream().anyMatch(file -> file.name().equals(name));
  }

  /** The files as the caller or the agent has named them. */
  public List<SnapshotFile> requested() {
    return files.stream().map(SaveFile::requested).toList();
  }

  /** Memory and state. */
  public List<SaveFile> vmmFiles() {
    return files.stream().filter(file -> file.role().isVmmFile()).toList();
  }

  /** Whether a file of the directory is saved, under any name. */
  public boolean isSource(String name) {
    return files.stream().anyMatch(file -> file.source().name().equals(name));
  }

  /** By the names in the save. */
  public Map<String, Placed> stamps() {
    return files.stream().collect(Collectors.toMap(SaveFile::name, file -> file.source().stamp()));
  }
}
