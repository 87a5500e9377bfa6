package dev.assetmanagerd.agent.snapshot.validate;

import com.google.common.base.Ascii;
import com.google.common.collect.Maps;
import dev.assetmanagerd.agent.snapshot.inventory.Findings;
import dev.assetmanagerd.agent.snapshot.inventory.KnownSets;
import dev.assetmanagerd.agent.snapshot.inventory.Offer;
import dev.assetmanagerd.agent.v1.DirectoryRecord;
import dev.assetmanagerd.agent.v1.DirectoryRecord.Placed;
import dev.assetmanagerd.agent.v1.KnownSet;
import dev.assetmanagerd.manifest.FileRole;
import dev.assetmanagerd.manifest.Manifests;
import dev.assetmanagerd.set.v1.Doubt;
import dev.assetmanagerd.set.v1.SetFile;
import dev.assetmanagerd.storage.file.SparseFiles.Data;
import dev.assetmanagerd.storage.place.Diffs;
import java.io.IOException;
import java.util.Collections;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/** Checks that the files of a publish are whole, and from one moment. For one thread. */
public final class MomentCheck {
  /** Finds the parts of a parent's file that are no holes; empty if this host lacks the file. */
  public interface ParentData {
    Optional<List<Data>> of(String name) throws IOException;
  }

  private final Offer offer;
  private final DirectoryRecord record;
  private final KnownSet parent;
  private final Findings findings;
  private final boolean firecracker;

  /**
   * QEMU keeps a VM's memory in a mapped, sparse file. Once resumed, it saves it with the state.
   */
  private final boolean qemu;

  public MomentCheck(VmHistory history) {
    this.offer = history.offer;
    this.record = history.record;
    this.parent = history.parent;
    this.findings = history.findings;
    String monitor = Ascii.toLowerCase(history.monitor());
    this.qemu = monitor.contains("qemu") || isSavedByQemu();
    this.firecracker = monitor.contains("firecracker") && !qemu;
  }

  private boolean isSavedByQemu() {
    return offer.files().stream().anyMatch(Offer.File::ofQemu);
  }

  private boolean isSurelyMemory(Offer.File file) {
    return file.role() == FileRole.MEMORY || (firecracker && offer.memory().contains(file));
  }

  public void run(ParentData parentData) throws IOException {
    for (Offer.File file : offer.files()) {
      Optional<SetFile> old = KnownSets.file(parent, file.name()).filter(SetFile::getSecret);
      checkSize(file, old.map(SetFile::getSizeBytes).orElse(0L));
      if (old.isPresent()
          && old.get().getSizeBytes() == file.source().sizeBytes()
          && mayBeDiff(file)) {
        checkHoles(file, old.get(), parentData.of(file.name()));
      }
    }
    checkAge(
        resumedFrom(),
        "%s is still the file that the VM was resumed from; give the file that the monitor has written as its source",
        true);
    checkAge(
        record.getPublishedMap(),
        "%s is still the file of the last snapshot, but the VM has gone on; let the monitor save again",
        true);
    checkAge(
        record.getOfferedMap(),
        "%s was saved before the VM last wrote to its disk; let the monitor save a full snapshot",
        false);
    for (Doubt doubt : parent.getInfo().getNote().getDoubtsList()) {
      if (!offer.request().getOmitList().contains(doubt.getFile())
          && !isReplaced(doubt.getFile())) {
        findings.doubt(doubt.getFile(), doubt.getReason());
      }
    }
  }

  private void checkSize(Offer.File file, long before) {
    long size = file.source().sizeBytes();
    if (size == 0 && (file.role() == FileRole.STATE || isSurelyMemory(file))) {
      throw Findings.refused(
          "files: %s has 0 bytes; let the monitor save a full snapshot", file.name());
    }
    if (size < before
        && !file.wanted().getFull()
        && !file.wanted().getDiff()
        && (size == 0 || offer.memory().contains(file))) {
      findings.suspect(
          file.name(),
          firecracker && isSurelyMemory(file),
          "%s has shrunk from "
              + before
              + " to "
              + size
              + " bytes; save it again, or mark it as full (--full) if it is whole");
    }
  }

