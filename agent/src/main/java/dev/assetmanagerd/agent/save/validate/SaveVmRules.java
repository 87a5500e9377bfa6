package dev.assetmanagerd.agent.save.validate;

import static dev.assetmanagerd.agent.save.inventory.SaveMessages.quoting;
import static dev.assetmanagerd.agent.save.inventory.SaveMessages.rejected;

import com.google.common.base.Ascii;
import com.google.common.collect.Maps;
import dev.assetmanagerd.agent.save.inventory.JournalMessages;
import dev.assetmanagerd.agent.save.inventory.SaveCall;
import dev.assetmanagerd.agent.save.inventory.SaveFile;
import dev.assetmanagerd.agent.save.inventory.SaveInput;
import dev.assetmanagerd.agent.save.inventory.VmDirectoryInventory;
import dev.assetmanagerd.agent.save.inventory.VmFileInfo;
import dev.assetmanagerd.agent.save.inventory.VmFileInfo.Trait;
import dev.assetmanagerd.agent.v1.DirectoryRecord.Placed;
import dev.assetmanagerd.api.v1.Warning;
import dev.assetmanagerd.call.errors.ApiErrors;
import dev.assetmanagerd.client.ErrorReason;
import dev.assetmanagerd.manifest.Manifests;
import dev.assetmanagerd.manifest.VmFileRole;
import dev.assetmanagerd.manifest.VmSettingsFile;
import dev.assetmanagerd.model.WarningReason;
import dev.assetmanagerd.set.v1.SetFile;
import dev.assetmanagerd.storage.place.VmFiles;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;

/** Checks that a save has all files of its VM, each with a known role. */
final class SaveVmRules {
  private SaveVmRules() {}

  static void checkFiles(SaveWithAncestors history) {
    SaveInput input = history.input();
    input.with(VmFileRole.DISK).forEach(disk -> checkDeclaredDisk(disk, input.inventory()));
    input.inventory().files().values().forEach(file -> checkNotLost(file, input));
    input.files().forEach(file -> check(file, history));
  }

  private static void check(SaveFile file, SaveWithAncestors history) {
    if (file.role() == VmFileRole.UNKNOWN) {
      throw ApiErrors.invalid(
          "files",
          file.name(),
          "may be memory, state or a disk; call it memory or state, with this file as its source, or declare it as a disk (--disk)");
    }
    boolean empty = file.source().sizeBytes() == 0;
    if (empty
        && file.role() == VmFileRole.DISK
        && !file.source().isUnchangedSince(history.record().getPlacedMap().get(file.name()))) {
      throw rejected(
          ErrorReason.FILE_INCOMPLETE,
          "files: the disk %s has 0 bytes; name it in omit (--omit) to save the VM without this disk",
          file.name());
    }
    SaveCall call = history.input().call();
    if (!file.role().isVmmFile() || call.usesVmm()) {
      return;
    }
    if (!call.request().getAssumeConsistent()) {
      throw rejected(
          ErrorReason.SNAPSHOT_UNVERIFIED,
          "files: the agent cannot check that %s is complete and matches the disks. Let the agent take the snapshot, with SaveRunningVm (--socket PATH). To store your own full snapshot as it is, set assume_consistent (--assume-consistent)",
          file.name());
    }
    if (empty) {
      throw rejected(
          ErrorReason.FILE_INCOMPLETE, "files: %s has 0 bytes; take a new snapshot", file.name());
    }
  }

