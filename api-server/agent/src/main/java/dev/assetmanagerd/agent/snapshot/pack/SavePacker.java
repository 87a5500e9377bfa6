package dev.assetmanagerd.agent.snapshot.pack;

import com.google.common.io.Closer;
import dev.assetmanagerd.agent.snapshot.inventory.KnownSets;
import dev.assetmanagerd.agent.snapshot.journal.PendingFile;
import dev.assetmanagerd.agent.snapshot.journal.PendingFiles;
import dev.assetmanagerd.agent.snapshot.journal.SnapshotJournal;
import dev.assetmanagerd.agent.v1.Publication;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.manifest.Manifests;
import dev.assetmanagerd.packing.PackSizes;
import dev.assetmanagerd.packing.PackThreads;
import dev.assetmanagerd.packing.ParallelFiles;
import dev.assetmanagerd.set.v1.CheckSnapshotResponse;
import dev.assetmanagerd.set.v1.Pack;
import dev.assetmanagerd.set.v1.SetFile;
import dev.assetmanagerd.set.v1.Variant;
import java.io.IOException;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;

/** Writes the packs of one pending save. Blocks. */
public record SavePacker(
    SnapshotJournal journal, Publication entry, PendingFiles files, Target cluster) {
  private static final ParallelFiles PARALLEL = new ParallelFiles();

  /** What packing must know about the cluster. */
  public interface Target {
    boolean acceptsLayers();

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
      Optional<Variant> plan = pack(drafts, /* smallPieces= */ true);
      if (plan.isPresent()) {
        return plan.get();
      }
    }
    try (Closer drafts = Closer.create()) {
      return pack(drafts, /* smallPieces= */ false).orElseThrow();
    }
  }

  /** Small pieces upload faster, but each is an asset. Empty if a quota has no room for them. */
  private Optional<Variant> pack(Closer drafts, boolean smallPieces) throws IOException {
    Map<String, PackThreads.Job<LayerMerges>> layers = new LinkedHashMap<>();
    Variant.Builder plan = entry.getContent().getVariant().toBuilder();
    for (SetFile.Builder file : plan.getFilesBuilderList()) {
      if (isStored(file.build())) {
        continue;
      }
      file.setInherited(Manifests.isInherited(file.build()))
          .clearAssetId()
          .clearChecksum()
          .clearPack()
          .setSecret(true);
      PendingFile source = new PendingFile(journal, entry, files, file.getName());
      Optional<SetFile> parent = KnownSets.file(journal.current(entry.getParent()), file.getName());
      switch (Encoding.of(entry, file.getName(), cluster.acceptsLayers())) {
        case PLAIN -> {}
        case PACK ->
            file.setPack(
                new BasePacker(source)
                    .write(parent.map(Manifests::nextBase).filter(this::hasBase)));
        case LAYERS -> {
          LayerPacker packer = drafts.register(new LayerPacker(source, smallPieces));
          Optional<SetFile> stored = parent.filter(this::isStored);
          layers.put(file.getName(), () -> packer.write(stored));
        }
      }
    }
    Map<String, PackDraft> chosen = new MergeChoice(cluster, plan.build(), write(layers)).choose();
    long largePieceBytes = PackSizes.pieceBytes(plan.getFilesList());
    boolean split = false;
    for (SetFile.Builder file : plan.getFilesBuilderList()) {
      PackDraft draft = chosen.get(file.getName());
      if (draft != null) {
        file.setPack(draft.pack());
        split |= draft.pieces().size() > 1 + draft.bytes() / largePieceBytes;
      }
    }
    if (smallPieces && split && cluster.checkQuotas(plan.build()).isEmpty()) {
      return Optional.empty();
    }
    for (var draft : chosen.entrySet()) {
      draft.getValue().install(files, draft.getKey());
    }
    files.recount();
    return Optional.of(plan.build());
  }

  /** A small cache may have space for the parent of only one file at a time. */
  private Map<String, LayerMerges> write(Map<String, PackThreads.Job<LayerMerges>> layers)
      throws IOException {
    long uncachedBytes =
        journal.current(entry.getParent()).getMembersList().stream()
            .filter(member -> !journal.durableSets().stored().files().needsNoFetch(member))
            .mapToLong(Asset::getSizeBytes)
            .sum();
    if (uncachedBytes == 0 || files.room.hasPlentyFor(uncachedBytes)) {
      return PARALLEL.map(layers.keySet(), name -> Objects.requireNonNull(layers.get(name)).run());
    }
    Map<String, LayerMerges> written = new LinkedHashMap<>();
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
