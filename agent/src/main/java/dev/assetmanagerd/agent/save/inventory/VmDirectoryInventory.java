package dev.assetmanagerd.agent.save.inventory;

import com.google.common.collect.ImmutableSortedMap;
import com.google.common.collect.Maps;
import com.google.common.collect.Sets;
import dev.assetmanagerd.agent.save.inventory.VmFileInfo.Trait;
import dev.assetmanagerd.agent.v1.DirectoryRecord;
import dev.assetmanagerd.agent.v1.DirectoryRecord.Placed;
import dev.assetmanagerd.manifest.Manifests;
import dev.assetmanagerd.manifest.VmFileRole;
import dev.assetmanagerd.manifest.VmSettingsFile;
import dev.assetmanagerd.set.v1.SnapshotFile;
import dev.assetmanagerd.storage.place.VmFile;
import dev.assetmanagerd.storage.place.VmFiles;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/**
 * The files of a VM's directory at one point in time, with the agent's record of that directory.
 * Only {@link #read} does I/O.
 *
 * @param files the regular files, by name
 * @param others the entries that no save can have: all but regular files, and those whose names are
 *     not valid in a set
 * @param complete whether all of the directory's own entries are listed
 */
public record VmDirectoryInventory(
    DirectoryRecord record,
    ImmutableSortedMap<String, VmFileInfo> files,
    List<String> others,
    boolean complete) {
  /** Begins the names of the files into which the agent has a VMM write its snapshot. */
  public static final String SNAPSHOT_PREFIX = "assetmanagerd-snapshot-";

  /**
   * The listing of a directory is limited, so recorded and named files are also looked up by name.
   */
  public static VmDirectoryInventory read(
      VmFiles directory, DirectoryRecord record, List<SnapshotFile> named) throws IOException {
    List<String> listed = directory.names();
    Set<String> names = new TreeSet<>(List.of(Manifests.FILE_NAME, VmSettingsFile.NAME));
    names.addAll(record.getPlacedMap().keySet());
    record.getLast().getVariant().getFilesList().forEach(file -> names.add(file.getName()));
    named.stream().limit(Manifests.MAX_FILES).map(SaveFile::sourceOf).forEach(names::add);
    ImmutableSortedMap.Builder<String, VmFileInfo> files = ImmutableSortedMap.naturalOrder();
    List<String> others = new ArrayList<>();
    Set<String> found = new TreeSet<>(listed);
    found.removeIf(name -> name.startsWith(SNAPSHOT_PREFIX));
    for (String name : Sets.union(names, found)) {
      Optional<VmFile> file = directory.find(name);
      if (file.isPresent()) {
        files.put(name, VmFileInfo.read(directory, name, file.get(), !names.contains(name)));
      } else if (found.contains(name)) {
        others.add(name);
      }
    }
    return new VmDirectoryInventory(
        record, files.buildOrThrow(), List.copyOf(others), listed.size() < VmFiles.MAX_LISTED);
  }

  VmDirectoryInventory withRecord(DirectoryRecord other) {
    return new VmDirectoryInventory(other, files, others, complete);
  }

  public Optional<VmFileInfo> find(String name) {
    return Optional.ofNullable(files.get(name));
  }

  /**
   * The writable disks that the agent has prepared or saved here, whatever their names and
   * contents.
   */
  Set<String> recordedDisks() {
    Set<String> names =
        new TreeSet<>(Maps.filterValues(record.getPlacedMap(), Placed::getWritable).keySet());
    names.addAll(Maps.filterValues(files, file -> file.is(Trait.PREPARED_DISK)).keySet());
    record.getLast().getVariant().getFilesList().stream()
        .filter(file -> file.getSecret() && !file.getShared())
        .forEach(file -> names.add(file.getName()));
    names.removeAll(vmmFiles());
    names.remove(VmSettingsFile.NAME);
    return names;
  }

  /**
   * The disks that a save includes without being told: the recorded ones, and those that the caller
   * has added.
   */
  public Set<String> disks() {
    Set<String> names = recordedDisks();
    // Whoever links a disk may keep it outside on purpose, and link it again at the next start.
    unrecorded()
        .filter(file ->
            DiskDetector.isDisk(file) && file.is(Trait.WRITABLE) && !file.is(Trait.HARD_LINKED))
        .forEach(file -> names.add(file.name()));
    return names;
  }

  /** The files that may be disks, and that no prepare has placed. */
  Set<String> possibleDisks() {
    return unrecorded()
        .filter(DiskDetector::mayBeDisk)
        .map(VmFileInfo::name)
        .collect(Collectors.toCollection(TreeSet::new));
  }

  /** The files that were neither prepared nor saved as memory or state. */
  private Stream<VmFileInfo> unrecorded() {
    Set<String> known = vmmFiles();
    known.addAll(record.getVmmSourcesList());
    known.addAll(record.getPlacedMap().keySet());
    known.add(VmSettingsFile.NAME);
    return files.values().stream().filter(file -> !known.contains(file.name()));
  }

  /** The names of memory and state in the VM's earlier saves. */
  public Set<String> vmmFiles() {
    return Stream.of(record.getPrepared(), record.getLast())
        .flatMap(set -> VmFileRole.vmmFiles(set.getVariant(), set.getInfo().getNote()).stream())
        .collect(Collectors.toCollection(TreeSet::new));
  }

  /**
   * A new state file shows that the VM was paused. Memory does not: QEMU keeps it in a file while
   * the VM runs.
   */
  private List<String> unsavedStates() {
    Set<String> disks = disks();
    return files.keySet().stream()
        .filter(name -> DiskDetector.roleOfUnnamed(name) == VmFileRole.STATE)
        .filter(name -> !disks.contains(name) && !isSaved(name))
        .toList();
  }

  /** The state files and disks that have changed since they were last prepared or saved. */
  List<String> unsaved() {
    return Stream.concat(
            unsavedStates().stream(),
            disks().stream().filter(name -> files.containsKey(name) && !isSaved(name)))
        .toList();
  }

  /** Whether a file exists, and is unchanged since it was prepared or saved under any name. */
  public boolean isSaved(String name) {
    VmFileInfo file = files.get(name);
    return file != null
        && Stream.concat(
                record.getPlacedMap().values().stream(), record.getPublishedMap().values().stream())
            .anyMatch(file::isUnchangedSince);
  }
}
