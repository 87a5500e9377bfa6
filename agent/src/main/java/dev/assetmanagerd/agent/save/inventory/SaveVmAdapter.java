package dev.assetmanagerd.agent.save.inventory;

import com.google.common.collect.Maps;
import com.google.common.collect.Sets;
import dev.assetmanagerd.agent.v1.Claim;
import dev.assetmanagerd.agent.v1.DirectoryRecord;
import dev.assetmanagerd.agent.v1.KnownSet;
import dev.assetmanagerd.call.errors.ApiErrors;
import dev.assetmanagerd.call.errors.FieldChecks;
import dev.assetmanagerd.image.Ext4Header;
import dev.assetmanagerd.manifest.HostProperties;
import dev.assetmanagerd.manifest.Manifests;
import dev.assetmanagerd.manifest.SaveRequestChecks;
import dev.assetmanagerd.manifest.VmFileRole;
import dev.assetmanagerd.set.v1.CreateSetRequest;
import dev.assetmanagerd.set.v1.FileUses;
import dev.assetmanagerd.set.v1.Manifest;
import dev.assetmanagerd.set.v1.SetFile;
import dev.assetmanagerd.set.v1.SnapshotFile;
import dev.assetmanagerd.set.v1.SnapshotNote;
import dev.assetmanagerd.set.v1.Variant;
import dev.assetmanagerd.storage.place.VmFile;
import dev.assetmanagerd.storage.place.VmFiles;
import dev.assetmanagerd.vm.v1.SaveVmRequest;
import dev.assetmanagerd.vm.v1.VmOptions;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;

/** Completes a call, which names only new files. It adds the disks and the VM's options. */
final class SaveVmAdapter {
  private final SaveCall sent;
  private final SaveVmRequest call;
  private final List<SnapshotFile> named;
  private final VmDirectoryInventory inventory;
  private final DirectoryRecord record;

  SaveVmAdapter(SaveCall sent, List<SnapshotFile> named, VmDirectoryInventory inventory) {
    this.sent = sent;
    this.call = sent.request();
    this.named = named.subList(0, Math.min(named.size(), Manifests.MAX_FILES + 1));
    this.inventory = inventory;
    this.record = inventory.record();
  }

  /** Throws unless the save is well-formed, and all its files are regular files. */
  SaveInput complete(VmFiles directory, Claim claim, UnsavableEntries unsavable)
      throws IOException {
    Set<String> disks = inventory.disks();
    List<SnapshotFile> files = new ArrayList<>();
    Map<String, VmFileRole> roles = new LinkedHashMap<>();
    for (SnapshotFile file : named) {
      VmFileRole role = sent.usesVmm() ? roleOfOwn(file) : roleOfCallers(file);
      roles.put(file.getName(), role);
      files.add(file.toBuilder().setShared(file.getShared() || role == VmFileRole.MEMORY).build());
      if (!record.containsPlaced(file.getSource())) {
        disks.remove(file.getSource()); // it is saved under the name that the caller gives it
      }
    }
    for (String disk : Sets.difference(disks, Set.copyOf(call.getOmitList()))) {
      if (roles.putIfAbsent(disk, VmFileRole.DISK) == null) {
        files.add(SnapshotFile.newBuilder().setName(disk).build());
      }
    }
    FileUses uses = uses(roles);
    VmOptions options = claim.getOptions();
    String vmm = record.getMonitor().isEmpty() ? options.getMonitor() : record.getMonitor();
    List<String> omit = new ArrayList<>(call.getOmitList());
    if (uses.getMonitorCount() == 0 || sent.usesVmm()) {
      omit.addAll(Sets.difference(inventory.vmmFiles(), roles.keySet()));
    }
    CreateSetRequest.Builder set =
        CreateSetRequest.newBuilder()
            .putAllLabels(options.getLabelsMap())
            .addAllImageRequires(imageRequires())
            .setClaim(claim.getId())
            .setSaveNumber(claim.getSaveNumber() + 1);
    set.getVmBuilder().setName(call.getName());
    set.getNoteBuilder().setCheckpoint(call.getCheckpoint()).setUses(uses);
    Map<String, String> requires = new HashMap<>(HostProperties.machine());
    requires.put(HostProperties.MONITOR, vmm);
    requires.putAll(requires(options, vmm, uses.getMonitorCount() > 0));
    requires.values().removeIf(String::isEmpty); // an empty value removes a default
    check(files, omit, requires, set.build());
    List<SaveFile> found = new ArrayList<>();
    for (SnapshotFile file : files) {
      String source = SaveFile.sourceOf(file);
      VmFile opened = directory.file(source);
      found.add(
          new SaveFile(
              file,
              inventory.find(source).orElseThrow(opened::changed),
              roles.getOrDefault(file.getName(), VmFileRole.UNKNOWN)));
    }
    return new SaveInput(
        sent,
        claim,
        inventory,
        List.copyOf(found),
        unsavable,
        List.copyOf(omit),
        leftOut(roles),
        vmm,
        Map.copyOf(requires),
        set.build());
  }

  private static void check(
      List<SnapshotFile> files,
      List<String> omit,
      Map<String, String> requires,
      CreateSetRequest set) {
    if (files.isEmpty()) {
      throw ApiErrors.invalid(
          "files",
          "the VM has no writable disk, so there is nothing to save; save it while it runs (--socket), or use \"vm release\"");
    }
    FieldChecks.labels("labels", set.getLabelsMap());
    SaveRequestChecks.check(set);
    Variant.Builder variant = Variant.newBuilder().putAllRequires(requires);
    for (SnapshotFile file : files) {
      if (omit.contains(file.getName())) {
        throw ApiErrors.invalid("omit", file.getName(), "is among the files to save");
      }
      variant.addFilesBuilder().setName(file.getName());
    }
    Manifests.check(Manifest.newBuilder().addVariants(variant).build());
  }

