package dev.assetmanagerd.agent.save.pack;

import com.google.common.collect.Lists;
import dev.assetmanagerd.agent.save.inventory.JournalMessages;
import dev.assetmanagerd.agent.save.journal.PendingSaveFile;
import dev.assetmanagerd.agent.save.journal.PendingSaveFiles;
import dev.assetmanagerd.base.DiskSpace;
import dev.assetmanagerd.host.files.BlobsInUse;
import dev.assetmanagerd.manifest.Manifests;
import dev.assetmanagerd.packing.LayerStack;
import dev.assetmanagerd.packing.LayerWriter;
import dev.assetmanagerd.packing.LayeredFile;
import dev.assetmanagerd.packing.Packs;
import dev.assetmanagerd.packing.PageHashTable;
import dev.assetmanagerd.packing.UnflushedFile;
import dev.assetmanagerd.set.v1.Pack;
import dev.assetmanagerd.set.v1.PackLayer;
import dev.assetmanagerd.set.v1.SetFile;
import dev.assetmanagerd.storage.file.SparseCrc;
import dev.assetmanagerd.storage.place.DiffRanges;
import java.io.IOException;
import java.io.InterruptedIOException;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * The ways to store a file's new layer: as it is, merged with some below it, or as the whole file.
 * Each is written when it is asked for, and one that fails gives way to the unmerged layer. For one
 * thread.
 */
final class LayerMergeOptions {
  private static final Logger log = LoggerFactory.getLogger(LayerMergeOptions.class);

  /** A resume downloads at most this multiple of the file's data. */
  private static final double MAX_STORED = 1.67;

  /** Above this, a merge would only briefly put off storing the whole file. */
  private static final double MAX_STORED_AFTER_MERGE = 1.4;

  /** A merge leaves as much space free as it may write, up to this. */
  private static final long MAX_HEADROOM_BYTES = 1L << 30;

  private final LayerPacker packer;
  private final PendingSaveFile file;
  private final SetFile parent;
  private final LayerWriter.Written layer;
  private final LayerStack stack;
  private final long dataBytes;
  private @Nullable TemporaryPacks due;
  private Optional<TemporaryPacks> whole = Optional.empty();

  LayerMergeOptions(
      LayerPacker packer, PendingSaveFile file, SetFile parent, LayerWriter.Written layer) {
    this.packer = packer;
    this.file = file;
    this.parent = parent;
    this.layer = layer;
    this.stack = layer.stack();
    this.dataBytes = layer.file().dataBytes();
  }

  boolean buildsOnParent() {
    return stack.members() > layer.pieces().size();
  }

  private boolean mustMerge() {
    return buildsOnParent() && packer.hasTooManyMembers(stack);
  }

  /** The smallest upload: the layer alone, unless the format allows no further member. */
  TemporaryPacks smallest() throws IOException {
    return mustMerge() ? due() : TemporaryPacks.of(layer, parent);
  }

  /** What keeps resumes quick, without uploading a page again too often. */
  TemporaryPacks due() throws IOException {
    if (due == null) {
      due = writeDue().orElse(TemporaryPacks.of(layer, parent));
    }
    return due;
  }

  private boolean isWasteful() {
    return buildsOnParent() && stack.pageBytes() > MAX_STORED * dataBytes;
  }

  private Optional<TemporaryPacks> writeDue() throws IOException {
    Optional<LayerStack> below =
        isWasteful() ? Optional.of(stack.foundation()) : stack.belowMerge();
    if (below.isEmpty()) {
      return mustMerge() ? whole() : Optional.empty();
    }
    Optional<TemporaryPacks> merged =
        merge(
            "merged",
            below.get(),
            (isWasteful() ? MAX_STORED_AFTER_MERGE : MAX_STORED) * dataBytes);
    return merged.isPresent() ? merged : whole();
  }

  /**
   * Stands in for a whole file that is due, if merging the upper layers frees a quarter of them.
   */
  Optional<TemporaryPacks> upperLayers() throws IOException {
    long upperBytes = stack.pageBytes() - stack.foundation().pageBytes();
    return whole.isPresent()
        ? merge("upper", stack.foundation(), stack.pageBytes() - upperBytes / 4.0)
        : Optional.empty();
  }

