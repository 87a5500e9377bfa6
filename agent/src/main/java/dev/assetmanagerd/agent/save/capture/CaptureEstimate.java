package dev.assetmanagerd.agent.save.capture;

import dev.assetmanagerd.agent.save.inventory.JournalMessages;
import dev.assetmanagerd.agent.save.journal.DiffParentFile;
import dev.assetmanagerd.agent.save.journal.SaveJournal;
import dev.assetmanagerd.agent.v1.DirectoryRecord;
import dev.assetmanagerd.agent.v1.KnownSet;
import dev.assetmanagerd.packing.LayeredFile;
import dev.assetmanagerd.packing.Packs;
import dev.assetmanagerd.packing.PageHashTable;
import dev.assetmanagerd.set.v1.SetFile;
import dev.assetmanagerd.storage.cache.CacheReservations;
import dev.assetmanagerd.storage.file.FileExtents;
import dev.assetmanagerd.storage.file.SparseFiles.Data;
import dev.assetmanagerd.storage.place.DiffRanges;
import dev.assetmanagerd.storage.place.VmFile;
import dev.assetmanagerd.storage.place.VmFiles;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Measures the disk space that {@link SaveCapture} would need for the copies and packs of a running
 * guest's files. It reads about as much as the capture, but writes nothing, and no save's content
 * depends on it. Blocks.
 */
public final class CaptureEstimate {
  private static final Logger log = LoggerFactory.getLogger(CaptureEstimate.class);

  private final SaveJournal journal;
  private final KnownSet parent;
  private final boolean clones;

  public CaptureEstimate(SaveJournal journal, DirectoryRecord record) {
    this.journal = journal;
    this.parent = journal.current(record.getLast());
    try (CacheReservations cache = journal.durableSets().cache().reservations()) {
      this.clones = cache.canCloneTo(Path.of(record.getPath()));
    }
  }

  /** Leaves out the files that the guest cannot have changed, and those that are missing. */
  public long bytesFor(VmFiles directory, Set<String> names) throws IOException {
    long bytes = 0;
    for (String name : names) {
      Optional<VmFile> source = directory.find(name).filter(VmFile::isWritable);
      bytes += source.isPresent() ? bytesFor(name, source.get()) : 0;
    }
    return bytes;
  }

  private long bytesFor(String name, VmFile source) throws IOException {
    long tables =
        journal.packs().sizes.deservesLayers(source.sizeBytes())
            ? PageHashTable.maxBytes(source.sizeBytes(), source.dataBytes())
            : 0;
    Optional<List<Data>> changes = changes(name, source);
    long bytes =
        changes.isPresent()
            ? Math.min(DiffRanges.bytes(changes.get()), source.dataBytes())
            : source.nonZeroBytes();
    return (changes.isEmpty() && clones ? 0 : bytes) + Packs.maxBytes(bytes) + tables;
  }

  /** Empty if the capture would take the whole file. */
  private Optional<List<Data>> changes(String name, VmFile source) {
    try {
      Optional<Path> reference = journal.references().find(parent, name);
      return reference.isPresent() ? unshared(reference.get(), source) : compared(name, source);
    } catch (IOException e) {
      log.debug("{} counts in full, as it does if its parent is damaged: {}", name, e.toString());
      return Optional.empty();
    }
  }

  private static Optional<List<Data>> unshared(Path reference, VmFile source) throws IOException {
    source.flush(); // a written block counts as shared until then
    List<Data> data = source.data();
    return FileExtents.differences(reference, source.whole().path())
        .filter(written -> !DiffRanges.without(data, written).isEmpty());
  }

  private Optional<List<Data>> compared(String name, VmFile source) throws IOException {
    Optional<SetFile> old =
        JournalMessages.file(parent, name)
            .filter(file -> file.getSizeBytes() == source.sizeBytes());
    try (DiffParentFile base =
        old.isEmpty() ? null : journal.saved().asParent(parent, name, false).orElse(null)) {
      if (base == null) {
        return Optional.empty();
      }
      LayeredFile before = base.layers();
      LayeredFile now = LayeredFile.of(source.whole());
      Optional<LayeredFile.Changes> byTable = journal.tables().changesSince(old.orElseThrow(), now);
      List<Data> ranges =
          (byTable.isPresent() ? byTable.get() : now.changesSince(before, journal.packs().threads))
              .ranges();
      return Optional.of(ranges).filter(_ -> DiffRanges.bytes(ranges) <= before.dataBytes() / 2);
    }
  }
}
