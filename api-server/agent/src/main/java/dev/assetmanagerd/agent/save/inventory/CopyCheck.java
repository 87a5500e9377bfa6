package dev.assetmanagerd.agent.save.inventory;

import dev.assetmanagerd.agent.save.inventory.VmFileInfo.Trait;
import dev.assetmanagerd.agent.v1.DirectoryRecord;
import dev.assetmanagerd.agent.v1.DirectoryRecord.Listed;
import dev.assetmanagerd.agent.v1.DirectoryRecord.Listing;
import dev.assetmanagerd.agent.v1.DirectoryRecord.Placed;
import dev.assetmanagerd.call.errors.ApiErrors;
import dev.assetmanagerd.client.ErrorReason;
import dev.assetmanagerd.manifest.VmSettingsFile;
import dev.assetmanagerd.set.v1.SetFile;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeMap;

/**
 * Decides whether a copy may replace a VM's directory. It must have every file that the agent last
 * saw in the original, as it was then or as a guest can have changed it since. The next save from
 * any other copy would silently lose data.
 */
final class CopyCheck {
  private CopyCheck() {}

  /** Lists the disks, the settings, and the memory and state that no save has. */
  static Listing list(VmDirectoryInventory original) {
    Listing.Builder listing = Listing.newBuilder().setSequence(original.record().getSequence());
    Set<String> disks = original.disks();
    for (VmFileInfo file : original.files().values()) {
      String name = file.name();
      boolean fromVmm =
          original.record().getVmmSourcesList().contains(name)
              || DiskDetector.roleOfUnnamed(name).isVmmFile();
      if (disks.contains(name)
          || name.equals(VmSettingsFile.NAME)
          || (fromVmm && !original.isSaved(name))) {
        listing.putFiles(
            name,
            Listed.newBuilder().setStamp(file.stamp()).setSizeBytes(file.sizeBytes()).build());
      }
    }
    return listing.build();
  }

  /**
   * @param copy has the record of the original
   * @param labelled whether the copy was made with extended attributes
   */
  static void require(VmDirectoryInventory copy, boolean labelled) {
    for (var seen : lastSeen(copy).entrySet()) {
      String name = seen.getKey();
      Optional<String> fault = faultOf(copy, name, seen.getValue(), labelled);
      if (fault.isPresent()) {
        throw ErrorReason.DIRECTORY_UNUSABLE.error(
            "directory: this copy is incomplete or outdated: %s %s. Copy the original again while the agent is stopped. If you cannot, \"set publish\" stores these files as they are, and \"vm release NAME\" continues from the VM's last save"
                .formatted(ApiErrors.quoted(name), fault.get()),
            Map.of("file", name));
      }
    }
  }

  /** The files at the agent's stop, or else the disks of the last save or prepare. */
  private static Map<String, Listed> lastSeen(VmDirectoryInventory copy) {
    DirectoryRecord record = copy.record();
    if (record.hasAtStop() && record.getAtStop().getSequence() == record.getSequence()) {
      return new TreeMap<>(record.getAtStop().getFilesMap());
    }
    Map<String, Listed> files = new TreeMap<>();
    for (String disk : copy.recordedDisks()) {
      Optional<SetFile> file = JournalMessages.file(record.getLast(), disk);
      Placed stamp = record.getPublishedOrDefault(disk, record.getPlacedMap().get(disk));
      // A disk that the last save has omitted may have been deleted.
      if (stamp != null && (file.isPresent() || record.getSequence() == 0)) {
        long bytes =
            file.map(one -> Math.max(one.getSizeBytes(), one.getExtendToBytes())).orElse(0L);
        files.put(disk, Listed.newBuilder().setStamp(stamp).setSizeBytes(bytes).build());
      }
    }
    return files;
  }

  private static Optional<String> faultOf(
      VmDirectoryInventory copy, String name, Listed seen, boolean labelled) {
    VmFileInfo file = copy.find(name).orElse(null);
    if (file == null) {
      return Optional.of("is missing");
    }
    if (file.sizeBytes() < seen.getSizeBytes()) {
      return Optional.of(
          "has %d bytes, but the original had %d".formatted(file.sizeBytes(), seen.getSizeBytes()));
    }
    if (FileTimes.compareCopy(file.modifiedNanos(), seen.getStamp().getModifiedNanos()) == 0) {
      return Optional.empty();
    }
    if (FileTimes.compareCopy(file.modifiedNanos(), copy.writtenNanos(seen.getStamp())) < 0) {
      return Optional.of("is older than the original was");
    }
    // The original may have grown unseen. But cp and rsync copy a prepared disk's label last.
    Placed placed = copy.record().getPlacedOrDefault(name, Placed.getDefaultInstance());
    boolean hadLabel =
        copy.recordedDisks().contains(name)
            && placed.getWritable()
            && placed.getIdentity().equals(seen.getStamp().getIdentity());
    return labelled && hadLabel && !file.is(Trait.PREPARED_DISK)
        ? Optional.of("lacks the extended attribute that a finished copy has")
        : Optional.empty();
  }
}