  Optional<TemporaryPacks> whole() throws IOException {
    if (whole.isEmpty()) {
      whole =
          rewrite(
              Packs.maxBytes(dataBytes) + layer.file().table().orElseThrow().sizeBytes(),
              () ->
                  Optional.of(
                      TemporaryPacks.of(
                          packer.readAll(
                              LayerStack.EMPTY,
                              Optional.of(table()),
                              PendingSaveFiles.part(file.name(), "whole")),
                          parent)));
    }
    return whole;
  }

  /** The likely size of {@link #whole}, if it compresses as the present members do. */
  long estimateWhole() {
    double ratio =
        (double) storedBytes(layer.describe(parent), List.of()) / Math.max(1, stack.pageBytes());
    return Math.min(Packs.maxBytes(dataBytes), (long) (ratio * dataBytes));
  }

  /** The size of all members of one of the drafts, except those with these ids. */
  long storedBytes(Pack pack, List<String> except) {
    long bytes = pack.getSizeBytes();
    for (PackLayer below : pack.getLayersList()) {
      bytes += except.contains(below.getAssetId()) ? 0 : below.getSizeBytes();
    }
    return pack.getBaseId().isEmpty() || except.contains(pack.getBaseId())
        ? bytes
        : bytes
            + JournalMessages.member(
                    file.journal().current(file.entry().getParent()), pack.getBaseChecksum())
                .getSizeBytes();
  }

  private PageHashTable table() throws IOException {
    return PageHashTable.open(layer.file().table().orElseThrow().path());
  }

  /** Running guests may share the disk, so a merge that can wait must not fill it. */
  private Optional<TemporaryPacks> rewrite(long bytes, LayerPacker.Attempt<TemporaryPacks> attempt)
      throws IOException {
    DiskSpace disk = file.files().reservations.disk();
    if (mustMerge()) {
      try (DiskSpace _ = disk.take(bytes)) {
        return attempt.run();
      }
    }
    try (DiskSpace space = disk.tryTake(bytes + Math.min(bytes, MAX_HEADROOM_BYTES)).orElse(null)) {
      return space == null ? Optional.empty() : attempt.run();
    } catch (InterruptedIOException e) {
      throw e;
    } catch (IOException e) {
      log.warn(
          "{} of save {} is stored without a merge: {}",
          file.name(),
          file.entry().getSet().getId(),
          e.toString());
      return Optional.empty();
    }
  }

  /** Empty if a layer was damaged, or the stack would keep more than so many bytes. */
  private Optional<TemporaryPacks> merge(String draft, LayerStack below, double maxBytes)
      throws IOException {
    int members = Manifests.checksums(parent).size() - below.members();
    return rewrite(
        Packs.maxBytes(Math.min(dataBytes, stack.pageBytes() - below.pageBytes())),
        () ->
            LayerPacker.tryTwice(
                file,
                () ->
                    packer.withMembers(
                        parent, members, held -> merge(draft, below, maxBytes, held))));
  }

  private Optional<TemporaryPacks> merge(
      String draft, LayerStack below, double maxBytes, BlobsInUse held) throws IOException {
    LayeredFile upper =
        LayeredFile.unchanged()
            .withPacks(held.paths())
            .withPacks(Lists.reverse(Lists.transform(layer.pieces(), UnflushedFile::path)));
    if (stack.pageBytes() > maxBytes
        && below.pageBytes() + DiffRanges.bytes(upper.data()) > maxBytes) {
      return Optional.empty();
    }
    LayerWriter.Written merged =
        packer
            .writer(
                below,
                PendingSaveFiles.part(file.name(), draft),
                stack.pageBytes() - below.pageBytes())
            .merge(upper, table(), file.threads());
    boolean usable = held.areIntact() && !packer.hasTooManyMembers(merged.stack());
    for (UnflushedFile piece : layer.pieces()) {
      usable &= SparseCrc.of(piece.path()) == piece.crc();
    }
    return usable
        ? Optional.of(
            new TemporaryPacks(merged.describe(parent), merged.pieces(), layer.file().table()))
        : Optional.empty();
  }
}
