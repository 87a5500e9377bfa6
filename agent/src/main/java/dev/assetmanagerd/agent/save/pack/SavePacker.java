package dev.assetmanagerd.agent.save.pack;

import com.google.common.base.Suppliers;
import com.google.common.io.Closer;
import dev.assetmanagerd.agent.save.inventory.JournalMessages;
import dev.assetmanagerd.agent.save.journal.PendingSaveFile;
import dev.assetmanagerd.agent.save.journal.PendingSaveFiles;
import dev.assetmanagerd.agent.save.journal.SaveJournal;
import dev.assetmanagerd.agent.v1.SaveEntry;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.manifest.Manifests;
import dev.assetmanagerd.packing.PackThreads;
import dev.assetmanagerd.set.v1.CheckSnapshotResponse;
import dev.assetmanagerd.set.v1.Pack;
import dev.assetmanagerd.set.v1.SetFile;
import dev.assetmanagerd.set.v1.Variant;
import java.io.IOException;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.function.Supplier;

/** Writes the packs of one pending save. Blocks. */
public record SavePacker(
    SaveJournal journal, SaveEntry entry, PendingSaveFiles files, Target cluster) {
  /** How many further assets the quotas must allow before layers are split into small pieces. */
  private static final int SPARE_ASSETS = 256;

  /** What packing must know about the cluster. */
  public interface Target {
    /** Whether it still has all that a stored file consists of. */
    boolean hasMembers(SetFile file);

    /** Empty if a quota has no room for the save with these files. */
    Optional<CheckSnapshotResponse> checkQuotas(Variant plan);
  }

  /**
   * Returns the files as they are uploaded. Inherited files that the cluster has lost become new
   * ones.
   */
  public Variant pack() throws IOException {
    try (Closer drafts = Closer.create()) {
      return pack(drafts);
    }
  }

  private Variant pack(Closer drafts) throws IOException {
    Map<String, PackThreads.Job<LayerMergeOptions>> layers = new LinkedHashMap<>();
    Variant.Builder plan = entry.getContent().getVariant().toBuilder();
    Supplier<Boolean> smallPieces =
        Suppliers.memoize(() -> hasSpareAssets(plan.build(), layers.keySet()));
    for (SetFile.Builder file : plan.getFilesBuilderList()) {
      if (isStored(file.build())) {
        continue;
      }
      file.setInherited(Manifests.isInherited(file.build()))
          .clearAssetId()
          .clearChecksum()
          .clearPack()
          .setSecret(true);
      PendingSaveFile source = new PendingSaveFile(journal, entry, files, file.getName());
      Optional<SetFile> parent =
          JournalMessages.file(journal.current(entry.getParent()), file.getName());
      switch (SaveFileEncoding.of(entry, file.getName(), journal.packs().sizes)) {
        case PLAIN -> {}
        case PACK ->
            file.setPack(
                new SingleBasePacker(source)
                    .write(parent.map(Manifests::nextBase).filter(this::hasBase)));
        case LAYERS -> {
          LayerPacker packer = drafts.register(new LayerPacker(source, smallPieces));
          Optional<SetFile> stored = parent.filter(this::isStored);
          layers.put(file.getName(), () -> packer.write(stored));
        }
      }
    }
    Map<String, TemporaryPacks> chosen =
        new LayerMergePlanner(cluster, plan.build(), write(layers), journal.packs().sizes).choose();

    for (SetFile.Builder file : plan.getFilesBuilderList()) {
      TemporaryPacks draft = chosen.get(file.getName());
      if (draft != null) {
        file.setPack(draft.pack());
        draft.install(files, file.getName());
      }
    }
    files.recount();
    return plan.build();
  }

  /**
   * Small pieces upload faster, but each is an asset for as long as later saves build on it. They
   * must not take the quota that those saves and their merges need.
   */
  private boolean hasSpareAssets(Variant plan, Set<String> layered) {
    Pack.Builder tiny = Pack.newBuilder().setTreeDigest("0".repeat(64)).setSizeBytes(1);
    for (int i = 0; i < SPARE_ASSETS / layered.size(); i++) {
      tiny.addLayersBuilder().setSizeBytes(1);
    }
    Variant.Builder probe = plan.toBuilder();
    for (SetFile.Builder file : probe.getFilesBuilderList()) {
      if (layered.contains(file.getName())) {
        file.setPack(tiny);
      }
    }
    return cluster.checkQuotas(probe.build()).isPresent();
  }

  /** A small cache may have space for the parent of only one file at a time. */
  private Map<String, LayerMergeOptions> write(
      Map<String, PackThreads.Job<LayerMergeOptions>> layers) throws IOException {
    long uncachedBytes =
        journal.current(entry.getParent()).getMembersList().stream()
            .filter(member -> !journal.assetFiles().needsNoFetch(member))
            .mapToLong(Asset::getSizeBytes)
            .sum();
    if (uncachedBytes == 0 || files.reservations.hasPlentyFor(uncachedBytes)) {
      return journal
          .limits()
          .packing
          .map(layers.keySet(), name -> Objects.requireNonNull(layers.get(name)).run());
    }
    Map<String, LayerMergeOptions> written = new LinkedHashMap<>();
    for (var layer : layers.entrySet()) {
      written.put(layer.getKey(), layer.getValue().run());
    }
    return written;
  }

  private boolean isStored(SetFile file) {
    return !Manifests.isNew(file) && cluster.hasMembers(file);
  }

  private boolean hasBase(Pack base) {
    return !base.getBaseId().isEmpty()
        && cluster.hasMembers(SetFile.newBuilder().setPack(base).build());
  }
}
