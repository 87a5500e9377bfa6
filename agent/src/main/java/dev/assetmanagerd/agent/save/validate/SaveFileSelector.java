package dev.assetmanagerd.agent.save.validate;

import static dev.assetmanagerd.agent.save.inventory.SaveMessages.rejected;

import com.google.common.collect.Maps;
import com.google.common.collect.Sets;
import dev.assetmanagerd.agent.save.inventory.JournalMessages;
import dev.assetmanagerd.agent.save.inventory.SaveFile;
import dev.assetmanagerd.agent.save.inventory.VmDirectoryInventory;
import dev.assetmanagerd.agent.save.inventory.VmFileInfo;
import dev.assetmanagerd.agent.save.inventory.VmFileInfo.Trait;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.client.ErrorReason;
import dev.assetmanagerd.manifest.Manifests;
import dev.assetmanagerd.manifest.VmSettingsFile;
import dev.assetmanagerd.set.v1.SetFile;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;

/** Decides which files a save consists of, and where the bytes of each come from. */
final class SaveFileSelector {
  private final SaveWithAncestors history;
  private final VmDirectoryInventory inventory;
  private final Set<String> unchangedLinks;

  SaveFileSelector(SaveWithAncestors history, Set<String> differentLinks) {
    this.history = history;
    this.inventory = history.input().inventory();
    this.unchangedLinks = Sets.difference(history.linksToOrigin().keySet(), differentLinks);
  }

  List<PlannedSaveFile> files() {
    List<PlannedSaveFile> files = new ArrayList<>();
    history.input().files().forEach(file -> files.add(requested(file)));
    history.inheritable().forEach(file -> ofOrigin(file).ifPresent(files::add));
    // The VM has its settings as a disk, so it cannot resume without them.
    if (!history.input().mentions(VmSettingsFile.NAME)
        && files.stream().noneMatch(file -> file.name().equals(VmSettingsFile.NAME))) {
      inventory
          .find(VmSettingsFile.NAME)
          .ifPresent(settings -> files.add(unrequested(settings, false)));
    }
    return List.copyOf(files);
  }

  private PlannedSaveFile requested(SaveFile file) {
    String name = file.name();
    boolean shared = file.requested().getShared();
    if (unchangedLinks.contains(name)) {
      return inherited(JournalMessages.file(history.origin(), name).orElseThrow(), shared);
    }
    if (!history.isOwnLinkedDisk(file)) {
      requireNoOtherLinks(file.source());
    }
    return new PlannedSaveFile(
        newEntry(name, file.source(), shared).build(),
        file.isDiff() ? PlannedSaveFile.Kind.DIFF : PlannedSaveFile.Kind.FULL,
        file.source().name(),
        history.record().getSequence() == 0 && isAsPrepared(name));
  }

  /** Takes the file that the VM really has, which the caller may have replaced. */
  private Optional<PlannedSaveFile> ofOrigin(SetFile file) {
    String name = file.getName();
    Optional<VmFileInfo> own = inventory.find(name);
    if (history.isWritable(file)) {
      return own.map(copy -> unrequested(copy, false));
    }
    boolean replaced =
        own.isPresent()
            && history.record().hasPrepared()
            && !isAsPrepared(name)
            && !unchangedLinks.contains(name);
    return Optional.of(
        replaced
            ? unrequested(own.orElseThrow(), true)
            : inherited(file.toBuilder().setInherited(true).build(), true));
  }

  private static PlannedSaveFile unrequested(VmFileInfo source, boolean shared) {
    requireNoOtherLinks(source);
    return new PlannedSaveFile(
        newEntry(source.name(), source, shared).setInherited(shared).build(),
        PlannedSaveFile.Kind.FULL,
        source.name(),
        false);
  }

  private static SetFile.Builder newEntry(String name, VmFileInfo source, boolean shared) {
    return SetFile.newBuilder()
        .setName(name)
        .setShared(shared)
        .setSizeBytes(source.sizeBytes())
        .setSecret(true);
  }

  private static void requireNoOtherLinks(VmFileInfo file) {
    if (file.is(Trait.HARD_LINKED)) {
      throw rejected(
          ErrorReason.FILE_UNREADABLE,
          "files: %s has other hard links, so it may belong to somebody else; replace it with a copy",
          file.name());
    }
  }

  private PlannedSaveFile inherited(SetFile file, boolean shared) {
    SetFile stored = Manifests.withIds(file, Maps.transformValues(membersOf(file), Asset::getId));
    return new PlannedSaveFile(
        stored.toBuilder().setShared(shared).clearExtendToBytes().build(),
        PlannedSaveFile.Kind.INHERITED,
        file.getName(),
        isAsPrepared(file.getName()));
  }

  private boolean isAsPrepared(String name) {
    return inventory.find(name).filter(file -> history.isAsPrepared(name, file)).isPresent();
  }

  List<Asset> members(List<PlannedSaveFile> files) {
    return files.stream()
        .flatMap(planned -> membersOf(planned.file()).values().stream())
        .distinct()
        .toList();
  }

  /**
   * By checksum. The parent comes first, because it has another member if it had to upload these
   * bytes again.
   */
  private Map<String, Asset> membersOf(SetFile file) {
    Map<String, Asset> members = new LinkedHashMap<>();
    Stream.of(history.parent(), history.origin())
        .flatMap(set -> set.getMembersList().stream())
        .filter(member -> Manifests.checksums(file).contains(member.getChecksum()))
        .forEach(member -> members.putIfAbsent(member.getChecksum(), member));
    return members;
  }
}