  private VmFileRole roleOfOwn(SnapshotFile file) {
    if (file.getDisk()) {
      return VmFileRole.DISK;
    }
    if (inventory.recordedDisks().contains(file.getName())) {
      throw ApiErrors.invalid(
          "name",
          file.getName(),
          "is a disk of the VM, but the save needs this name for memory or state; stop the VM, and save the disk under another name");
    }
    return file.getShared() ? VmFileRole.MEMORY : VmFileRole.STATE;
  }

  /**
   * Returns UNKNOWN unless the caller, an earlier save or the name leaves no doubt, because a disk
   * that was taken for memory would be dropped at the next boot.
   */
  private VmFileRole roleOfCallers(SnapshotFile file) {
    String name = file.getName();
    if (file.getDisk() || inventory.recordedDisks().contains(name)) {
      return VmFileRole.DISK;
    }
    VmFileRole byName = VmFileRole.of(name, file.getShared());
    if (byName != VmFileRole.BOOT && byName != VmFileRole.DISK && file.getShared()) {
      return byName == VmFileRole.STATE ? byName : VmFileRole.MEMORY;
    }
    // Cloud Hypervisor writes "config.json" with each snapshot.
    if (inventory.vmmFiles().contains(name) || name.equals("config.json")) {
      return VmFileRole.of(name, true) == VmFileRole.MEMORY ? VmFileRole.MEMORY : VmFileRole.STATE;
    }
    if (inventory.disks().contains(name)) {
      return VmFileRole.DISK;
    }
    return byName.isVmmFile() && DiskDetector.hasDiskEnding(name) ? VmFileRole.UNKNOWN : byName;
  }

  /** A save requires what the VM's image does, what its memory does, and what its options say. */
  private Map<String, String> requires(VmOptions options, String vmm, boolean hasMemory) {
    Map<String, String> ofParent = record.getLast().getVariant().getRequiresMap();
    Map<String, String> requires =
        new HashMap<>(Maps.filterKeys(ofParent, key -> key.startsWith(HostProperties.LABEL)));
    // An option can remove what this host has observed, but cannot claim another machine.
    Map<String, String> wanted = new HashMap<>(options.getRequiresMap());
    HostProperties.machine()
        .forEach((key, own) -> wanted.computeIfPresent(key, (_, was) -> was.isEmpty() ? "" : own));
    requires.putAll(wanted);
    for (String key : HostProperties.OF_MEMORY) {
      String ofImage = imageRequires().contains(key) ? ofParent.getOrDefault(key, "") : "";
      if (!hasMemory) {
        requires.put(key, ofImage);
      } else if (key.equals(HostProperties.MONITOR) && vmm.isEmpty()) {
        requires.putIfAbsent(key, ofImage);
      }
    }
    return Map.copyOf(requires);
  }

  /** Which of the requirements that usually come with memory are the image's own. */
  private List<String> imageRequires() {
    KnownSet parent = record.getLast();
    SnapshotNote note = parent.getInfo().getNote();
    // PublishSnapshot of 0.4.0 recorded no uses, and required its host's CPU even without memory.
    boolean published =
        !note.hasUses() && parent.getVariant().getFilesList().stream().anyMatch(SetFile::getSecret);
    return (published || note.getUses().getMonitorCount() > 0)
        ? note.getUses().getImageRequiresList()
        : HostProperties.OF_MEMORY.stream()
            .filter(parent.getVariant()::containsRequires)
            .sorted()
            .toList();
  }

  /** The roles as the save records them, for later saves and other hosts. */
  private FileUses uses(Map<String, VmFileRole> roles) {
    boolean sharedRoot =
        Maps.filterValues(record.getPlacedMap(), placed -> !placed.getWritable()).keySet().stream()
            .anyMatch(name -> hasLabel(name, Ext4Header.INIT_LABEL));
    FileUses.Builder uses = FileUses.newBuilder();
    roles.forEach((name, role) -> {
      if (role.isVmmFile()) {
        uses.addMonitor(name);
      } else if (hasLabel(name, Ext4Header.VOLUME_LABEL)) {
        uses.addVolumes(name);
      } else if (sharedRoot && hasLabel(name, Ext4Header.SCRATCH_LABEL)) {
        uses.addOverlays(name);
      }
    });
    return uses.build();
  }

  private List<String> leftOut(Map<String, VmFileRole> roles) {
    Set<String> leftOut = inventory.possibleDisks();
    leftOut.addAll(backingFiles(roles));
    leftOut.removeAll(roles.keySet());
    call.getOmitList().forEach(leftOut::remove);
    named.forEach(file -> leftOut.remove(file.getSource()));
    return List.copyOf(leftOut);
  }

  /** What the save's qcow2 images refer to, except the files that the prepare has placed. */
  private List<String> backingFiles(Map<String, VmFileRole> roles) {
    Map<String, String> sources = new HashMap<>();
    named.forEach(file -> sources.put(file.getName(), SaveFile.sourceOf(file)));
    return Sets.union(roles.keySet(), record.getPlacedMap().keySet()).stream()
        .filter(name ->
            !roles.getOrDefault(name, VmFileRole.DISK).isVmmFile()
                && !call.getOmitList().contains(name))
        .flatMap(name -> inventory.find(sources.getOrDefault(name, name)).stream())
        .flatMap(disk -> disk.references().stream())
        .filter(name -> !record.containsPlaced(name))
        .filter(name -> !(sent.usesVmm() && name.equals(Qcow2Header.UNNAMED_DATA_FILE)))
        .toList();
  }

  private boolean hasLabel(String name, String label) {
    return inventory.find(name).filter(file -> file.label().equals(label)).isPresent();
  }
}
