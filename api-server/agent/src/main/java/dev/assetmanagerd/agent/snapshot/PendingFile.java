package dev.assetmanagerd.agent.snapshot;

import dev.assetmanagerd.agent.snapshot.PendingFiles.Form;
import dev.assetmanagerd.agent.v1.KnownSet;
import dev.assetmanagerd.agent.v1.Publication;
import dev.assetmanagerd.agent.v1.Publication.Checksum;
import dev.assetmanagerd.base.DurableFiles;
import dev.assetmanagerd.call.ApiErrors;
import dev.assetmanagerd.storage.cache.LocalBlob;
import dev.assetmanagerd.storage.file.SparseFiles;
import dev.assetmanagerd.storage.place.DiffCopy;
import dev.assetmanagerd.storage.place.Diffs;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One file of a pending snapshot. It gives out only the bytes that were accepted: a damaged parent
 * is fetched again, a damaged merge is repeated, and all other damage is DATA_LOSS. The caller
 * retains the files. Thread-safe.
 */
record PendingFile(SnapshotJournal journal, Publication entry, PendingFiles files, String name) {
  private static final Logger log = LoggerFactory.getLogger(PendingFile.class);

  Path path(Form form) {
    return files.path(name, form);
  }

  boolean isDiff() {
    return entry.containsDiffs(name);
  }

  boolean isInherited() {
    return !isDiff() && entry.containsLinkedNanos(name);
  }

  DiffCopy diff() {
    return files.diff(entry, name);
  }

  /** Returns the plain bytes, after reading them once. Merges a diff first. */
  LocalBlob hold() throws IOException {
    if (isInherited()) {
      return hasParentsBytes(path(Form.LINK)) ? files.held(path(Form.LINK)) : fetchParent();
    }
    if (isDiff()) {
      merge();
    } else if (!hasPlain()) {
      throw lost("its copy is damaged or missing");
    }
    return files.held(path(Form.PLAIN).toRealPath());
  }

  /** Checks the result of {@link #hold} again after its use, so that no damage falls between. */
  void recheck(Path held) throws IOException {
    if (!(isInherited() ? hasParentsBytes(held) : hasPlain())) {
      throw new IOException(held + " has changed while it was read");
    }
  }

  /** Whether the copy, or the merged diff, is there and right. */
  boolean hasPlain() throws IOException {
    // A crash may have come between a merge and the record of its checksum.
    boolean unrecorded =
        files.checksum(name, Form.DIFF).isPresent() && files.checksum(name, Form.PLAIN).isEmpty();
    return !unrecorded && files.isIntact(name, Form.PLAIN) && hasItsSize(path(Form.PLAIN));
  }

  private boolean hasItsSize(Path file) throws IOException {
    return Files.exists(file)
        && Files.size(file)
            == KnownSets.file(entry.getContent(), name).orElseThrow().getSizeBytes();
  }

  private boolean hasDiff() throws IOException {
    return files.isIntact(name, Form.DIFF)
        && (hasItsSize(path(Form.DIFF))
            || Files.size(path(Form.DIFF)) == Diffs.bytes(diff().ranges()));
  }

  /** Whether the link looks as it did at the pause. Reads no bytes. */
  boolean isLinkUntouched() throws IOException {
    return hasItsSize(path(Form.LINK))
        && PendingFiles.modifiedNanos(path(Form.LINK)) == entry.getLinkedNanosOrThrow(name);
  }

  /** Whether the diff over the link gives the accepted bytes. */
  boolean isRightOverLink() throws IOException {
    Optional<Checksum> whole = files.checksum(name, Form.PLAIN);
    return hasDiff()
        && isLinkUntouched()
        && (whole.isPresent()
            ? whole.get().getSparseCrc() == diff().crcOver(path(Form.LINK))
            : hasParentsBytes(path(Form.LINK)));
  }

  /** The set that describes the linked file. */
  private KnownSet linkedSet() {
    boolean stored =
        !KnownSets.file(entry.getContent(), name).orElseThrow().getChecksum().isEmpty();
    return stored ? entry.getContent() : entry.getParent();
  }

  private boolean hasParentsBytes(Path file) throws IOException {
    Optional<Checksum> expected =
        files.checksum(name, Form.LINK).or(() -> journal.checksum(linkedSet(), name));
    return expected.isPresent()
        ? PendingFiles.matches(file, expected.get())
        : !file.equals(path(Form.LINK)) || isLinkUntouched();
  }

  private LocalBlob fetchParent() throws IOException {
    if (KnownSets.file(linkedSet(), name).isEmpty()) {
      throw lost("its copy is damaged or missing");
    }
    LocalBlob parent;
    try {
      parent = journal.holdVerified(linkedSet(), name);
    } catch (StatusRuntimeException e) {
      throw switch (e.getStatus().getCode()) {
        case NOT_FOUND, DATA_LOSS ->
            lost(
                "its parent's file is damaged, and has no other copy: "
                    + e.getStatus().getDescription());
        default -> e;
      };
    }
    try {
      if (!hasParentsBytes(parent.path())) {
        throw lost("its parent's file is damaged, and the other copy differs too");
      }
    } catch (IOException | RuntimeException e) {
      parent.close();
      throw e;
    }
    log.warn(
        "{} of snapshot {} is damaged, so another copy is used",
        path(Form.LINK),
        entry.getSet().getId());
    return parent;
  }

  private void merge() throws IOException {
    synchronized (files) {
      if (hasPlain()) {
        return;
      }
      if (!hasDiff()) {
        throw lost("its diff is damaged or missing");
      }
      if (!mergeOnto(path(Form.LINK))) {
        try (LocalBlob parent = fetchParent()) {
          if (!mergeOnto(parent.path())) {
            throw lost("its diff and its parent do not give the accepted bytes");
          }
        }
      }
      files.recount();
    }
    try {
      journal.update(entry, unchanged -> {}); // saves the checksum
    } catch (IOException e) {
      log.warn("a restart would merge {} again: {}", path(Form.DIFF), e.toString());
    }
  }

  /** Returns false if that does not give the accepted bytes. */
  private boolean mergeOnto(Path parent) throws IOException {
    if (!hasItsSize(parent)) {
      return false;
    }
    long reserved = path(Form.RESERVE).toFile().length();
    for (Form form : List.of(Form.PLAIN, Form.MERGING, Form.RESERVE)) {
      Files.deleteIfExists(path(form));
    }
    try {
      files.room.freeDisk(SparseFiles.dataBytes(parent));
      int crc = diff().merge(parent, path(Form.MERGING));
      Optional<Checksum> whole = files.checksum(name, Form.PLAIN);
      boolean right =
          whole.isPresent()
              ? whole.get().getSparseCrc() == crc
              : hasDiff() && hasParentsBytes(parent);
      if (right) {
        files.expect(name, Form.PLAIN, crc);
        DurableFiles.syncFile(path(Form.MERGING));
        DurableFiles.move(path(Form.MERGING), path(Form.PLAIN));
      }
      return right && hasPlain();
    } catch (IOException e) {
      if (hasParentsBytes(parent)) {
        throw e;
      }
      return false;
    } finally {
      if (Files.deleteIfExists(path(Form.MERGING))) {
        var unused = files.tryReserve(name, Form.RESERVE, reserved);
      }
    }
  }

  private StatusRuntimeException lost(String why) {
    return ApiErrors.dataLoss(
        "file %s of snapshot %s in %s is lost: %s"
            .formatted(
                ApiErrors.quoted(name),
                ApiErrors.quoted(entry.getSet().getId()),
                files.directory(),
                why));
  }
}
