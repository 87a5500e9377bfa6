package dev.assetmanagerd.agent.snapshot.pack;

import com.google.common.collect.Lists;
import dev.assetmanagerd.agent.snapshot.inventory.KnownSets;
import dev.assetmanagerd.agent.snapshot.journal.PendingFile;
import dev.assetmanagerd.agent.snapshot.journal.PendingFiles;
import dev.assetmanagerd.agent.snapshot.journal.PendingFiles.Form;
import dev.assetmanagerd.agent.v1.KnownSet;
import dev.assetmanagerd.base.DurableFiles;
import dev.assetmanagerd.host.files.HeldBlobs;
import dev.assetmanagerd.host.files.PageTables;
import dev.assetmanagerd.manifest.Manifests;
import dev.assetmanagerd.packing.BadPackException;
import dev.assetmanagerd.packing.BadTableException;
import dev.assetmanagerd.packing.LayerStack;
import dev.assetmanagerd.packing.LayerWriter;
import dev.assetmanagerd.packing.LayeredPack;
import dev.assetmanagerd.packing.Layers;
import dev.assetmanagerd.packing.PackSizes;
import dev.assetmanagerd.packing.Packs;
import dev.assetmanagerd.packing.PageScan;
import dev.assetmanagerd.packing.PageTable;
import dev.assetmanagerd.packing.WrittenFile;
import dev.assetmanagerd.set.v1.Pack;
import dev.assetmanagerd.set.v1.SetFile;
import dev.assetmanagerd.storage.blob.Sha256;
import dev.assetmanagerd.storage.cache.CacheFullException;
import dev.assetmanagerd.storage.file.DiskFailure;
import dev.assetmanagerd.storage.file.SparseCrc;
import dev.assetmanagerd.storage.place.DiffCopy;
import dev.assetmanagerd.storage.place.Diffs;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.util.List;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Packs one file of a pending save as a layer on its parent, and keeps the stack of layers short.
 * If anything about the parent is in doubt, it stores the whole file. Each object writes once.
 */
final class LayerPacker {
  private static final Logger log = LoggerFactory.getLogger(LayerPacker.class);

  /** A resume downloads at most this multiple of the file's data. */
  private static final double MAX_STORED = 1.67;

  /** Above this, a merge would only briefly put off storing the whole file. */
  private static final double MAX_STORED_AFTER_MERGE = 1.4;

  /** A merge leaves as much space free as it may write, up to this. */
  private static final long MAX_HEADROOM_BYTES = 1L << 30;

  /** What the optional merges of all running uploads may write. */
  private static final AtomicLong MERGING_BYTES = new AtomicLong();

  private final PendingFile file;
  private final PendingFiles files;
  private final PageTables tables;
  private final KnownSet parentSet;
  private final List<SetFile> set;
  private final long sizeBytes;
  private final Set<Path> drafts = ConcurrentHashMap.newKeySet();
  private long claimedBytes;

  LayerPacker(PendingFile file) {
    this.file = file;
    this.files = file.files();
    this.tables = file.journal().tables();
    this.parentSet = file.journal().current(file.entry().getParent());
    this.set = file.entry().getContent().getVariant().getFilesList();
    this.sizeBytes =
        KnownSets.file(file.entry().getContent(), file.name()).orElseThrow().getSizeBytes();
  }

  /**
   * Writes the packs, in place of earlier ones.
   *
   * @param parent the parent's file, if the cluster has all its members
   */
  Pack write(Optional<SetFile> parent) throws IOException {
    try {
      // A file that has shrunk starts anew, or its old pages would come back when it grows.
      Optional<PackDraft> layer =
          parent.isPresent() && parent.get().getSizeBytes() <= sizeBytes
              ? tryTwice(() -> writeOn(parent.get()))
              : Optional.empty();
      PackDraft draft =
          layer.isPresent()
              ? layer.get()
              : draft(
                  readAll(LayerStack.EMPTY, Optional.empty(), file.name()),
                  SetFile.getDefaultInstance());
      return draft.install(files, file.name());
    } finally {
      drafts.remove(file.path(Form.PACKING)); // the next attempt needs the reserved space
      drafts.remove(files.path(PackFiles.tableOf(file.name()), Form.PACKING));
      drafts.forEach(DurableFiles::discard);
    }
  }

  private interface Attempt {
    Optional<PackDraft> run() throws IOException;
  }

