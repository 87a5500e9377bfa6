package dev.assetmanagerd.agent.snapshot.journal;

import dev.assetmanagerd.agent.snapshot.journal.PendingFiles.Form;
import dev.assetmanagerd.base.DurableFiles;
import dev.assetmanagerd.packing.Layers;
import dev.assetmanagerd.packing.PackSizes;
import dev.assetmanagerd.storage.file.SparseFiles;
import dev.assetmanagerd.storage.place.DiffCopy;
import dev.assetmanagerd.storage.place.Diffs;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.util.List;
import java.util.Optional;
import java.util.stream.Stream;

/**
 * Provides a large file of a pending save without reading or copying it, where the cache has
 * reflinks. Thread-safe.
 */
public record PendingClone(PendingFile file) {
  /** Returns a plain file that nobody may write to; empty if the file has to be read. */
  public Optional<Path> find() throws IOException {
    PendingFiles files = file.files();
    if (!files.room.canClone()) {
      return Optional.empty();
    }
    if (!file.isDiff()) {
      Path plain = file.path(file.isInherited() ? Form.LINK : Form.PLAIN);
      return isLargeAndTrusted(plain) ? Optional.of(plain) : Optional.empty();
    }
    synchronized (files) {
      Path clone = file.path(Form.CLONE);
      boolean ready =
          files.trusted.contains(clone) ? file.hasDiff() : PendingFiles.holds(this::patchParent);
      return ready ? Optional.of(clone) : Optional.empty();
    }
  }

  private boolean isLargeAndTrusted(Path path) throws IOException {
    return file.files().trusted.contains(path) && PackSizes.isLarge(SparseFiles.dataBytes(path));
  }

  private boolean patchParent() throws IOException {
    PendingFiles files = file.files();
    Optional<DiffCopy> own = file.exactDiff();
    Optional<List<DiffChain.Step>> earlier = file.chain().steps();
    if (own.isEmpty() || earlier.isEmpty()) {
      return false;
    }
    List<DiffCopy> diffs =
        Stream.concat(earlier.get().stream().map(DiffChain.Step::copy), own.stream()).toList();
    Path parent = file.path(Form.LINK);
    Path clone =
        diffs.stream().allMatch(DiffCopy::hasWholePages) && isLargeAndTrusted(parent)
            ? files.room.newClone(parent).orElse(null)
            : null;
    if (clone == null) {
      return false;
    }
    try {
      for (DiffCopy diff : diffs) {
        files.room.freeDisk(Diffs.bytes(diff.ranges()));
        Layers.patch(clone, diff);
      }
      if (!file.hasDiffs(/* quickly= */ false) || !files.trusted.contains(parent)) {
        return false;
      }
      files.trusted.add(Files.move(clone, file.path(Form.CLONE), StandardCopyOption.ATOMIC_MOVE));
      return true;
    } finally {
      DurableFiles.discard(clone);
    }
  }
}
