package dev.assetmanagerd.agent.snapshot.inventory;

import com.google.common.collect.Iterables;
import com.google.common.collect.Maps;
import com.google.common.collect.Sets;
import dev.assetmanagerd.agent.snapshot.inventory.FileFacts.Trait;
import dev.assetmanagerd.agent.v1.Claim;
import dev.assetmanagerd.agent.v1.DirectoryRecord;
import dev.assetmanagerd.agent.v1.KnownSet;
import dev.assetmanagerd.image.Ext4Header;
import dev.assetmanagerd.manifest.FileRole;
import dev.assetmanagerd.manifest.HostFacts;
import dev.assetmanagerd.manifest.Manifests;
import dev.assetmanagerd.set.v1.CreateSetRequest;
import dev.assetmanagerd.set.v1.FileUses;
import dev.assetmanagerd.set.v1.SetFile;
import dev.assetmanagerd.set.v1.SnapshotFile;
import dev.assetmanagerd.set.v1.SnapshotNote;
import dev.assetmanagerd.vm.v1.SaveVmRequest;
import dev.assetmanagerd.vm.v1.VmOptions;
import java.util.ArrayList;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;

/**
 * The adapter for SaveVm, whose caller names only new files. It adds the disks and the VM's
 * options.
 */
public final class VmSave {
  private final SaveVmRequest call;
  private final Inventory inventory;
  private final DirectoryRecord record;

  private VmSave(SaveVmRequest call, Inventory inventory) {
    this.call = call;
    this.inventory = inventory;
    this.record = inventory.record();
  }

  public static SaveRequest request(SaveVmRequest call, Claim claim, Inventory inventory) {
    return new VmSave(call, inventory).request(claim);
  }

