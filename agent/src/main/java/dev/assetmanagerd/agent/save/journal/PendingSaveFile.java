package dev.assetmanagerd.agent.save.journal;

import com.google.common.base.Splitter;
import com.google.common.collect.Iterables;
import dev.assetmanagerd.agent.save.inventory.JournalMessages;
import dev.assetmanagerd.agent.save.journal.PendingSaveFiles.Form;
import dev.assetmanagerd.agent.v1.KnownSet;
import dev.assetmanagerd.agent.v1.SaveEntry;
import dev.assetmanagerd.agent.v1.SaveEntry.Checksum;
import dev.assetmanagerd.agent.v1.SaveEntry.Linked;
import dev.assetmanagerd.base.DurableFiles;
import dev.assetmanagerd.call.errors.ApiErrors;
import dev.assetmanagerd.client.ErrorReason;
import dev.assetmanagerd.host.files.SingleUseVmFile;
import dev.assetmanagerd.packing.LayeredFile;
import dev.assetmanagerd.packing.PackThreads;
import dev.assetmanagerd.storage.cache.LocalBlob;
import dev.assetmanagerd.storage.file.SparseCrc;
import dev.assetmanagerd.storage.place.DiffCopy;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.atomic.AtomicBoolean;
import java.util.stream.IntStream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * One file of a pending save. It gives out only the bytes that were accepted: a damaged parent is
 * fetched again, a damaged merge is repeated, and all other damage is DATA_LOSS. The caller retains
 * the files. Thread-safe.
 */