  static void requireNothingLeftOut(SaveWithAncestors history, List<PlannedSaveFile> planned) {
    SaveInput input = history.input();
    if (!input.leftOut().isEmpty()) {
      String name = input.leftOut().getFirst();
      throw rejected(
          ErrorReason.FILE_NOT_SAVED, "files: " + whyLeftOut(name, input.inventory()), name);
    }
    Optional<String> unsavable = input.unsavable().possibleDisk();
    if (unsavable.isPresent()) {
      throw rejected(
          ErrorReason.FILE_NOT_SAVED,
          "files: %s cannot be saved: it is a symbolic link or a device, is in a subdirectory, or has an invalid name, such as one that begins with a dot. If it is a disk or the TPM state of the VM, put that file directly into the VM's directory under a plain name; otherwise name it or its subdirectory in omit (--omit)",
          Ascii.truncate(unsavable.get(), 256, "…"));
    }
    if (!input.record().hasLast()
        && input.inventory().find(Manifests.FILE_NAME).isPresent()
        && !input.mentions(Manifests.FILE_NAME)) {
      throw rejected(
          ErrorReason.FILE_NOT_SAVED,
          "files: the agent has no record of the set in the directory, so no file is inherited; name %s in omit (--omit)",
          Manifests.FILE_NAME);
    }
    Set<String> missing =
        new TreeSet<>(
            Maps.filterValues(input.record().getPlacedMap(), Placed::getWritable).keySet());
    missing.addAll(
        history.parent().getVariant().getFilesList().stream().map(SetFile::getName).toList());
    planned.forEach(file -> missing.remove(file.name()));
    missing.removeIf(name -> input.isSource(name) || input.mentions(name));
    if (!missing.isEmpty()) {
      throw rejected(
          ErrorReason.FILE_NOT_SAVED,
          "files: the save lacks the VM's file %s; add it to the files, or name it in omit (--omit)",
          missing.iterator().next());
    }
  }

  /**
   * Rejects a directory that is too large to search for disks. A running VMM has named its drives,
   * so its save gets only a warning.
   */
  static List<Warning> checkListed(SaveInput input) {
    List<String> names = input.unsavable().tooLarge();
    if (names.isEmpty()) {
      return List.of();
    }
    String name = names.getFirst();
    String text =
        "the directory %s has "
            + VmFiles.MAX_LISTED
            + " entries or more, so the agent may overlook a file that the VM needs. Remove entries, or declare each new disk (--disk) and name that directory in omit (--omit)";
    if (!input.call().usesVmm()) {
      throw rejected(ErrorReason.FILE_NOT_SAVED, "files: " + text, name);
    }
    return List.of(WarningReason.FILE_NOT_SAVED.of(quoting(text, name), Map.of("file", name)));
  }

  private static void checkDeclaredDisk(SaveFile disk, VmDirectoryInventory inventory) {
    if (disk.requested().getDisk() && inventory.vmmFiles().contains(disk.name())) {
      throw ApiErrors.invalid(
          "files",
          disk.name(),
          "is the name of the VM's memory or state; save the disk under another name");
    }
  }

  private static String whyLeftOut(String name, VmDirectoryInventory inventory) {
    return inventory.find(name).isPresent()
        ? "%s may be a disk. Declare it as a disk (--disk) to save it, or name it in omit (--omit)"
        : "%s cannot be saved, but a qcow2 disk of the VM needs it. Put it into the VM's directory and refer to it by its name alone; if every host has it, name it in omit (--omit)";
  }

  /** Older agents have not flushed the settings and the formatted disks that they generated. */
  private static void checkNotLost(VmFileInfo file, SaveInput input) {
    Placed placed = input.record().getPlacedOrDefault(file.name(), Placed.getDefaultInstance());
    boolean unusedNewDisk =
        placed.getWritable()
            && file.isUnchangedSince(placed)
            && JournalMessages.file(input.record().getPrepared(), file.name()).isEmpty();
    if (file.is(Trait.BLANK)
        && (unusedNewDisk || file.name().equals(VmSettingsFile.NAME))
        && !input.omit().contains(file.name())) {
      throw rejected(
          ErrorReason.FILE_INCOMPLETE,
          "files: %s has lost its content, possibly in a power failure. Repeat the"
              + " prepare to write it again, or name it in omit (--omit) to save the VM without"
              + " it",
          file.name());
    }
  }
}
