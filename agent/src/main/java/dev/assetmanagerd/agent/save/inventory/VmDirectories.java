package dev.assetmanagerd.agent.save.inventory;

import static dev.assetmanagerd.agent.save.inventory.SaveMessages.quoting;

import dev.assetmanagerd.agent.v1.DirectoryRecord;
import dev.assetmanagerd.agent.v1.DirectoryRecord.Placed;
import dev.assetmanagerd.agent.v1.KnownSet;
import dev.assetmanagerd.client.ErrorReason;
import dev.assetmanagerd.host.prepare.VmDirectory;
import dev.assetmanagerd.manifest.Manifests;
import dev.assetmanagerd.manifest.VmFileRole;
import dev.assetmanagerd.manifest.VmSettingsFile;
import dev.assetmanagerd.set.v1.SnapshotFile;
import dev.assetmanagerd.storage.place.FilePlacer;
import dev.assetmanagerd.storage.place.VmFile;
import dev.assetmanagerd.storage.place.VmFiles;
import java.io.IOException;
import java.nio.file.AccessDeniedException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Stream;

/** Inspects, flushes and clears the directories of owned VMs. Thread-safe; blocks. */
public record VmDirectories(VmDirectoryRecords records, FilePlacer placement) {

  /** The record of the VM that a directory holds; empty if it is gone, emptied or unknown. */
  public Optional<DirectoryRecord> find(String path) throws IOException {
    try (VmFiles directory = placement.open(Path.of(path))) {
      return occupants(directory).isEmpty() ? Optional.empty() : records.find(directory);
    } catch (NoSuchFileException e) {
      return Optional.empty();
    }
  }

  /** The present record of an owner; empty if its directory does not hold that VM. */
  public Optional<DirectoryRecord> current(DirectoryRecord owner) throws IOException {
    if (Files.notExists(Path.of(owner.getPath()))) {
      return Optional.empty(); // after a move, PREPARE_ROOTS may no longer let us open this path
    }
    return find(owner.getPath()).filter(now -> now.getInstance().equals(owner.getInstance()));
  }

  /**
   * Whether a path holds a copy of an owner's directory. A copy has other inodes, so only its
   * manifest shows where it comes from.
   */
  public boolean isCopyOf(DirectoryRecord owner, String path) throws IOException {
    try (VmFiles directory = placement.open(Path.of(path))) {
      VmFile manifest = directory.find(Manifests.FILE_NAME).orElse(null);
      if (manifest == null
          || records.find(directory).filter(DirectoryRecord::hasPrepared).isPresent()) {
        return false;
      }
      // Several directories can come from one set, but each prepare writes its own manifest.
      Placed placed = owner.getPlacedOrDefault(Manifests.FILE_NAME, Placed.getDefaultInstance());
      if (CopyCheck.compareTimes(manifest.modifiedNanos(), placed.getModifiedNanos()) != 0) {
        return false;
      }
      return manifest.origin().isEmpty() // some tools copy no extended attributes
          ? Path.of(path).equals(Path.of(owner.getPath()))
          : Stream.of(owner.getPrepared().getId(), owner.getManifestSet())
              .map(VmDirectory::originOfManifest)
              .anyMatch(manifest.origin()::equals);
    } catch (NoSuchFileException e) {
      return false;
    }
  }

  /** Makes the record for such a copy. It takes effect with {@link #adopted}. */
  public DirectoryRecord recordOfCopy(DirectoryRecord owner, String path, boolean assumeComplete)
      throws IOException {
    try (VmFiles directory = placement.open(Path.of(path))) {
      return records.ofCopy(owner, directory, path, assumeComplete);
    }
  }

  public void adopted(DirectoryRecord copy) throws IOException {
    records.adopted(copy);
    flush(copy);
  }