public record PendingSaveFile(
    SaveJournal journal, SaveEntry entry, PendingSaveFiles files, String name) {
  private static final Logger log = LoggerFactory.getLogger(PendingSaveFile.class);
  private static final String NO_PARENT = "its parent's file is damaged, and has no other copy: ";

  public Path path(Form form) {
    return files.path(name, form);
  }

  public PackThreads threads() {
    return journal.packs().threads;
  }

  public boolean isDiff() {
    return entry.containsDiffs(name);
  }

  public boolean isInherited() {
    return !isDiff() && entry.containsLinkedNanos(name);
  }

  DiffChain chain() {
    return new DiffChain(
        files, name, JournalMessages.file(entry.getContent(), name).orElseThrow().getSizeBytes());
  }

  DiffCopy diff() {
    return files.diff(entry, name);
  }

  /**
   * The changes since the parent, if they can be applied to it without reading it. Check {@link
   * #hasDiff} after using them.
   */
  public Optional<DiffCopy> exactDiff() {
    return isDiff() && entry.getDiffsOrThrow(name).getExact()
        ? Optional.of(diff()).filter(DiffCopy::hasWholePages)
        : Optional.empty();
  }

  /** Compares this file with another of its size. */
  public boolean hasBytes(LayeredFile other) throws IOException {
    AtomicBoolean same = new AtomicBoolean();
    read(bytes -> {
      LayeredFile.Changes changes = bytes.changesSince(other, threads());
      same.set(changes.ranges().isEmpty());
      return changes.crc();
    });
    return same.get();
  }

  /** Returns the plain bytes, after reading them once. Merges a diff first. */
  public LocalBlob hold() throws IOException {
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

  /** Like {@link #hold}, but the caller may move a newly merged file into its VM's directory. */
  public LocalBlob holdForVm() throws IOException {
    Path reflink = new PendingFileReflink(this).find().orElse(null);
    if (reflink != null) {
      return files.held(reflink);
    }
    if (!isDiff() || Files.exists(path(Form.PLAIN))) {
      return hold();
    }
    return new SingleUseVmFile(
        writeMerged(),
        left -> {
          if (files.retain()) {
            try {
              keepAsPlain(left);
            } finally {
              files.release();
            }
          }
        });
  }

  /** Reads all bytes of a file, and returns their CRC. */
  public interface Pass {
    int read(LayeredFile bytes) throws IOException;
  }

  private interface Source {
    LayeredFile open() throws IOException;
  }

  /** Repeats a pass over the forms of this file, until one has given it the accepted bytes. */
  public void read(Pass pass) throws IOException {
    read(pass, Optional.empty());
  }

  /**
   * @param output what the pass writes. It is emptied before the parent is merged, or a damaged
   *     chain would fill the disk with one copy for each save
   */
  private void read(Pass pass, Optional<Path> output) throws IOException {
    files.losses.remove(name);
    if (isInherited()) {
      try (LocalBlob plain = hold()) {
        var _ = pass.read(LayeredFile.of(plain.path()));
        recheck(plain.path());
      }
      return;
    }
    if (mayHavePlain()
        && readsAcceptedBytes(pass, () -> LayeredFile.of(path(Form.PLAIN)), this::hasPlain)) {
      return;
    }
    if (!isDiff() || !hasDiff()) {
      throw lost((isDiff() ? "its diff" : "its copy") + " is damaged or missing");
    }
    try (DiffParentFile linked = overLinks().orElse(null)) {
      if (linked != null
          && readsAcceptedBytes(
              pass, linked::layers, () -> hasDiffAndLinks(/* quickly= */ false))) {
        return;
      }
    }
    if (output.isPresent()) {
      Files.write(output.get(), new byte[0]);
    }
    try (LocalBlob parent = fetchParent()) {
      if (!readsAcceptedBytes(
          pass,
          () -> LayeredFile.of(parent.path()).with(diff()),
          () -> hasDiff() && hasParentsBytes(parent.path()))) {
        throw lost("its diff and its parent do not give the accepted bytes");
      }
    }
  }

  /**
   * @param partsAreIntact decides until the CRC of the whole file is known
   */
  private boolean readsAcceptedBytes(
      Pass pass, Source source, PendingSaveFiles.Check partsAreIntact) throws IOException {
    Optional<Integer> whole = files.checksum(name, Form.PLAIN).map(Checksum::getSparseCrc);
    int crc;
    try {
      crc = pass.read(source.open());
    } catch (IOException e) {
      if (PendingSaveFiles.holds(
          whole.isPresent() ? () -> source.open().crc(threads()) == whole.get() : partsAreIntact)) {
        throw e; // the failure was not this file's
      }
      if (whole.isPresent()) {
        var _ = partsAreIntact.run(); // reports the unreadable one
      }
      return false;
    }
    // After a mismatch, checking the parts reports the damaged one.
    boolean right = whole.equals(Optional.of(crc)) || (partsAreIntact.run() && whole.isEmpty());
    if (right) {
      files.expect(name, Form.PLAIN, crc);
    }
    return right;
  }

  /**
   * Returns this file as the parent of a later one; empty if it is damaged.
   *
   * @param checked whether to check its bytes, too
   */
  Optional<DiffParentFile> asParent(boolean checked) throws IOException {
    if (isInherited()) {
      return isLinkUntouched()
          ? Optional.of(DiffParentFile.of(link(name, Form.LINK)))
          : Optional.empty();
    }
    if (checked ? files.trusted.check(path(Form.PLAIN), this::hasPlain) : mayHavePlain()) {
      return Optional.of(DiffParentFile.of(link(name, Form.PLAIN)));
    }
    if (!isDiff()
        || !(checked ? hasDiffAndLinks(/* quickly= */ true) : hasDiffs(/* quickly= */ true))) {
      return Optional.empty();
    }
    // Format level 7 has recorded none, and the later save cannot ask its own parent for it.
    if (isLinkUntouched() && files.checksum(name, Form.LINK).isEmpty()) {
      Optional<Checksum> known = journal.saved().checksum(linkedSet(), name);
      files.expect(
          name,
          Form.LINK,
          known.isPresent()
              ? known.get()
              : PendingSaveFiles.checksumOf(SparseCrc.of(path(Form.LINK))));
    }
    return overLinks();
  }

  private Optional<DiffParentFile> overLinks() throws IOException {
    boolean packed = files.linked(name).getPacked();
    Optional<List<DiffChain.Step>> earlier = chain().steps();
    if (earlier.isEmpty() || !(packed ? Files.exists(path(Form.LINK_PACK)) : isLinkUntouched())) {
      return Optional.empty();
    }
    List<DiffChain.Step> diffs = new ArrayList<>(earlier.get());
    diffs.add(
        new DiffChain.Step(
            diff(),
            files.checksum(name, Form.DIFF).orElse(Checksum.getDefaultInstance()),
            Optional.empty()));
    Optional<Path> clone =
        files.trusted.contains(path(Form.CLONE)) ? Optional.of(path(Form.CLONE)) : Optional.empty();
    List<DiffParentFile.Link> links = new ArrayList<>();
    for (DiffParentFile.Slot slot : slots()) {
      links.add(link(slot.name(), slot.form()));
    }
    return Optional.of(new DiffParentFile(links, packed, diffs, /* linksDiffs= */ false, clone));
  }

  private DiffParentFile.Link link(String slot, Form form) throws IOException {
    Path file = files.path(slot, form);
    boolean trusted = files.trusted.contains(file);
    return new DiffParentFile.Link(files.held(file), files.checksum(slot, form), trusted);
  }

  private List<DiffParentFile.Slot> slots() {
    Linked linked = files.linked(name);
    return IntStream.range(0, linked.getMembers())
        .mapToObj(i -> DiffParentFile.Slot.of(name, linked.getPacked(), i))
        .toList();
  }

  /** Whether its bytes can be restored, because at most those that the store has are damaged. */
  boolean isRestorable() throws IOException {
    return isInherited()
        || (isDiff()
            ? hasDiff() && journal.saved().isRestorable(entry.getParent(), name)
            : hasPlain());
  }

  /** Whether its own diff and the earlier ones are intact. */
  boolean hasDiffs(boolean quickly) throws IOException {
    return hasDiff() && chain().isIntact(quickly);
  }

  private boolean hasDiffAndLinks(boolean quickly) throws IOException {
    boolean intact = hasDiffs(quickly);
    for (DiffParentFile.Slot slot : slots()) {
      Path file = files.path(slot.name(), slot.form());
      PendingSaveFiles.Check check =
          () ->
              slot.form() == Form.LINK
                  ? hasParentsBytes(file)
                  : files.isIntact(slot.name(), slot.form());
      intact = intact && (quickly ? files.trusted.check(file, check) : check.run());
    }
    return intact;
  }

  /** Checks the result of {@link #hold} again after its use, in case it was damaged meanwhile. */
  public void recheck(Path held) throws IOException {
    if (!(isInherited() ? hasParentsBytes(held) : hasPlain())) {
      throw new IOException(held + " has changed while it was read");
    }
  }

  /** Whether the copy, or the merged diff, is there and right. */
  public boolean hasPlain() throws IOException {
    return mayHavePlain() && files.isIntact(name, Form.PLAIN);
  }

  private boolean mayHavePlain() throws IOException {
    // A crash may have come between a merge and the record of its checksum.
    boolean unrecorded =
        files.checksum(name, Form.DIFF).isPresent() && files.checksum(name, Form.PLAIN).isEmpty();
    return !unrecorded && hasExpectedSize(path(Form.PLAIN));
  }

  private boolean hasExpectedSize(Path file) throws IOException {
    return Files.exists(file)
        && Files.size(file)
            == JournalMessages.file(entry.getContent(), name).orElseThrow().getSizeBytes();
  }

  public boolean hasDiff() throws IOException {
    return files.isIntact(name, Form.DIFF) && diff().hasExpectedSize();
  }

  /** Whether the link looks as it did when the save was accepted. Reads no bytes. */
  private boolean isLinkUntouched() throws IOException {
    // The link beneath a disk that has grown is smaller, so its checksum must show a truncation.
    boolean mayBeSmaller = isDiff() && files.checksum(name, Form.LINK).isPresent();
    return (mayBeSmaller ? Files.exists(path(Form.LINK)) : hasExpectedSize(path(Form.LINK)))
        && PendingSaveFiles.modifiedNanos(path(Form.LINK)) == entry.getLinkedNanosOrThrow(name);
  }

  /** The set that describes the linked file. */
  private KnownSet linkedSet() {
    boolean stored =
        !JournalMessages.file(entry.getContent(), name).orElseThrow().getChecksum().isEmpty();
    // With this save's token, the search for another copy would return to this file.
    return stored ? entry.getContent().toBuilder().clearPublication().build() : entry.getParent();
  }

  private boolean hasParentsBytes(Path file) throws IOException {
    // The link beneath a diff may be from an earlier save than its parent.
    Optional<Checksum> expected =
        files
            .checksum(name, Form.LINK)
            .filter(any -> isInherited() || file.equals(path(Form.LINK)))
            .or(() -> journal.saved().checksum(linkedSet(), name));
    return expected.isPresent()
        ? files.matches(file, Form.LINK, expected.get())
        : !file.equals(path(Form.LINK)) || isLinkUntouched();
  }

  private LocalBlob fetchParent() throws IOException {
    // A mismatch makes the cache verify its files, so the second attempt fetches a damaged one.
    for (int attempt = 0; attempt < 2; attempt++) {
      LocalBlob parent = holdParent();
      try {
        if (hasParentsBytes(parent.path())) {
          String id = entry.getSet().getId();
          log.warn("{} of save {} is damaged, so another copy is used", path(Form.LINK), id);
          return parent;
        }
      } catch (IOException | RuntimeException e) {
        parent.close();
        throw e;
      }
      parent.close();
    }
    throw lost("its parent's file is damaged, and the other copy differs too");
  }

  private LocalBlob holdParent() throws IOException {
    if (JournalMessages.file(linkedSet(), name).isEmpty()) {
      throw lost("its copy is damaged or missing");
    }
    try {
      // Otherwise each save of a damaged chain would read all earlier ones again.
      var loss =
          journal.saved().pendingFile(linkedSet(), name).map(one -> one.files.losses.get(name));
      if (loss.isPresent()) {
        throw loss.get();
      }
      return journal.saved().hold(linkedSet(), name);
    } catch (StatusRuntimeException e) {
      throw switch (e.getStatus().getCode()) {
        case NOT_FOUND, DATA_LOSS ->
            lost(
                NO_PARENT
                    + Iterables.getLast(
                        Splitter.on(NO_PARENT)
                            .split(String.valueOf(e.getStatus().getDescription()))));
        default -> e;
      };
    }
  }

  private void merge() throws IOException {
    synchronized (files) {
      if (hasPlain()) {
        return;
      }
      long reserved = path(Form.RESERVE).toFile().length();
      Files.deleteIfExists(path(Form.PLAIN));
      Files.deleteIfExists(path(Form.RESERVE));
      try {
        keepAsPlain(writeMerged());
      } finally {
        if (reserved > 0 && Files.notExists(path(Form.PLAIN))) {
          var _ = files.tryReserve(name, Form.RESERVE, reserved);
        }
      }
    }
    try {
      journal.update(entry, unchanged -> {}); // saves the checksum
    } catch (IOException e) {
      log.warn("a restart would merge {} again: {}", path(Form.DIFF), e.toString());
    }
  }

  /** Writes the plain bytes into a new file. */
  private Path writeMerged() throws IOException {
    Path target = files.reservations.newFile();
    try {
      read(
          bytes -> {
            files.reservations.freeDisk(bytes.dataBytes());
            return bytes.writeTo(target, threads());
          },
          Optional.of(target));
      return target;
    } catch (IOException | RuntimeException e) {
      DurableFiles.discard(target);
      throw e;
    }
  }

  private void keepAsPlain(Path merged) throws IOException {
    try {
      DurableFiles.syncFile(merged);
      DurableFiles.move(merged, path(Form.PLAIN));
    } finally {
      DurableFiles.discard(merged);
    }
    files.recount();
  }

  private StatusRuntimeException lost(String why) {
    StatusRuntimeException loss =
        ErrorReason.SAVE_DAMAGED.error(
            "file %s of snapshot %s in %s is lost: %s"
                .formatted(
                    ApiErrors.quoted(name),
                    ApiErrors.quoted(entry.getSet().getId()),
                    files.directory(),
                    why),
            Map.of("save_id", entry.getSet().getId()));
    files.losses.put(name, loss);
    return loss;
  }
}
