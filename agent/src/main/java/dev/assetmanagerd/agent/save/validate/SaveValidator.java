package dev.assetmanagerd.agent.save.validate;

import com.google.common.collect.Iterables;
import com.google.common.collect.Sets;
import dev.assetmanagerd.agent.save.inventory.SaveInput;
import dev.assetmanagerd.agent.save.inventory.VmDirectoryInventory;
import dev.assetmanagerd.agent.v1.DirectoryRecord;
import dev.assetmanagerd.manifest.Manifests;
import java.util.List;
import java.util.Set;
import java.util.stream.Stream;

/** Turns a save into a plan, or throws the error for its caller. */
public final class SaveValidator {
  private SaveValidator() {}

  /**
   * Checks the files of a save, and decides where the bytes of each come from.
   *
   * @param differentLinks those of {@link SaveWithAncestors#linksToCompare} whose bytes differ
   */
  public static SavePlan plan(SaveWithAncestors history, Set<String> differentLinks) {
    SaveVmRules.checkFiles(history);
    SaveFileSelector selection = new SaveFileSelector(history, differentLinks);
    List<PlannedSaveFile> files = selection.files();
    SaveVmRules.requireNothingLeftOut(history, files);
    return new SavePlan(
        history.input(),
        history.parent(),
        history.origin(),
        files,
        selection.members(files),
        SaveVmRules.checkListed(history.input()),
        nextRecord(history));
  }

  private static DirectoryRecord nextRecord(SaveWithAncestors history) {
    SaveInput input = history.input();
    DirectoryRecord record = history.record();
    DirectoryRecord.Builder next =
        record.toBuilder()
            .setPath(input.record().getPath())
            .setSequence(record.getSequence() + 1)
            .setMonitor(history.vmm())
            .putAllPublished(input.stamps());
    if (input.call().usesVmm()) {
      // A snapshot that the caller has saved earlier stays saved, although its names are taken now.
      for (String source :
          Iterables.filter(record.getVmmSourcesList(), input.inventory()::isSaved)) {
        next.putPublished("/" + source, input.inventory().find(source).orElseThrow().stamp());
      }
    }
    next.clearVmmSources()
        .addAllVmmSources(
            Stream.concat(
                    input.vmmFiles().stream().map(file -> file.source().name()),
                    record.getVmmSourcesList().stream())
                .filter(name -> !name.startsWith(VmDirectoryInventory.SNAPSHOT_PREFIX))
                .distinct()
                .limit(Manifests.MAX_FILES)
                .toList());
    if (!record.hasPrepared()) {
      // The saved files are then the only sign that the directory still holds the same VM.
      Sets.difference(record.getPlacedMap().keySet(), input.inventory().files().keySet())
          .forEach(next::removePlaced);
      input.files().forEach(file -> next.putPlaced(file.source().name(), file.source().stamp()));
    }
    return next.build();
  }
}
