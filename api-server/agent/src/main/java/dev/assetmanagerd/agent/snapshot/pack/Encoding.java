package dev.assetmanagerd.agent.snapshot.pack;

import dev.assetmanagerd.agent.snapshot.inventory.KnownSets;
import dev.assetmanagerd.agent.v1.PublicationOrBuilder;
import dev.assetmanagerd.packing.PackSizes;

/** How a new file of a save is stored in the cluster. */
public enum Encoding {
  PLAIN,
  /** One pack, with all changes since its base. */
  PACK,
  /** A layer, with the changes since the parent. */
  LAYERS;

  public static boolean isPacked(PublicationOrBuilder entry) {
    return entry.getRequest().getPacked() || entry.getRequest().hasVm();
  }

  /**
   * The entry does not store the choice, because the cluster may be upgraded or restored while the
   * save is pending.
   *
   * @param acceptsLayers whether the cluster's format level allows layers
   */
  static Encoding of(PublicationOrBuilder entry, String name, boolean acceptsLayers) {
    if (!isPacked(entry)) {
      return PLAIN;
    }
    // Callers of PublishSnapshot may read the members themselves, and expect one pack on one base.
    return entry.hasSave()
            && acceptsLayers
            && KnownSets.file(entry.getContent(), name)
                .filter(file -> PackSizes.deservesLayers(file.getSizeBytes()))
                .isPresent()
        ? LAYERS
        : PACK;
  }
}
