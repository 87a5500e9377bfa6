package dev.assetmanagerd.agent.save.pack;

import dev.assetmanagerd.agent.save.inventory.JournalMessages;
import dev.assetmanagerd.agent.v1.SaveEntryOrBuilder;
import dev.assetmanagerd.packing.PackSizeThresholds;

/** How a new file of a save is stored in the cluster. */
public enum SaveFileEncoding {
  PLAIN,
  /** One pack, with all changes since its base. */
  PACK,
  /** A layer, with the changes since the parent. */
  LAYERS;

  public static boolean isPacked(SaveEntryOrBuilder entry) {
    return entry.getRequest().getPacked() || entry.getRequest().hasVm();
  }

  static SaveFileEncoding of(SaveEntryOrBuilder entry, String name, PackSizeThresholds sizes) {
    if (!isPacked(entry)) {
      return PLAIN;
    }
    // Callers of PublishSnapshot, up to 0.4.0, may read the members themselves, and expect one pack
    // on one base.
    return entry.hasSave()
            && JournalMessages.file(entry.getContent(), name)
                .filter(file -> sizes.deservesLayers(file.getSizeBytes()))
                .isPresent()
        ? LAYERS
        : PACK;
  }
}