  private boolean mayBeDiff(Offer.File file) throws IOException {
    return !file.wanted().getFull()
        && !file.wanted().getDiff()
        && !isSavedByQemu()
        && (!qemu || offer.memory().contains(file))
        && !(record.hasPrepared() && file.isAsIn(record.getPlacedMap()))
        && file.source().dataBytes() < file.source().sizeBytes();
  }

  /**
   * Firecracker writes every page of a full snapshot, so holes where the parent has data are the
   * sign of a diff. Somebody may have punched a few, though.
   */
  private void checkHoles(Offer.File file, SetFile old, Optional<List<Data>> ofParent)
      throws IOException {
    long data = ofParent.map(Diffs::bytes).orElse(old.getPack().getDataBytes());
    long hidden =
        ofParent.isPresent()
            ? Diffs.bytes(Diffs.without(ofParent.get(), file.source().data()))
            : data - file.source().dataBytes();
    boolean most = hidden > data / 2;
    if (most || (offer.memory().contains(file) && (hidden > 0 || ofParent.isEmpty()))) {
      findings.suspect(
          file.name(),
          most && isSurelyMemory(file) && !qemu,
          "%s has holes where its parent has data, as a diff has; set diff, or full if the holes are zeros");
    }
  }

  /** The files of the snapshot that the VM was resumed from; none if it was booted. */
  private Map<String, Placed> resumedFrom() {
    if (record.hasPrepared()) {
      return Maps.filterKeys(
          record.getPlacedMap(),
          name ->
              KnownSets.file(record.getPrepared(), name)
                  .filter(file -> file.getSecret() && !Manifests.isInherited(file))
                  .isPresent());
    }
    // Without a record of the prepare, only a link to the parent's file is known to be old.
    Map<String, Placed> links = new HashMap<>();
    for (Offer.File file : offer.files()) {
      if (KnownSets.file(parent, file.name())
          .filter(old -> !Manifests.isInherited(old))
          .isPresent()) {
        links.put(
            file.name(),
            file.source().hasOtherLinks() ? file.stamp() : Placed.getDefaultInstance());
      }
    }
    return links;
  }

  /**
   * Looks for memory or state that is as it was at an earlier moment, beside files that are not.
   *
   * @param accepted false if the caller may only have mended one file of that moment
   */
  private void checkAge(Map<String, Placed> then, String problem, boolean accepted) {
    List<Offer.File> changed =
        offer.files().stream()
            .filter(file -> file.role() != FileRole.BOOT && !file.isAsIn(then))
            .filter(file -> then.containsKey(file.name()) || file.role() != FileRole.DISK)
            .toList();
    boolean onlyDisks = changed.stream().allMatch(file -> file.role() == FileRole.DISK);
    if (changed.stream().noneMatch(file -> then.containsKey(file.name()))
        || !(accepted || onlyDisks)) {
      return;
    }
    List<Offer.File> memory = offer.memory();
    List<Offer.File> state = offer.with(FileRole.STATE);
    boolean oldState = !state.isEmpty() && Collections.disjoint(state, changed);
    if (!memory.isEmpty()
        && Collections.disjoint(memory, changed)
        && (!qemu || onlyDisks || oldState)) {
      findings.suspect(
          memory.get(0).name(),
          oldState || firecracker || (onlyDisks && isSurelyMemory(memory.get(0))),
          problem);
    } else if (oldState) {
      findings.suspect(state.get(0).name(), isSavedByQemu(), problem);
    }
  }

  /** Whether the snapshot has this file, and it owes nothing to the parent's. */
  private boolean isReplaced(String name) throws IOException {
    for (Offer.File file : offer.files()) {
      if (file.name().equals(name) || Offer.sourceOf(file.wanted()).equals(name)) {
        return file.wanted().getFull()
            || KnownSets.file(parent, file.name()).isEmpty()
            || (!file.wanted().getDiff()
                && file.source().sizeBytes() > 0
                && (qemu || file.isNewTo(record))
                && !(offer.memory().contains(file) && mayBeDiff(file)));
      }
    }
    return false;
  }
}
