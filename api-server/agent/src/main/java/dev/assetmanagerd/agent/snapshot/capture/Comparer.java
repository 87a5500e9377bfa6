package dev.assetmanagerd.agent.snapshot.capture;

import dev.assetmanagerd.agent.snapshot.inventory.SaveFile;
import dev.assetmanagerd.agent.snapshot.journal.ParentFile;
import dev.assetmanagerd.agent.snapshot.journal.SnapshotJournal;
import dev.assetmanagerd.agent.snapshot.validate.Comparisons;
import dev.assetmanagerd.agent.snapshot.validate.VmHistory;
import dev.assetmanagerd.packing.BadPackException;
import dev.assetmanagerd.storage.cache.LocalBlob;
import dev.assetmanagerd.storage.file.SparseFiles.Data;
import dev.assetmanagerd.storage.place.VmFiles;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;

/** Reads what validation must know about earlier saves. Most saves need nothing. */
public final class Comparer {
  private Comparer() {}

  public static Comparisons compare(SnapshotJournal journal, VmFiles directory, VmHistory history)
      throws IOException {
    Map<String, List<Data>> parentData = new HashMap<>();
    for (SaveFile file : history.possibleDiffs()) {
      try (ParentFile old =
          journal.saved().asParent(history.parent(), file.name(), false).orElse(null)) {
        if (old != null) {
          parentData.put(file.name(), old.layers().data());
        }
      } catch (BadPackException | NoSuchFileException e) {
        // A damaged parent must not prevent a full snapshot.
      }
    }
    Set<String> differentLinks = new HashSet<>();
    for (var link : history.linksToCompare().entrySet()) {
      try (LocalBlob stored = journal.saved().hold(history.origin(), link.getKey())) {
        if (!directory.file(link.getValue().name()).hasBytesOf(stored.path())) {
          differentLinks.add(link.getKey());
        }
      }
    }
    return new Comparisons(Map.copyOf(parentData), Set.copyOf(differentLinks));
  }
}
