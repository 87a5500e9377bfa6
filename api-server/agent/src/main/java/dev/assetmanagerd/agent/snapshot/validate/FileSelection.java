package dev.assetmanagerd.agent.snapshot.validate;

import static dev.assetmanagerd.agent.snapshot.inventory.SaveMessages.rejected;

import com.google.common.collect.Maps;
import com.google.common.collect.Sets;
import dev.assetmanagerd.agent.snapshot.inventory.FileFacts;
import dev.assetmanagerd.agent.snapshot.inventory.FileFacts.Trait;
import dev.assetmanagerd.agent.snapshot.inventory.Inventory;
import dev.assetmanagerd.agent.snapshot.inventory.KnownSets;
import dev.assetmanagerd.agent.snapshot.inventory.SaveFile;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.client.ErrorReason;
import dev.assetmanagerd.manifest.Manifests;
import dev.assetmanagerd.manifest.SettingsFile;
import dev.assetmanagerd.set.v1.SetFile;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;

/** Decides which files a save consists of, and where the bytes of each come from. */
final class FileSelection {
  private final VmHistory history;
  private final Inventory inventory;
  private final Set<String> unchangedLinks;

  FileSelection(VmHistory history, Comparisons comparisons) {
    this.history = history;
    this.inventory = history.input().inventory();
    this.unchangedLinks =
        Sets.difference(history.linksToOrigin().keySet(), comparisons.differentLinks());
  }

  List<PlannedFile> files() {
    List<PlannedFile> files = new ArrayList<>();
    history.input().files().forEach(file -> files.add(requested(file)));
    history.inheritable().forEach(file -> ofOrigin(file).ifPresent(files::add));
    // The VM has its settings as a disk, so it cannot resume without them.
    if (!history.request().mentions(SettingsFile.NAME)
        && files.stream().noneMatch(file -> file.name().equals(SettingsFile.NAME))) {
      inventory
          .find(SettingsFile.NAME)
          .ifPresent(settings -> files.add(unrequested(settings, false)));
    }
    return List.copyOf(files);
  }

  private PlannedFile requested(SaveFile file) {
    String name = file.name();
    boolean shared = file.requested().getShared();
    if (unchangedLinks.contains(name)) {
      return inherited(KnownSets.file(history.origin(), name).orElseThrow(), shared);
    }
    if (!history.isOwnLinkedDisk(file)) {
      requireNoOtherLinks(file.source());
    }
    return new PlannedFile(
        newEntry(name, file.source(), shared).build(),
        file.isDiff() ? PlannedFile.Kind.DIFF : PlannedFile.Kind.FULL,
        file.source().name(),
        history.record().getSequence() == 0 && isAsPrepared(name));
  }

  /** Takes the file that the VM really has, which the caller may have replaced. */
  private Optional<PlannedFile> ofOrigin(SetFile file) {
    String name = file.getName();
    Optional<FileFacts> own = inventory.find(name);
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

  private static PlannedFile unrequested(FileFacts source, boolean shared) {
    requireNoOtherLinks(source);
    return new PlannedFile(
        newEntry(source.name(), source, shared).setInherited(shared).build(),
        PlannedFile.Kind.FULL,
        source.name(),
        false);
  }

  private static SetFile.Builder newEntry(String name, FileFacts source, boolean shared) {
    return SetFile.newBuilder()
        .setName(name)
        .setShared(shared)
        .setSizeBytes(source.sizeBytes())
        .setSecret(true);
  }

  private static void requireNoOtherLinks(FileFacts file) {
    if (file.is(Trait.HARD_LINKED)) {
      throw rejected(
          ErrorReason.FILE_UNREADABLE,
          "files: %s has other hard links, so it may belong to somebody else; replace it with a copy. If it is a shared file of a set, name that set as the parent",
          file.name());
    }
  }

  private PlannedFile inherited(SetFile file, boolean shared) {
    SetFile stored = Manifests.withIds(file, Maps.transformValues(membersOf(file), Asset::getId));
    return new PlannedFile(
        stored.toBuilder().setShared(shared).clearExtendToBytes().build(),
        PlannedFile.Kind.INHERITED,
        file.getName(),
        isAsPrepared(file.getName()));
  }

  private boolean isAsPrepared(String name) {
    return inventory.find(name).filter(file -> history.isAsPrepared(name, file)).isPresent();
  }

  List<Asset> members(List<PlannedFile> files) {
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
