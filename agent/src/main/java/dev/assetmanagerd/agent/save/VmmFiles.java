package dev.assetmanagerd.agent.save;

import static dev.assetmanagerd.agent.save.inventory.SaveMessages.quoting;

import com.google.common.base.Ascii;
import com.google.common.base.Splitter;
import com.google.common.collect.Iterables;
import dev.assetmanagerd.agent.save.inventory.SaveCall;
import dev.assetmanagerd.agent.save.inventory.SaveInput;
import dev.assetmanagerd.agent.save.validate.PlannedSaveFile;
import dev.assetmanagerd.agent.save.validate.SavePlan;
import dev.assetmanagerd.agent.save.vmm.Vmm;
import dev.assetmanagerd.agent.save.vmm.VmmConnection;
import dev.assetmanagerd.agent.v1.DirectoryRecord.Placed;
import dev.assetmanagerd.client.ErrorReason;
import dev.assetmanagerd.manifest.Manifests;
import dev.assetmanagerd.manifest.VmSettingsFile;
import dev.assetmanagerd.set.v1.SnapshotFile;
import dev.assetmanagerd.storage.place.VmFiles;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.stream.Collectors;

/**
 * Matches the paths that a VMM reports with the files of its VM's directory. A path is only
 * compared, so a VMM that lies gets nothing but files of that directory.
 */
record VmmFiles(VmFiles directory, SaveCall call) {
  /** The disks that the caller and the VMM name, and the VMM's own memory files. */
  List<SnapshotFile> of(Set<Vmm.Drive> drives, Vmm.Guest guest) throws IOException {
    List<SnapshotFile> files = new ArrayList<>(call.request().getFilesList());
    Set<String> names = files.stream().map(SnapshotFile::getName).collect(Collectors.toSet());
    var writable = Iterables.filter(drives, drive -> drive.access() == Vmm.Access.WRITABLE);
    for (Vmm.Drive drive : Iterables.limit(writable, Manifests.MAX_FILES + 1)) {
      String name = nameOf(drive.path());
      if (call.request().getOmitList().contains(name)) {
        continue;
      }
      if (!isOpenFile(name)) {
        throw ErrorReason.FILE_NOT_SAVED.error(
            quoting(
                "socket: the guest can write to the drive %s, but that is not a regular file directly in the VM's directory, or it has been replaced. To save the VM without it, name %s in omit (--omit)",
                drive.path(), name),
            Map.of("file", name));
      }
      if (names.add(name)) {
        files.add(SnapshotFile.newBuilder().setName(name).setDisk(true).build());
      }
    }
    for (String path : guest.memoryFiles()) {
      String name = nameOf(path);
      if (!isOpenFile(name)) {
        throw VmmConnection.failed(
            quoting(
                "keeps memory in %s, which is not a regular file directly in the VM's directory; put it there, or turn x-ignore-shared off",
                path));
      }
      files.add(SnapshotFile.newBuilder().setName(name).setShared(true).build());
    }
    return files;
  }

  /**
   * Throws if the guest reads a file that another host would lack. A read-only drive outside the
   * directory counts as a part of the host, like its firmware.
   */
  void requireReadFiles(Set<Vmm.Drive> drives, SaveInput input, SavePlan plan) throws IOException {
    Map<String, Placed> placed = input.record().getPlacedMap();
    Set<String> known = new HashSet<>(placed.keySet());
    Set<String> callers = new HashSet<>(); // their bytes do not come from a prepare
    for (PlannedSaveFile file : plan.files()) {
      known.add(file.name());
      if (file.kind() != PlannedSaveFile.Kind.INHERITED
          && !file.name().equals(VmSettingsFile.NAME) // a guest reads it only when it boots
          && input
              .inventory()
              .find(file.source())
              .filter(own -> own.isUnchangedSince(placed.get(file.name())))
              .isEmpty()) {
        callers.add(file.name());
      }
    }
    List<String> omit = call.request().getOmitList();
    List<String> entries = new ArrayList<>(directory.names());
    entries.removeAll(omit);
    for (Vmm.Drive drive : drives) {
      String name = nameOf(drive.path());
      if (drive.access() != Vmm.Access.WRITABLE
          && !known.contains(name)
          && !omit.contains(name)
          && (drive.access() == Vmm.Access.BACKING
              || directory.find(name).isPresent() // the listing may be incomplete
              || leadsThrough(name, entries))) {
        throw ErrorReason.FILE_NOT_SAVED.error(
            quoting(
                "socket: the guest reads from %s, which the save would leave out. Keep it directly in the VM's directory and declare it as a disk (--disk); if every host has it, name it in omit (--omit)",
                name),
            Map.of("file", name));
      }
      if (callers.contains(name) && !isOpenFile(name)) {
        throw ErrorReason.FILE_NOT_SAVED.error(
            quoting(
                "socket: %s has been replaced since the VMM opened it, so the saved memory would not fit it. Shut the guest down, and save the VM without a socket",
                name),
            Map.of("file", name));
      }
    }
  }

  /** Throws if a drive's path would still lead to this directory after a resume in another one. */
  void requireRelativePaths(Set<Vmm.Drive> drives) throws IOException {
    for (Vmm.Drive drive : drives) {
      String name = nameOf(drive.path());
      if (directory.isAt(parentOf(drive.path())) && !call.request().getOmitList().contains(name)) {
        throw VmmConnection.failed(
            quoting(
                "has opened a drive by the absolute path %s. Its snapshot would keep that path, so a fork or a moved VM would use this VM's file. Set the drive's path_on_host to %s, which PATCH /drives/ID does for a running guest",
                drive.path(), name));
      }
    }
  }

  /** The names of the drives that the VMM changes only with calls of write(2). */
  Set<String> unmapped(Set<Vmm.Drive> drives) throws IOException {
    Set<String> names = new HashSet<>();
    Set<String> mapped = new HashSet<>();
    for (Vmm.Drive drive : drives) {
      (drive.mapped() ? mapped : names).add(nameOf(drive.path()));
    }
    names.removeAll(mapped);
    return names;
  }

  /** Whether a path names one of these entries of the directory, or something below it. */
  private boolean leadsThrough(String path, List<String> entries) throws IOException {
    String parent = "";
    for (String name : Splitter.on('/').split(path)) {
      if (entries.contains(name) && isDirectory(parent)) {
        return true;
      }
      parent += name + "/";
    }
    return false;
  }

  /** The name of a file that is directly in the directory; otherwise the path itself. */
  private String nameOf(String reported) throws IOException {
    String name = reported.substring(reported.lastIndexOf('/') + 1);
    return Ascii.truncate(isDirectory(parentOf(reported)) ? name : reported, 256, "…");
  }

  private static String parentOf(String path) {
    return path.substring(0, path.lastIndexOf('/') + 1).replace("/./", "/");
  }

  /** Inside the jailer's chroot, the directory is the root. */
  private boolean isDirectory(String parent) throws IOException {
    String plain = parentOf(parent);
    return Set.of("", "./", "/").contains(plain) || directory.isAt(plain);
  }

  /** A file that nobody has open is not the one that the VMM uses, whatever its name. */
  private boolean isOpenFile(String name) throws IOException {
    return directory.find(name).filter(file -> !file.isUnused()).isPresent();
  }
}
