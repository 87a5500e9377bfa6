package dev.assetmanagerd.agent.snapshot;

import com.google.common.collect.Sets;
import dev.assetmanagerd.agent.snapshot.inventory.Findings;
import dev.assetmanagerd.agent.snapshot.inventory.Offer;
import dev.assetmanagerd.agent.snapshot.inventory.VmDirectories;
import dev.assetmanagerd.agent.v1.Claim;
import dev.assetmanagerd.agent.v1.DirectoryRecord;
import dev.assetmanagerd.agent.v1.DirectoryRecord.Placed;
import dev.assetmanagerd.agent.v1.Publication;
import dev.assetmanagerd.call.ApiErrors;
import dev.assetmanagerd.image.Ext4Header;
import dev.assetmanagerd.manifest.FileRole;
import dev.assetmanagerd.manifest.HostFacts;
import dev.assetmanagerd.manifest.Manifests;
import dev.assetmanagerd.set.v1.FileUses;
import dev.assetmanagerd.set.v1.PublishSnapshotRequest;
import dev.assetmanagerd.set.v1.SnapshotFile;
import dev.assetmanagerd.storage.place.VmFile;
import dev.assetmanagerd.storage.place.VmFiles;
import dev.assetmanagerd.vm.v1.SaveVmRequest;
import java.io.IOException;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;

/** Turns a SaveVm into a publish: it adds the disks, and what the VM's record says. */
record VmSave(SaveVmRequest request, Claim claim, Offer offer, FileUses uses) {
  static VmSave of(SaveVmRequest request, Claim claim, VmFiles directory, DirectoryRecord record)
      throws IOException {
    Set<String> disks = VmDirectories.disks(directory, record);
    PublishSnapshotRequest.Builder publish =
        PublishSnapshotRequest.newBuilder()
            .setDirectory(record.getPath())
            .putAllLabels(claim.getOptions().getLabelsMap())
            .setMonitor(
                record.getMonitor().isEmpty()
                    ? claim.getOptions().getMonitor()
                    : record.getMonitor())
            .putAllRequires(claim.getOptions().getRequiresMap())
            .addAllOmit(request.getOmitList());
    publish.getVmBuilder().setName(request.getName());
    FileUses.Builder uses = FileUses.newBuilder();
    Map<String, FileRole> roles = new HashMap<>();
    for (SnapshotFile file : request.getFilesList()) {
      FileRole role =
          disks.contains(file.getName()) ? FileRole.DISK : roleOf(file, request, directory);
      if (!Offer.sourceOf(file).equals(file.getName())
          && !record.containsPlaced(file.getSource())) {
        disks.remove(file.getSource());
      }
      roles.put(file.getName(), role);
      publish.addFiles(file.toBuilder().setShared(file.getShared() || role == FileRole.MEMORY));
      if (role.isOfMonitor()) {
        uses.addMonitor(file.getName());
      }
    }
    boolean overlaid = hasSharedInit(directory, record);
    for (String disk : Sets.difference(disks, Set.copyOf(request.getOmitList()))) {
      if (roles.putIfAbsent(disk, FileRole.DISK) == null) {
        publish.addFilesBuilder().setName(disk).setFull(true);
      }
      String label = label(directory, disk);
      if (label.equals(Ext4Header.VOLUME_LABEL)) {
        uses.addVolumes(disk);
      } else if (overlaid && label.equals(Ext4Header.SCRATCH_LABEL)) {
        uses.addOverlays(disk);
      }
    }
    if (uses.getMonitorCount() == 0) {
      HostFacts.OF_MEMORY.forEach(key -> publish.putRequires(key, ""));
      publish.addAllOmit(VmDirectories.monitorFiles(record));
    }
    return new VmSave(
        request,
        claim,
        Offer.of(
            publish.build(), directory, file -> roles.getOrDefault(file.getName(), FileRole.DISK)),
        uses.build());
  }

  /**
   * A disk that counts as the monitor's file would be dropped with the memory, so this does not
   * guess.
   */
  private static FileRole roleOf(SnapshotFile file, SaveVmRequest request, VmFiles directory)
      throws IOException {
    FileRole role = FileRole.of(file.getName(), true);
    Optional<VmFile> source = directory.find(Offer.sourceOf(file));
    if (role != FileRole.UNKNOWN || source.isEmpty()) {
      return role;
    }
    if (Offer.isStateOfQemu(source.get())) {
      return FileRole.STATE;
    }
    List<FileRole> named =
        request.getFilesList().stream().map(one -> FileRole.of(one.getName(), true)).toList();
    if (named.containsAll(List.of(FileRole.MEMORY, FileRole.STATE))) {
      return FileRole.DISK;
    }
    return (file.getShared() || file.getDiff()) && !named.contains(FileRole.MEMORY)
        ? FileRole.MEMORY
        : FileRole.UNKNOWN;
  }

  private static boolean hasSharedInit(VmFiles directory, DirectoryRecord record)
      throws IOException {
    for (var placed : record.getPlacedMap().entrySet()) {
      if (!placed.getValue().getWritable()
          && label(directory, placed.getKey()).equals(Ext4Header.INIT_LABEL)) {
        return true;
      }
    }
    return false;
  }

  private static String label(VmFiles directory, String name) throws IOException {
    Optional<VmFile> file = directory.find(name);
    return file.isEmpty()
        ? ""
        : Ext4Header.of(file.get().head(Ext4Header.BYTES)).map(Ext4Header::label).orElse("");
  }

  /** Checks what only a save can get wrong, and returns its fields of the journal's entry. */
  Publication fields(DirectoryRecord record) throws IOException {
    VmFiles directory = offer.directory();
    long prepared =
        record
            .getPlacedOrDefault(Manifests.FILE_NAME, Placed.getDefaultInstance())
            .getModifiedNanos();
    for (Offer.File file : offer.files()) {
      if (file.role() == FileRole.UNKNOWN) {
        throw ApiErrors.invalid(
            "files",
            file.name(),
            "may be memory, state or a disk; call it memory or state, with this file as its source, or end a disk's name with .img");
      }
      if (file.role() == FileRole.DISK
          && file.source().sizeBytes() == 0
          && !file.isAsIn(record.getPlacedMap())) {
        throw Findings.refused(
            "files: the disk %s has 0 bytes; name it in omit to give it up", file.name());
      }
      if (file.role().isOfMonitor()
          && file.isNewTo(record)
          && file.stamp().getModifiedNanos() < prepared) {
        throw Findings.refused(
            "files: %s is from before the VM was prepared here; let the monitor save again",
            Offer.sourceOf(file.wanted()));
      }
    }
    for (String name :
        uses.getMonitorCount() > 0
            ? List.<String>of()
            : VmDirectories.unsavedStates(directory, record)) {
      if (!request.getOmitList().contains(name)) {
        throw Findings.refused(
            "files: the monitor has written %s; name its files, or name that one in omit to save only the disks",
            name);
      }
    }
    if (offer.request().getFilesCount() == 0) {
      throw ApiErrors.invalid(
          "files", "the VM has no writable disk, so there is nothing to save; use \"vm release\"");
    }
    Publication.Builder entry = Publication.newBuilder().setSave(request);
    entry
        .getSetBuilder()
        .setClaim(claim.getId())
        .setSaveNumber(claim.getSaveNumber() + 1)
        .getNoteBuilder()
        .setCheckpoint(request.getCheckpoint())
        .setUses(uses);
    return entry.build();
  }
}