  /**
   * The cache quarantines what the first round finds damaged, so the second fetches or computes it
   * again.
   */
  private Optional<PackDraft> tryTwice(Attempt attempt) throws IOException {
    try {
      Optional<PackDraft> first = attempt.run();
      return first.isPresent() ? first : attempt.run();
    } catch (CacheFullException | NoSuchFileException | StatusRuntimeException e) {
      log.warn(
          "{} of snapshot {} is packed without its parent: {}",
          file.name(),
          file.entry().getSet().getId(),
          e.getMessage());
      return Optional.empty();
    }
  }

  private Optional<PackDraft> writeOn(SetFile parent) throws IOException {
    LayerWriter.Written layer;
    try (PageTables.Held known = parentTable(parent).orElse(null)) {
      Optional<LayerStack> below =
          known == null ? Optional.empty() : stackOf(parent, known.table());
      if (known == null || below.isEmpty()) {
        return Optional.empty();
      }
      layer = writeChanges(below.get(), known.table());
    } catch (BadTableException e) {
      tables.discardIfDamaged(parent);
      return Optional.empty();
    }
    try {
      return Optional.of(compact(layer, parent));
    } catch (IOException e) {
      // No space was reserved for it, and the next save can make up for it.
      if (hasTooManyMembers(layer.stack())
          || DiskFailure.of(e, files.directory(), 0) != DiskFailure.NO_SPACE) {
        throw e;
      }
      return Optional.of(draft(layer, parent));
    } finally {
      MERGING_BYTES.addAndGet(-claimedBytes);
      claimedBytes = 0;
    }
  }

  private Optional<PageTables.Held> parentTable(SetFile parent) throws IOException {
    Files.deleteIfExists(files.path(PackFiles.tableOf(file.name()), Form.RESERVE));
    Optional<PageTables.Held> cached = tables.find(parent);
    return cached.isPresent()
        ? cached
        : withMembers(
            parent,
            Manifests.checksums(parent).size(),
            held ->
                tables.findOrBuild(
                    parent,
                    parent.hasPack()
                        ? Packs.open(parent, held.paths())
                        : Layers.of(held.paths().get(0)),
                    held));
  }

  private Optional<LayerStack> stackOf(SetFile parent, PageTable table) throws IOException {
    LayerStack base = LayerStack.ofBase(parent, table.dataBytes());
    if (!Manifests.isLayered(parent)) {
      return Optional.of(base);
    }
    // The generations only guide merges, so the pack is not read just to verify them.
    boolean plainBase = base.plainBase() && !parent.getPack().getBaseChecksum().isEmpty();
    return withMembers(parent, 1, top -> LayeredPack.read(top.paths().get(0)))
        .map(pack -> new LayerStack(plainBase, pack.stack().generations()))
        .filter(stack -> stack.members() == base.members())
        .map(stack -> isFirstSaveOfFork() ? stack.forked() : stack);
  }

  /** The cluster makes the first head of a fork, so no agent has published that set. */
  private boolean isFirstSaveOfFork() {
    return parentSet.getMarksCount() > 0
        && Sha256.isDigest(parentSet.getMarks(0))
        && parentSet.getInfo().getPublication().isEmpty();
  }

  private interface MemberReader<T> {
    Optional<T> read(HeldBlobs members) throws IOException;
  }

  /** Reads the parent's topmost members. Empty if one of them was damaged. */
  private <T> Optional<T> withMembers(SetFile parent, int count, MemberReader<T> reader)
      throws IOException {
    try (HeldBlobs held = new HeldBlobs(tables.cache())) {
      for (String checksum : Manifests.checksums(parent).subList(0, count)) {
        held.add(
            new Sha256(checksum),
            file.journal()
                .durableSets()
                .holdBase(KnownSets.member(parentSet, checksum), sizeBytes));
      }
      try {
        return reader.read(held);
      } catch (IOException e) {
        if (held.areIntact() && !(e instanceof BadPackException)) {
          throw e;
        }
        return Optional.empty();
      }
    }
  }

  private LayerWriter.Written writeChanges(LayerStack below, PageTable known) throws IOException {
    Optional<DiffCopy> diff = file.exactDiff();
    if (diff.isPresent()) {
      try {
        LayerWriter.Written layer =
            writer(below, file.name())
                .write(scan(Layers.unchanged().with(diff.get()), Optional.of(known), file.name()));
        if (file.hasDiff()) {
          return layer;
        }
      } catch (IOException e) {
        if (file.hasDiff()) {
          throw e;
        }
      }
    }
    return readAll(below, Optional.of(known), file.name());
  }