  /**
   * Flushes what a prepare has written, and its record. An owner's directory can be saved after a
   * power cut, unlike that of other VMs.
   */
  public void flush(DirectoryRecord record) throws IOException {
    KnownSet set = record.getPrepared();
    Set<String> names = new TreeSet<>(record.getPlacedMap().keySet());
    names.add(VmSettingsFile.NAME);
    // Memory is large, and its guest does not survive a power cut.
    VmFileRole.vmmFiles(set.getVariant(), set.getInfo().getNote()).forEach(names::remove);
    try (VmFiles directory = placement.open(Path.of(record.getPath()))) {
      for (String name : names) {
        Optional<VmFile> own = directory.find(name).filter(file -> !file.hasOtherLinks());
        if (own.isPresent()) {
          own.get().flush();
        }
      }
      directory.flush();
    } catch (AccessDeniedException e) {
      // An agent that may not read the files can run the VM, but never saves it.
    }
    records.flush(record);
  }

  /** Restores a record from its copy in a claim, in case a power cut has lost it. */
  public void recover(DirectoryRecord owner) {
    records.recover(owner);
  }

  /** The identities and modification times of those of the named files that exist. */
  public Map<String, Placed> stamps(String path, Set<String> names) throws IOException {
    Map<String, Placed> stamps = new HashMap<>();
    try (VmFiles directory = placement.open(Path.of(path))) {
      for (String name : names) {
        Optional<VmFile> file = directory.find(name);
        if (file.isPresent()) {
          stamps.put(name, VmFileInfo.stampOf(file.get()));
        }
      }
    } catch (NoSuchFileException e) {
      // The directory is gone.
    }
    return stamps;
  }

  /** The files that have changed since they were last placed or saved. */
  public List<String> unsaved(DirectoryRecord record) throws IOException {
    try (VmFiles directory = placement.open(Path.of(record.getPath()))) {
      return VmDirectoryInventory.read(directory, record, List.of()).unsaved();
    }
  }

  /**
   * Whether there are unsaved files, counting also those that a call names, whatever their role.
   */
  public boolean hasUnsaved(DirectoryRecord record, List<SnapshotFile> named) throws IOException {
    try (VmFiles directory = placement.open(Path.of(record.getPath()))) {
      VmDirectoryInventory inventory = VmDirectoryInventory.read(directory, record, named);
      return !inventory.unsaved().isEmpty()
          || named.stream()
              .map(SaveFile::sourceOf)
              .anyMatch(name -> inventory.find(name).isPresent() && !inventory.isSaved(name));
    }
  }

  /** Throws if {@link #clear} would, and changes nothing. */
  public void requireClearable(String path, String vm) throws IOException {
    try (VmFiles directory = placement.open(Path.of(path))) {
      var _ = filesOfEarlierRun(directory, path, vm);
    } catch (NoSuchFileException e) {
      // The directory is new.
    }
  }

  /** Removes the files of an earlier run of this VM, or throws unless all of them are saved. */
  public void clear(String path, String vm) throws IOException {
    try (VmFiles directory = placement.open(Path.of(path))) {
      for (String name : filesOfEarlierRun(directory, path, vm)) {
        directory.delete(name);
      }
    } catch (NoSuchFileException e) {
      // The directory is new.
    }
  }

  /**
   * Two VMs of one set must not take each other's disks, so any other used directory is rejected.
   */
  private List<String> filesOfEarlierRun(VmFiles directory, String path, String vm)
      throws IOException {
    List<String> occupants = occupants(directory);
    if (occupants.isEmpty()) {
      return List.of();
    }
    DirectoryRecord record = records.find(directory).orElse(null);
    if (record == null || !record.getLast().getInfo().getVm().getName().equals(vm)) {
      throw ErrorReason.DIRECTORY_IN_USE.error(
          quoting(
              "target_path: the directory %s contains the file %s"
                  + (record == null ? ", which this agent has not placed there" : " of another VM")
                  + "; use a new directory",
              path,
              occupants.getFirst()));
    }
    VmDirectoryInventory inventory = VmDirectoryInventory.read(directory, record, List.of());
    List<String> unsaved = inventory.unsaved();
    if (!unsaved.isEmpty()) {
      throw ErrorReason.DIRECTORY_IN_USE.error(
          quoting(
              "target_path: %s has changes to %s that are not saved. Use a new directory, or keep them with \"vm create NAME --directory\"",
              path, unsaved.getFirst()),
          Map.of("vm", vm));
    }
    return directory.names().stream()
        .filter(name ->
            name.equals(VmSettingsFile.NAME)
                || record.containsPlaced(name)
                || inventory.isSaved(name))
        .toList();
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
}
