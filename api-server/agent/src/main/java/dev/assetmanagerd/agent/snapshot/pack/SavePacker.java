package dev.assetmanagerd.agent.snapshot.pack;

import com.google.common.io.Closer;
import dev.assetmanagerd.agent.snapshot.inventory.KnownSets;
import dev.assetmanagerd.agent.snapshot.journal.PendingFile;
import dev.assetmanagerd.agent.snapshot.journal.PendingFiles;
import dev.assetmanagerd.agent.snapshot.journal.SnapshotJournal;
import dev.assetmanagerd.agent.v1.Publication;
import dev.assetmanagerd.manifest.Manifests;
import dev.assetmanagerd.set.v1.CheckSnapshotResponse;
import dev.assetmanagerd.set.v1.Pack;
import dev.assetmanagerd.set.v1.SetFile;
import dev.assetmanagerd.set.v1.Variant;
import java.io.IOException;
import java.util.LinkedHashMap;
import java.util.Map;
import java.util.Optional;

/** Writes the packs of one pending save. Blocks. */
public record SavePacker(
    SnapshotJournal journal, Publication entry, PendingFiles files, Target cluster) {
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
      return pack(drafts);
    }
  }

  private Variant pack(Closer drafts) throws IOException {
    Map<String, LayerMerges> layered = new LinkedHashMap<>();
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
        case LAYERS ->
            layered.put(
                file.getName(),
                drafts.register(new LayerPacker(source)).write(parent.filter(this::isStored)));
      }
    }
    Map<String, PackDraft> chosen = new MergeChoice(cluster, plan.build(), layered).choose();
    for (SetFile.Builder file : plan.getFilesBuilderList()) {
      PackDraft draft = chosen.get(file.getName());
      if (draft != null) {
        file.setPack(draft.install(files, file.getName()));
      }
    }
    files.recount();
    return plan.build();
  }

  private boolean isStored(SetFile file) {
    return !Manifests.isNew(file) && cluster.hasMembers(file);
  }

  private boolean hasBase(Pack base) {
    return !base.getBaseId().isEmpty()
        && cluster.hasMembers(SetFile.newBuilder().setPack(base).build());
  }
}
