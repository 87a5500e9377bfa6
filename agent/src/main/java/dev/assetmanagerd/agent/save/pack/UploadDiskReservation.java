package dev.assetmanagerd.agent.save.pack;

import dev.assetmanagerd.agent.save.inventory.JournalMessages;
import dev.assetmanagerd.agent.save.journal.PendingSaveFile;
import dev.assetmanagerd.agent.save.journal.PendingSaveFiles;
import dev.assetmanagerd.agent.save.journal.PendingSaveFiles.Form;
import dev.assetmanagerd.agent.save.journal.SaveJournal;
import dev.assetmanagerd.agent.v1.KnownSet;
import dev.assetmanagerd.agent.v1.SaveEntry;
import dev.assetmanagerd.host.files.PageHashTableCache;
import dev.assetmanagerd.manifest.Manifests;
import dev.assetmanagerd.packing.Packs;
import dev.assetmanagerd.packing.PageHashTable;
import dev.assetmanagerd.set.v1.SetFile;
import dev.assetmanagerd.storage.file.SparseFiles.Data;
import dev.assetmanagerd.storage.place.DiffRanges;
import java.io.IOException;
import java.util.List;
import java.util.Optional;

/**
 * Reserves the disk space that the upload of a new save needs. Otherwise pending saves could fill
 * the disk so that none of them can be uploaded.
 */
public record UploadDiskReservation(
    SaveJournal journal, SaveEntry planned, PendingSaveFiles files) {
  public SaveFileEncoding encoding(String name) {
    return SaveFileEncoding.of(planned, name, journal.packs().sizes);
  }

  /**
   * Returns false if the disk is too full.
   *
   * @param changes the ranges that were copied; empty if the whole file was
   * @param dataBytes an upper limit for the whole file
   */
  public boolean tryReserve(String name, Optional<List<Data>> changes, long dataBytes)
      throws IOException {
    SaveFileEncoding encoding = encoding(name);
    if (encoding == SaveFileEncoding.PLAIN) {
      return changes.isEmpty() || files.tryReserve(name, Form.RESERVE, dataBytes);
    }
    if (encoding == SaveFileEncoding.LAYERS
        && changes.isPresent()
        && journal.countPending(planned.getParent()) > 0) {
      // A VM's saves are uploaded in order, so the later ones reuse the space of two tables.
      return files.tryReserve(name, Form.PACKING, Packs.maxBytes(DiffRanges.bytes(changes.get())))
          && (journal.countPending(planned.getParent()) > 1 || tryReserveTables(name, dataBytes));
    }
    long bytes = changes.isEmpty() ? dataBytes : bytesToPack(name, changes.get(), dataBytes);
    return files.tryReserve(name, Form.PACKING, Packs.maxBytes(bytes))
        && (encoding == SaveFileEncoding.PACK || tryReserveTables(name, dataBytes));
  }

  /** The first layer on an image or an ordinary pack also needs a table for that parent. */
  private boolean tryReserveTables(String name, long dataBytes) throws IOException {
    long bytes =
        PageHashTable.maxBytes(
            JournalMessages.file(planned.getContent(), name).orElseThrow().getSizeBytes(),
            dataBytes);
    boolean parentNeedsOne =
        JournalMessages.file(journal.current(planned.getParent()), name)
            .filter(old ->
                !Manifests.isNew(old)
                    && !journal.tables().cache().has(PageHashTableCache.nameOf(old)))
            .isPresent();
    String table = PackFiles.tableOf(name);
    return files.tryReserve(table, Form.PACKING, bytes)
        && (!parentNeedsOne || files.tryReserve(table, Form.RESERVE, bytes));
  }

  private long bytesToPack(String name, List<Data> changes, long dataBytes) throws IOException {
    // An ordinary pack cannot build on layers, so it stores their pages again.
    if (encoding(name) == SaveFileEncoding.PACK && mayHaveLayers(planned.getParent(), name)) {
      return dataBytes;
    }
    // A pack has all changes since its base. If those exceed half of the file, it has no base.
    return changesSinceBase(planned.getParent(), name)
        .map(earlier -> DiffRanges.bytes(DiffRanges.union(changes, earlier)))
        .filter(changed -> changed <= dataBytes / 2)
        .orElse(dataBytes);
  }

  /** Whether a set's file has layers, or is pending and may get or build on some. */
  private boolean mayHaveLayers(KnownSet set, String name) {
    PendingSaveFile file = journal.saved().pendingFile(set, name).orElse(null);
    return file == null
        ? JournalMessages.file(journal.current(set), name).filter(Manifests::isLayered).isPresent()
        : SaveFileEncoding.of(file.entry(), name, journal.packs().sizes) == SaveFileEncoding.LAYERS
            || mayHaveLayers(file.entry().getParent(), name);
  }

  /** The pages in which a set's file differs from the base of its next pack, if that is known. */
  private Optional<List<Data>> changesSinceBase(KnownSet set, String name) throws IOException {
    PendingSaveFile file = journal.saved().pendingFile(set, name).orElse(null);
    if (file == null) {
      Optional<SetFile> stored = JournalMessages.file(journal.current(set), name);
      return stored.isEmpty()
          ? Optional.empty()
          : journal.durableSets().changesSinceBase(stored.get());
    }
    return file.isDiff() || file.isInherited()
        ? changesSinceBase(file.entry().getParent(), name)
        : Optional.of(List.of());
  }
}
