package dev.assetmanagerd.agent.snapshot.pack;

import dev.assetmanagerd.agent.snapshot.inventory.KnownSets;
import dev.assetmanagerd.agent.snapshot.journal.PendingFile;
import dev.assetmanagerd.agent.snapshot.journal.PendingFiles;
import dev.assetmanagerd.agent.snapshot.journal.PendingFiles.Form;
import dev.assetmanagerd.agent.snapshot.journal.SnapshotJournal;
import dev.assetmanagerd.agent.v1.KnownSet;
import dev.assetmanagerd.agent.v1.Publication;
import dev.assetmanagerd.host.files.PageTables;
import dev.assetmanagerd.manifest.Manifests;
import dev.assetmanagerd.packing.Packs;
import dev.assetmanagerd.packing.PageTable;
import dev.assetmanagerd.set.v1.SetFile;
import dev.assetmanagerd.storage.file.SparseFiles.Data;
import dev.assetmanagerd.storage.place.Diffs;
import java.io.IOException;
import java.util.List;
import java.util.Optional;

/**
 * Reserves the disk space that the upload of a new save needs. Otherwise pending saves could fill
 * the disk so that none of them can be uploaded.
 */
public record UploadSpace(
    SnapshotJournal journal, Publication planned, PendingFiles files, boolean acceptsLayers) {
  public Encoding encoding(String name) {
    return Encoding.of(planned, name, acceptsLayers);
  }

  /**
   * Returns false if the disk is too full.
   *
   * @param changes the ranges that were copied; empty if the whole file was
   * @param dataBytes an upper limit for the whole file
   */
  public boolean tryReserve(String name, Optional<List<Data>> changes, long dataBytes)
      throws IOException {
    Encoding encoding = encoding(name);
    if (encoding == Encoding.PLAIN) {
      return changes.isEmpty() || files.tryReserve(name, Form.RESERVE, dataBytes);
    }
    if (encoding == Encoding.LAYERS
        && changes.isPresent()
        && journal.countPending(planned.getParent()) > 0) {
      // A VM's saves are uploaded in order, so the later ones reuse the space of two tables.
      return files.tryReserve(name, Form.PACKING, Packs.maxBytes(Diffs.bytes(changes.get())))
          && (journal.countPending(planned.getParent()) > 1 || tryReserveTables(name, dataBytes));
    }
    long bytes = changes.isEmpty() ? dataBytes : bytesToPack(name, changes.get(), dataBytes);
    return files.tryReserve(name, Form.PACKING, Packs.maxBytes(bytes))
        && (encoding == Encoding.PACK || tryReserveTables(name, dataBytes));
  }

  /** The first layer on an image or an ordinary pack also needs a table for that parent. */
  private boolean tryReserveTables(String name, long dataBytes) throws IOException {
    long bytes =
        PageTable.maxBytes(
            KnownSets.file(planned.getContent(), name).orElseThrow().getSizeBytes(), dataBytes);
    boolean parentNeedsOne =
        KnownSets.file(journal.current(planned.getParent()), name)
            .filter(
                old ->
                    !Manifests.isNew(old) && !journal.tables().cache().has(PageTables.nameOf(old)))
            .isPresent();
    String table = PackFiles.tableOf(name);
    return files.tryReserve(table, Form.PACKING, bytes)
        && (!parentNeedsOne || files.tryReserve(table, Form.RESERVE, bytes));
  }

  private long bytesToPack(String name, List<Data> changes, long dataBytes) throws IOException {
    // An ordinary pack cannot build on layers, so it stores their pages again.
    if (encoding(name) == Encoding.PACK && mayHaveLayers(planned.getParent(), name)) {
      return dataBytes;
    }
    // A pack has all changes since its base. If those exceed half of the file, it has no base.
    return changesSinceBase(planned.getParent(), name)
        .map(earlier -> Diffs.bytes(Diffs.union(changes, earlier)))
        .filter(changed -> changed <= dataBytes / 2)
        .orElse(dataBytes);
  }

  /** Whether a set's file has layers, or is pending and may get or build on some. */
  private boolean mayHaveLayers(KnownSet set, String name) {
    PendingFile file = journal.saved().pendingFile(set, name).orElse(null);
    return file == null
        ? KnownSets.file(journal.current(set), name).filter(Manifests::isLayered).isPresent()
        : Encoding.of(file.entry(), name, acceptsLayers) == Encoding.LAYERS
            || mayHaveLayers(file.entry().getParent(), name);
  }

  /** The pages in which a set's file differs from the base of its next pack, if that is known. */
  private Optional<List<Data>> changesSinceBase(KnownSet set, String name) throws IOException {
    PendingFile file = journal.saved().pendingFile(set, name).orElse(null);
    if (file == null) {
      Optional<SetFile> stored = KnownSets.file(journal.current(set), name);
      return stored.isEmpty()
          ? Optional.empty()
          : journal.durableSets().changesSinceBase(stored.get());
    }
    return file.isDiff() || file.isInherited()
        ? changesSinceBase(file.entry().getParent(), name)
        : Optional.of(List.of());
  }
}