  private LayerWriter.Written readAll(LayerStack below, Optional<PageTable> known, String draft)
      throws IOException {
    AtomicReference<LayerWriter.Written> last = new AtomicReference<>();
    file.read(
        bytes -> {
          if (below.members() == 0) {
            files.room.freeDisk(Packs.maxBytes(bytes.dataBytes()) - path(draft).toFile().length());
          }
          LayerWriter.Written written = writer(below, draft).write(scan(bytes, known, draft));
          last.set(written);
          return written.file().crc().orElseThrow();
        });
    return Objects.requireNonNull(last.get());
  }

  /** Merges the new layer with some below it, or replaces the whole stack, if either is due. */
  private PackDraft compact(LayerWriter.Written layer, SetFile parent) throws IOException {
    LayerStack stack = layer.stack();
    long dataBytes = layer.file().dataBytes();
    boolean wasteful = stack.pageBytes() > MAX_STORED * dataBytes;
    Optional<LayerStack> below = wasteful ? Optional.of(stack.foundation()) : stack.belowMerge();
    if (below.isEmpty() && !hasTooManyMembers(stack)) {
      return draft(layer, parent);
    }
    PageTable table = PageTable.open(layer.file().table().orElseThrow().path());
    double maxBytes = (wasteful ? MAX_STORED_AFTER_MERGE : MAX_STORED) * dataBytes;
    if (below.isPresent()) {
      long upperBytes = Math.min(dataBytes, stack.pageBytes() - below.get().pageBytes());
      if (!mayRewrite(stack, Packs.maxBytes(upperBytes))) {
        return draft(layer, parent);
      }
      Optional<PackDraft> merged =
          tryTwice(() -> merge(layer, table, parent, below.get(), maxBytes));
      if (merged.isPresent()) {
        return merged.get();
      }
    }
    if (!mayRewrite(stack, Packs.maxBytes(dataBytes) + PageTable.maxBytes(sizeBytes, dataBytes))) {
      return draft(layer, parent);
    }
    return draft(
        readAll(LayerStack.EMPTY, Optional.of(table), PendingFiles.part(file.name(), "whole")),
        parent);
  }

  /** Running guests may share the disk, so a merge that can wait must not fill it. */
  private boolean mayRewrite(LayerStack stack, long bytes) {
    if (hasTooManyMembers(stack)) {
      return true;
    }
    long all = MERGING_BYTES.addAndGet(bytes - claimedBytes);
    claimedBytes = bytes;
    return all + Math.min(all, MAX_HEADROOM_BYTES) <= files.directory().toFile().getUsableSpace();
  }

  /** Empty if a layer was damaged, or the stack would remain too large. */
  private Optional<PackDraft> merge(
      LayerWriter.Written layer, PageTable table, SetFile parent, LayerStack below, double maxBytes)
      throws IOException {
    return withMembers(
        parent,
        Manifests.checksums(parent).size() - below.members(),
        held -> {
          Layers upper =
              Layers.unchanged()
                  .withPacks(held.paths())
                  .withPacks(Lists.reverse(Lists.transform(layer.pieces(), WrittenFile::path)));
          if (layer.stack().pageBytes() > maxBytes
              && below.pageBytes() + Diffs.bytes(upper.data()) > maxBytes) {
            return Optional.empty();
          }
          LayerWriter.Written merged =
              writer(below, PendingFiles.part(file.name(), "merged")).merge(upper, table);
          boolean usable = held.areIntact() && !hasTooManyMembers(merged.stack());
          for (WrittenFile piece : layer.pieces()) {
            usable &= SparseCrc.of(piece.path()) == piece.crc();
          }
          return usable
              ? Optional.of(
                  new PackDraft(merged.describe(parent), merged.pieces(), layer.file().table()))
              : Optional.empty();
        });
  }

  private boolean hasTooManyMembers(LayerStack stack) {
    return stack.isFull() || stack.members() > PackSizes.maxLayers(sizeBytes, set);
  }

  static PackDraft draft(LayerWriter.Written written, SetFile parent) {
    return new PackDraft(written.describe(parent), written.pieces(), written.file().table());
  }

  private LayerWriter writer(LayerStack below, String draft) {
    return new LayerWriter(
        below,
        piece -> path(piece == 0 ? draft : PendingFiles.part(draft, piece)),
        PackSizes.pieceBytes(set));
  }

  private PageScan scan(Layers source, Optional<PageTable> known, String draft) {
    return new PageScan(source, known, Optional.of(path(PackFiles.tableOf(draft))));
  }

  private Path path(String draft) {
    Path path = files.path(draft, Form.PACKING);
    drafts.add(path);
    return path;
  }
}