  private SaveRequest request(Claim claim) {
    Set<String> disks = inventory.disks();
    List<SnapshotFile> files = new ArrayList<>();
    Map<String, FileRole> roles = new LinkedHashMap<>();
    for (SnapshotFile file : call.getFilesList()) {
      FileRole role = roleOf(file);
      roles.put(file.getName(), role);
      files.add(file.toBuilder().setShared(file.getShared() || role == FileRole.MEMORY).build());
      if (!record.containsPlaced(file.getSource())) {
        disks.remove(file.getSource()); // it is saved under the name that the caller gives it
      }
    }
    for (String disk : Sets.difference(disks, Set.copyOf(call.getOmitList()))) {
      if (roles.putIfAbsent(disk, FileRole.DISK) == null) {
        files.add(SnapshotFile.newBuilder().setName(disk).setFull(true).build());
      }
    }
    FileUses uses = uses(roles);
    VmOptions options = claim.getOptions();
    String vmm = record.getMonitor().isEmpty() ? options.getMonitor() : record.getMonitor();
    List<String> omit = new ArrayList<>(call.getOmitList());
    if (uses.getMonitorCount() == 0) {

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
    return new SaveRequest(
        call,
        record.getPath(),
        List.copyOf(files),
        Map.copyOf(roles),
        List.copyOf(omit),
        /* parent= */ "",
        vmm,
        requires(options, vmm, uses.getMonitorCount() > 0),
        /* packed= */ true,
        set.build(),
        claim.getRun());
  }

  /**
   * What the caller declares comes first, then what earlier saves have recorded, then a guess. In
   * doubt it returns UNKNOWN, because a disk that was taken for memory would be dropped at the next
   * boot.
   */
  private FileRole roleOf(SnapshotFile file) {
    String name = file.getName();
    if (file.getDisk() || inventory.recordedDisks().contains(name)) {
      return FileRole.DISK;
    }
    FileRole byName = FileRole.of(name, true);
    FileFacts source = inventory.files().get(SaveRequest.sourceOf(file));
    if (source == null) {
      return byName;
    }
    if (source.is(Trait.DISK_IMAGE)
        && (inventory.disks().contains(name) || onlySoundsLikeVmmFile(file))) {
      return FileRole.DISK;
    }
    if (byName != FileRole.UNKNOWN) {
      return byName;
    }
    if (source.is(Trait.QEMU_STATE)) {
      return FileRole.STATE;
    }
    boolean likeMemory = file.getShared() || file.getDiff() || inventory.vmmFiles().contains(name);
    if (likeMemory && !names(FileRole.MEMORY)) {
      return FileRole.MEMORY;
    }
    // Beside memory or state alone, a name such as "vm.raw" could be the other of the two.
    boolean disk =
        names(FileRole.MEMORY) == names(FileRole.STATE)
            ? (names(FileRole.MEMORY) || NewDisks.isDisk(source))
            : source.is(Trait.DISK_IMAGE);
    return disk ? FileRole.DISK : FileRole.UNKNOWN;
  }

  /** Such as "mem-store.ext4", unless it is the only memory beside a state, or the reverse. */
  private boolean onlySoundsLikeVmmFile(SnapshotFile file) {
    FileRole byName = FileRole.of(file.getName(), true);
    boolean completesSnapshot =
        names(FileRole.MEMORY) && names(FileRole.STATE) && countNamed(byName) == 1;
    return byName.isOfMonitor()
        && NewDisks.hasDiskEnding(file.getName())
        && !completesSnapshot
        && !file.getShared()
        && !file.getDiff()
        && !inventory.vmmFiles().contains(file.getName());
  }

  /** A save requires what the VM's image does, what its memory does, and what its options say. */
  private Map<String, String> requires(VmOptions options, String vmm, boolean hasMemory) {
    Map<String, String> ofParent = record.getLast().getVariant().getRequiresMap();
    Map<String, String> requires =
        new HashMap<>(Maps.filterKeys(ofParent, key -> key.startsWith(HostFacts.LABEL)));
    requires.putAll(options.getRequiresMap());
    for (String key : HostFacts.OF_MEMORY) {
      String ofImage = imageRequires().contains(key) ? ofParent.getOrDefault(key, "") : "";
      if (!hasMemory) {
        requires.put(key, ofImage);
      } else if (key.equals(HostFacts.MONITOR) && vmm.isEmpty()) {
        requires.putIfAbsent(key, ofImage);
      }
    }
    return Map.copyOf(requires);
  }

  /** Which of the requirements that usually come with memory are the image's own. */
  private List<String> imageRequires() {
    KnownSet parent = record.getLast();
    SnapshotNote note = parent.getInfo().getNote();
    // PublishSnapshot records no uses, and requires its host's CPU even without memory.
    boolean published =
        !note.hasUses() && parent.getVariant().getFilesList().stream().anyMatch(SetFile::getSecret);
    return (published || note.getUses().getMonitorCount() > 0)
        ? note.getUses().getImageRequiresList()
        : HostFacts.OF_MEMORY.stream()
            .filter(parent.getVariant()::containsRequires)
            .sorted()
            .toList();
  }

  private boolean names(FileRole role) {
    return countNamed(role) > 0;
  }

  private long countNamed(FileRole role) {
    return call.getFilesList().stream()
        .filter(file -> !file.getDisk() && FileRole.of(file.getName(), true) == role)
        .count();
  }

  /**
   * The roles as the save records them, for later saves and other hosts. Disks that are left out
   * are listed as volumes, so that each prepare can report them as missing.
   */
  private FileUses uses(Map<String, FileRole> roles) {
    boolean sharedRoot =
        Maps.filterValues(record.getPlacedMap(), placed -> !placed.getWritable()).keySet().stream()
            .anyMatch(name -> hasLabel(name, Ext4Header.INIT_LABEL));
    FileUses.Builder uses = FileUses.newBuilder();
    roles.forEach(
        (name, role) -> {
          if (role.isOfMonitor()) {
            uses.addMonitor(name);
          } else if (hasLabel(name, Ext4Header.VOLUME_LABEL)) {
            uses.addVolumes(name);
          } else if (sharedRoot && hasLabel(name, Ext4Header.SCRATCH_LABEL)) {
            uses.addOverlays(name);
          }
        });
    Set<String> leftOut = inventory.possibleDisks();
    leftOut.addAll(backingFiles(roles));
    leftOut.removeAll(roles.keySet());
    call.getOmitList().forEach(leftOut::remove);
    call.getFilesList().forEach(file -> leftOut.remove(file.getSource()));
    return uses.addAllVolumes(Iterables.limit(leftOut, Manifests.MAX_FILES)).build();
  }

  /** What the save's qcow2 images refer to, except the files that the prepare has placed. */
  private List<String> backingFiles(Map<String, FileRole> roles) {
    Map<String, String> sources = new HashMap<>();
    call.getFilesList().forEach(file -> sources.put(file.getName(), SaveRequest.sourceOf(file)));
    return Sets.union(roles.keySet(), record.getPlacedMap().keySet()).stream()
        .filter(
            name ->
                !roles.getOrDefault(name, FileRole.DISK).isOfMonitor()
                    && !call.getOmitList().contains(name))
        .flatMap(name -> inventory.find(sources.getOrDefault(name, name)).stream())
        .flatMap(disk -> disk.references().stream())
        .filter(name -> !record.containsPlaced(name))
        .toList();
  }

  private boolean hasLabel(String name, String label) {
    return inventory.find(name).filter(file -> file.label().equals(label)).isPresent();
  }
}
