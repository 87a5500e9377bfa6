package dev.assetmanagerd.agent.save.validate;

import com.google.common.collect.Maps;
import dev.assetmanagerd.agent.save.inventory.JournalMessages;
import dev.assetmanagerd.agent.save.inventory.SaveFile;
import dev.assetmanagerd.agent.save.inventory.SaveInput;
import dev.assetmanagerd.agent.save.inventory.VmFileInfo;
import dev.assetmanagerd.agent.save.inventory.VmFileInfo.Trait;
import dev.assetmanagerd.agent.v1.DirectoryRecord;
import dev.assetmanagerd.agent.v1.DirectoryRecord.Placed;
import dev.assetmanagerd.agent.v1.KnownSet;
import dev.assetmanagerd.manifest.HostProperties;
import dev.assetmanagerd.manifest.Manifests;
import dev.assetmanagerd.manifest.VmFileRole;
import dev.assetmanagerd.set.v1.SetFile;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;

/**
 * A save with the sets that it builds on.
 *
 * @param parent the VM's last save, or else the set that was prepared. It has no id if there is
 *     neither
 * @param origin the set whose shared files the VM has
 */
public record SaveWithAncestors(SaveInput input, KnownSet parent, KnownSet origin) {

  /**
   * Whether the directory's record describes the VM that is being saved. If none of the recorded
   * files is left, the directory was emptied for another VM.
   */
  public static boolean continuesRecord(SaveInput input) {
    DirectoryRecord record = input.record();
    return input.inventory().files().values().stream()
        .anyMatch(file -> file.isSameFileAs(record.getPlacedMap().get(file.name())));
  }

  /** Starts the history of a directory whose files the caller has all replaced. */
  public static SaveWithAncestors begin(SaveInput input) {
    DirectoryRecord found = input.record();
    DirectoryRecord.Builder fresh =
        DirectoryRecord.newBuilder()
            .setPath(input.record().getPath())
            .setIdentity(found.getIdentity())
            .setInstance(found.getInstance())
            .setSequence(found.getSequence());
    return new SaveWithAncestors(input.withRecord(fresh.build()), fresh.getLast(), fresh.getLast());
  }

  DirectoryRecord record() {
    return input.record();
  }

  /** The VMM that the caller has named last. */
  String vmm() {
    return Stream.of(input.vmm(), record().getMonitor())
        .filter(text -> !text.isEmpty())
        .findFirst()
        .orElse(parent.getVariant().getRequiresOrDefault(HostProperties.MONITOR, ""));
  }

  /** Whether a file is still the one that was prepared under a name. */
  boolean isAsPrepared(String name, VmFileInfo file) {
    return record().hasPrepared() && file.isUnchangedSince(record().getPlacedMap().get(name));
  }

  /** Whether the VM has its own, writable copy of a file of the origin. */
  boolean isWritable(SetFile file) {
    return (record().hasPrepared() && record().containsPlaced(file.getName()))
        ? record().getPlacedOrThrow(file.getName()).getWritable()
        : !file.getShared();
  }

  /** The files of the origin that a save includes without being told. */
  List<SetFile> inheritable() {
    return origin.getVariant().getFilesList().stream()
        .filter(file -> !input.mentions(file.getName()))
        .filter(file -> Manifests.isInherited(file) || (!file.getShared() && !isWritable(file)))
        .toList();
  }

  /** Whether a disk may be saved although it has other hard links. */
  boolean isOwnLinkedDisk(SaveFile file) {
    Placed placed = record().getPlacedMap().get(file.source().name());
    return file.role() == VmFileRole.DISK
        && file.source().is(Trait.LINKED_BY_OWNER)
        && (placed == null || placed.getWritable());
  }

  /** The hard links that may be files of the origin, by the names of those. */
  Map<String, VmFileInfo> linksToOrigin() {
    Map<String, VmFileInfo> links = new HashMap<>();
    for (SaveFile file : input.files()) {
      if (!file.isDiff()
          && !isOwnLinkedDisk(file)
          && JournalMessages.file(origin, file.name())
              .filter(old -> !old.getAssetId().isEmpty())
              .isPresent()) {
        links.put(file.name(), file.source());
      }
    }
    for (SetFile file : inheritable()) {
      if (record().hasPrepared() && !isWritable(file)) {
        input.inventory().find(file.getName()).ifPresent(own -> links.put(file.getName(), own));
      }
    }
    links.values().removeIf(file -> !file.is(Trait.HARD_LINKED));
    return links;
  }

  /** The links that the record does not vouch for, so that their bytes must be compared. */
  public Map<String, VmFileInfo> linksToCompare() {
    return Maps.filterEntries(
        linksToOrigin(),
        link ->
            !isAsPrepared(link.getKey(), link.getValue())
                || record().getPlacedOrThrow(link.getKey()).getWritable());
  }
}
