package dev.assetmanagerd.agent.snapshot.inventory;

import com.google.common.collect.Maps;
import dev.assetmanagerd.agent.v1.DirectoryRecord;
import dev.assetmanagerd.agent.v1.DirectoryRecord.Placed;
import dev.assetmanagerd.image.Ext4Header;
import dev.assetmanagerd.manifest.FileRole;
import dev.assetmanagerd.manifest.Manifests;
import dev.assetmanagerd.manifest.SettingsFile;
import dev.assetmanagerd.set.v1.PublishSnapshotRequest;
import dev.assetmanagerd.storage.place.Placement;
import dev.assetmanagerd.storage.place.VmFile;
import dev.assetmanagerd.storage.place.VmFiles;
import dev.assetmanagerd.vm.v1.SaveVmRequest;
import java.io.IOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Pattern;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * Says what the directory of a claimed VM holds, and which directory may get one. Thread-safe;
 * blocks.
 */
public record VmDirectories(DirectoryRecords records, Placement placement) {
  private static final Pattern DISK_ENDING = Pattern.compile("\\.(img|ext4|xfs|qcow2)$");

  /** The record of the VM that a directory holds; empty if it is gone, emptied or unknown. */
  public Optional<DirectoryRecord> find(String path) throws IOException {
    try (VmFiles directory = placement.open(Path.of(path))) {
      return occupants(directory).isEmpty() ? Optional.empty() : records.find(directory);
    } catch (NoSuchFileException e) {
      return Optional.empty();
    }
  }

  /** The present record of an owner; empty if its directory has ceased to hold that VM. */
  public Optional<DirectoryRecord> current(DirectoryRecord owner) throws IOException {
    return find(owner.getPath()).filter(now -> now.getInstance().equals(owner.getInstance()));
  }

  /** Takes back the record that a claim has kept through a power cut. */
  public void recover(DirectoryRecord owner) {
    records.recover(owner);
  }

  /** Records the pages of a save that has no owner, in each directory that it may come from. */
  public void noteRefused(SaveVmRequest save) {
    var request = PublishSnapshotRequest.newBuilder().addAllFiles(save.getFilesList());
    for (DirectoryRecord record : List.copyOf(records.all())) {
      if (record.getLast().getInfo().getVm().getName().equals(save.getName())
          || record.getPath().equals(save.getDirectory())) {
        try (VmFiles directory = placement.open(Path.of(record.getPath()))) {
          var unused =
              records.note(Offer.of(request.setDirectory(record.getPath()).build(), directory));
        } catch (IOException e) {
          // No diff can come from a directory that cannot be read.
        }
      }
    }
  }

  /** The files that have changed since they were last placed or saved. */
  public List<String> unsaved(DirectoryRecord record) throws IOException {
    try (VmFiles directory = placement.open(Path.of(record.getPath()))) {
      List<String> names = new ArrayList<>(unsavedStates(directory, record));
      for (String disk : disks(directory, record)) {
        if (directory.find(disk).isPresent() && !isRecorded(directory, record, disk)) {
          names.add(disk);
        }
      }
      return names;
    }
  }

  /**
   * Removes the files of an earlier run of this VM, if all of them are saved. Two VMs of one set
   * must not take each other's disks, so it refuses any other used directory.
   */
  public void clear(String path, String vm) throws IOException {
    try (VmFiles directory = placement.open(Path.of(path))) {
      List<String> occupants = occupants(directory);
      if (occupants.isEmpty()) {
        return;
      }
      DirectoryRecord record =
          records
              .find(directory)
              .filter(found -> found.getLast().getInfo().getVm().getName().equals(vm))
              .orElseThrow(
                  () ->
                      Findings.refused(
                          "target_path: %s has %s of another VM; use a new directory",
                          path, occupants.get(0)));
      List<String> unsaved = unsaved(record);
      if (!unsaved.isEmpty()) {
        throw Findings.refused(
            "target_path: %s has changes to %s that no save has. Use a new directory, or keep them with \"vm create NAME --directory\"",
            path, unsaved.get(0));
      }
      for (String name : directory.names()) {
        if (name.equals(SettingsFile.NAME)
            || record.containsPlaced(name)
            || isRecorded(directory, record, name)) {
          directory.delete(name);
        }
      }
    } catch (NoSuchFileException e) {
      // The directory is new.
    }
  }

  private static List<String> occupants(VmFiles directory) throws IOException {
    return directory.find(Manifests.FILE_NAME).isPresent()
        ? List.of(Manifests.FILE_NAME)
        : ownDisks(directory);
  }

  private static List<String> ownDisks(VmFiles directory) throws IOException {
    List<String> names = new ArrayList<>();
    for (String name : directory.names()) {
      if (directory.find(name).filter(VmFile::isOwnDisk).isPresent()) {
        names.add(name);
      }
    }
    return names;
  }

  /** The names of the VM's writable disks. */
  public static Set<String> disks(VmFiles directory, DirectoryRecord record) throws IOException {
    Set<String> names = new TreeSet<>();
    for (String name : directory.names()) {
      VmFile file = directory.find(name).orElse(null);
      if (file != null
          && (file.isOwnDisk() || (!record.containsPlaced(name) && isCallersDisk(name, file)))) {
        names.add(name);
      }
    }
    names.addAll(Maps.filterValues(record.getPlacedMap(), Placed::getWritable).keySet());
    record.getLast().getVariant().getFilesList().stream()
        .filter(file -> file.getSecret() && !file.getShared())
        .forEach(file -> names.add(file.getName()));
    names.removeAll(monitorFiles(record));
    names.remove(SettingsFile.NAME);
    return names;
  }

  /** Whether the caller has put a writable disk there. */
  private static boolean isCallersDisk(String name, VmFile file) throws IOException {
    if (!file.isWritable() || file.hasOtherLinks() || file.sizeBytes() == 0) {
      return false;
    }
    FileRole role = FileRole.of(name, true);
    if (role == FileRole.DISK && DISK_ENDING.matcher(name).find()) {
      return true;
    }
    try {
      // A guest decides what its memory begins with.
      return role != FileRole.MEMORY && Ext4Header.of(file.head(Ext4Header.BYTES)).isPresent();
    } catch (AccessDeniedException e) {
      return false; // such as a log of the jailer
    }
  }

  /** The names under which the VM's earlier saves have the monitor's files. */
  public static Set<String> monitorFiles(DirectoryRecord record) {
    return Stream.of(record.getPrepared(), record.getLast())
        .flatMap(set -> FileRole.monitorFiles(set.getVariant(), set.getInfo().getNote()).stream())
        .collect(Collectors.toCollection(TreeSet::new));
  }

  /** A new state is the sign of a pause. QEMU also has a file of memory while the VM runs. */
  public static List<String> unsavedStates(VmFiles directory, DirectoryRecord record)
      throws IOException {
    List<String> names = new ArrayList<>();
    for (String name : directory.names()) {
      if (FileRole.of(name, false) == FileRole.STATE
          && directory.find(name).isPresent()
          && !isRecorded(directory, record, name)) {
        names.add(name);
      }
    }
    names.removeAll(disks(directory, record));
    return names;
  }

  private static boolean isRecorded(VmFiles directory, DirectoryRecord record, String name)
      throws IOException {
    Optional<VmFile> file = directory.find(name);
    if (file.isEmpty()) {
      return false;
    }
    Placed now = DirectoryRecords.describe(file.get()).build();
    return Stream.concat(
            record.getPlacedMap().values().stream(), record.getPublishedMap().values().stream())
        .anyMatch(then -> DirectoryRecords.isSame(now, then));
  }
}
