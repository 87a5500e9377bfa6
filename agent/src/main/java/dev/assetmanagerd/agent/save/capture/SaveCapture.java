package dev.assetmanagerd.agent.save.capture;

import com.google.common.collect.Maps;
import dev.assetmanagerd.agent.save.inventory.JournalMessages;
import dev.assetmanagerd.agent.save.inventory.VmDirectoryInventory;
import dev.assetmanagerd.agent.save.journal.CapturedSave;
import dev.assetmanagerd.agent.save.journal.DiffParentFile;
import dev.assetmanagerd.agent.save.journal.JournalFiles;
import dev.assetmanagerd.agent.save.journal.PendingSaveFiles;
import dev.assetmanagerd.agent.save.journal.PendingSaveFiles.Form;
import dev.assetmanagerd.agent.save.journal.SaveJournal;
import dev.assetmanagerd.agent.save.journal.SavedFileLocator;
import dev.assetmanagerd.agent.save.pack.SaveFileEncoding;
import dev.assetmanagerd.agent.save.pack.UploadDiskReservation;
import dev.assetmanagerd.agent.save.validate.PlannedSaveFile;
import dev.assetmanagerd.agent.save.validate.SavePlan;
import dev.assetmanagerd.agent.v1.DirectoryRecord.Diff;
import dev.assetmanagerd.agent.v1.SaveEntry.Checksum;
import dev.assetmanagerd.base.DiskSpace;
import dev.assetmanagerd.host.files.PackResources;
import dev.assetmanagerd.packing.BadPackException;
import dev.assetmanagerd.packing.LayeredFile;
import dev.assetmanagerd.packing.Packs;
import dev.assetmanagerd.storage.cache.CacheFullException;
import dev.assetmanagerd.storage.file.DiskFailure;
import dev.assetmanagerd.storage.file.FileExtents;
import dev.assetmanagerd.storage.file.SparseFiles;
import dev.assetmanagerd.storage.file.SparseFiles.Data;
import dev.assetmanagerd.storage.place.DiffCopy;
import dev.assetmanagerd.storage.place.DiffRanges;
import dev.assetmanagerd.storage.place.VmFile;
import dev.assetmanagerd.storage.place.VmFiles;
import java.io.EOFException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;

/**
 * Copies the files of one save: {@link #linkParents} and {@link #copyWhilePaused} while its guest
 * is paused, and then {@link #copyTheRest}. For one thread.
 */
public final class SaveCapture implements AutoCloseable {
  /** How long a paused VM waits for space in the cache if no upload finishes. */
  private static final Duration SPACE_TIMEOUT = Duration.ofSeconds(3);

  /** The journal keeps the ranges of a diff in memory. */
  private static final int MAX_RANGES = 50_000;

  /** Smaller ranges are quicker to copy than to clone, read back and delete. */
  private static final long MIN_CLONED_RANGE_BYTES = 256 << 10;

  /**
   * @param diff the ranges that were copied; empty if the whole file was
   * @param dataBytes an upper limit for the whole file
   */
  private record Copied(Optional<Diff> diff, long dataBytes) {}

  private final SaveJournal journal;
  private final PackResources packs;
  private final VmFiles directory;
  private final SavePlan plan;
  private final SourceFacts facts;
  private final PendingSaveFiles files;
  private final UploadDiskReservation space;

  // By the names in the save. The sources are those that have yet to be copied.
  private final Map<String, VmFile> sources = new LinkedHashMap<>();
  private final Map<String, DiffParentFile> diffBases = new HashMap<>();
  private final Map<String, Copied> copies = new HashMap<>();

  public SaveCapture(
      SaveJournal journal,
      VmFiles directory,
      SavePlan plan,
      SourceFacts facts,
      PendingSaveFiles files,
      UploadDiskReservation space) {
    this.journal = journal;
    this.packs = journal.packs();
    this.directory = directory;
    this.plan = plan;
    this.facts = facts;
    this.files = files;
    this.space = space;
  }

  /**
   * Links what the save takes from earlier ones. Returns an upper limit of the data in each new
   * file.
   */
  public Map<String, Long> linkParents() throws IOException {
    ParentFileLinker links = new ParentFileLinker(journal, directory, files);
    Map<String, Long> dataBytes = new HashMap<>();
    for (PlannedSaveFile file : plan.files()) {
      if (file.kind() == PlannedSaveFile.Kind.INHERITED) {
        links.linkPlain(plan.origin(), file);
        continue;
      }
      if (file.kind() == PlannedSaveFile.Kind.DIFF) {
        diffBases.put(
            file.name(), links.linkBase(plan.parent(), file, base -> asBase(file.name(), base)));
      }
      VmFile source = directory.file(file.source());
      sources.put(file.name(), source);
      dataBytes.put(file.name(), dataBytes(file.name(), source));
    }
    return Map.copyOf(dataBytes);
  }

  /**
   * A layer needs only the save's own changes. An ordinary pack repeats the earlier ones anyway.
   */
  private DiffParentFile asBase(String name, DiffParentFile parent) {
    return space.encoding(name) == SaveFileEncoding.LAYERS
        ? parent.chained(journal.countPending(plan.parent()))
        : parent;
  }

  private long dataBytes(String name, VmFile source) throws IOException {
    DiffParentFile base = diffBases.get(name);
    return base == null
        ? source.dataBytes()
        : Math.min(source.sizeBytes(), source.dataBytes() + base.layers().dataBytes());
  }

  /** Copies the new files that the guest can change. */
  public void copyWhilePaused() throws IOException {
    flushDisks();
    copy(Maps.filterKeys(sources, name -> !isAmong(name, facts.finished())));
  }

  /** Copies the other new files. */
  public void copyTheRest() throws IOException {
    copy(sources);
  }

  /** Call it when all files are copied. */
  public CapturedSave result() throws IOException {
    Map<String, Diff> diffs = new HashMap<>();
    copies.forEach((name, copy) -> copy.diff().ifPresent(diff -> diffs.put(name, diff)));
    return new CapturedSave(
        plan,
        files,
        Map.copyOf(diffs),
        linkedNanos(),
        Map.copyOf(Maps.transformValues(copies, Copied::dataBytes)));
  }

  /** Also reserves the space that the upload of these files needs. */
  private void copy(Map<String, VmFile> some) throws IOException {
    Map<String, Copied> made = packs.threads.forGuest(() -> copyFiles(some));
    requireUnchanged();
    for (var copy : made.entrySet()) {
      if (!tryReserve(copy.getKey(), copy.getValue())) {
        throw JournalFiles.noSpace(files.directory());
      }
    }
    copies.putAll(made);
    sources.keySet().removeAll(made.keySet());
  }

  /** If space is short, each file returns what it has reserved for zeros before the next begins. */
  private Map<String, Copied> copyFiles(Map<String, VmFile> some) throws IOException {
    long bytes = 0;
    for (VmFile source : some.values()) {
      bytes += source.dataBytes();
    }
    Map<String, Copied> made = new LinkedHashMap<>();
    if (packs.sizes.isLarge(bytes) && files.reservations.hasPlentyFor(bytes) && fitsDisk(bytes)) {
      made.putAll(journal.limits().copying.map(some.keySet(), this::copyFile));
      files.recount();
    } else {
      for (String name : some.keySet()) {
        made.put(name, copyFile(name));
        files.recount();
      }
    }
    return made;
  }

  /**
   * Otherwise a power cut could leave the directory with older disks than this save has, and the
   * next save would store those. A VMM flushes its disks for a snapshot, so this rarely writes
   * anything.
   */
  private void flushDisks() throws IOException {
    for (var source : sources.entrySet()) {
      if (isDisk(source.getKey())) {
        source.getValue().flush();
      }
    }
  }

  private boolean isDisk(String name) {
    return plan.input().vmmFiles().stream().noneMatch(file -> file.name().equals(name));
  }

  private void requireUnchanged() throws IOException {
    for (VmFile source : sources.values()) {
      source.requireUnchanged();
    }
  }

  private Map<String, Long> linkedNanos() throws IOException {
    Map<String, Long> times = new HashMap<>();
    for (PlannedSaveFile file : plan.files()) {
      Path link = files.path(file.name(), Form.LINK);
      if (Files.exists(link)) {
        times.put(file.name(), PendingSaveFiles.modifiedNanos(link));
      }
    }
    return Map.copyOf(times);
  }

  private Copied copyFile(String name) throws IOException {
    requireUnchanged();
    VmFile source = Objects.requireNonNull(sources.get(name));
    DiffParentFile base = diffBases.get(name);
    if (base != null) {
      List<Data> all = base.rangesWith(source.data());
      if (all.size() > Math.max(directory.maxRanges(), source.data().size())) {
        throw new DiffUnusableException(source.tooFragmented());
      }
      if (!base.diffsToCopy().isEmpty()
          || source.dataBytes() < source.data().size() * MIN_CLONED_RANGE_BYTES
          || !tryClone(name, source, Form.DIFF)) {
        copyRanges(name, source, source.whole(), base);
      }
      return new Copied(
          Optional.of(JournalMessages.diff(all).setExact(true).build()), dataBytes(name, source));
    }
    boolean packed = space.encoding(name) != SaveFileEncoding.PLAIN;
    Optional<Copied> unshared = packed ? tryCopyUnshared(name, source) : Optional.empty();
    if (unshared.isPresent()) {
      return unshared.get();
    }
    if (!tryClone(name, source, Form.PLAIN)) {
      Optional<Copied> changes = packed ? tryCopyChanges(name, source) : Optional.empty();
      if (changes.isPresent()) {
        return changes.get();
      }
      long bytes = isFree(source.dataBytes()) ? source.dataBytes() : source.nonZeroBytes();
      try (DiskSpace _ = reserveCopy(name, bytes)) {
        files.expect(name, Form.PLAIN, source.copyTo(files.path(name, Form.PLAIN)));
      }
    }
    files.trusted.add(files.path(name, Form.PLAIN));
    return new Copied(Optional.empty(), source.dataBytes());
  }

  /** The parent's file, if this host has it and the size is still the same. */
  private Optional<DiffParentFile> comparableParent(String name, VmFile source) throws IOException {
    return JournalMessages.file(plan.parent(), name)
            .filter(old -> old.getSizeBytes() == source.sizeBytes())
            .isEmpty()
        ? Optional.empty()
        : journal.saved().asParent(plan.parent(), name, false).map(base -> asBase(name, base));
  }

  /**
   * Copies only the blocks that a file does not share with its reference. A file without one, such
   * as QEMU's memory, is compared with the parent's.
   */
  private Optional<Copied> tryCopyUnshared(String name, VmFile source) throws IOException {
    boolean referenced = isDisk(name) && journal.references().areSupported();
    boolean large = packs.sizes.isLarge(source.dataBytes());
    if (!files.reservations.canClone() || !(referenced || large)) {
      return Optional.empty();
    }
    Optional<Path> reference = journal.references().find(plan.parent(), name);
    Path clone = files.path(name, Form.REFERENCE);
    try (DiffParentFile base =
        (reference.isPresent()
                ? referencedParent(name, source, reference.get())
                : comparableParent(name, source))
            .orElse(null)) {
      Optional<Path> verified = base == null ? Optional.empty() : base.trustedCopy();
      // Cloning first flushes all writes, also those through a mapping. Any later one unshares its
      // block, so the next save has it.
      if (!(referenced || verified.isPresent()) || !source.cloneTo(clone) || base == null) {
        return Optional.empty();
      }
      Optional<List<Data>> written =
          reference.or(() -> verified).flatMap(before -> FileExtents.differences(before, clone));
      if (written.isEmpty() || DiffRanges.without(source.data(), written.get()).isEmpty()) {
        return Optional.empty(); // no block is shared
      }
      List<Data> own = DiffRanges.atMost(MAX_RANGES, written.get());
      List<Data> all = base.rangesWith(own);
      if (all.size() > 2 * MAX_RANGES) {
        return Optional.empty();
      }
      copyRanges(name, source, new DiffCopy(source.whole().path(), own, source.sizeBytes()), base);
      base.linkInto(files, name);
      // If all other blocks are those of the verified parent, nobody needs to patch that.
      if (large
          && verified.isPresent()
          && (Files.isSameFile(verified.get(), reference.orElse(verified.get()))
              || FileExtents.differences(verified.get(), clone).equals(written))) {
        files.trusted.add(Files.createLink(files.path(name, Form.CLONE), clone));
      }
      return Optional.of(
          new Copied(
              Optional.of(JournalMessages.diff(all).setExact(true).build()), source.dataBytes()));
    } finally {
      if (!referenced) {
        Files.deleteIfExists(clone);
      }
    }
  }

  /**
   * What a disk's changes apply to; empty if that is lost. Damage to this host's copy does not
   * matter, because its readers verify it, and then fetch it again.
   */
  private Optional<DiffParentFile> referencedParent(String name, VmFile source, Path reference)
      throws IOException {
    SavedFileLocator saved = journal.saved();
    if (Files.size(reference) > source.sizeBytes()) {
      return Optional.empty();
    }
    Optional<DiffParentFile> base = saved.asParent(plan.parent(), name, true);
    if (base.isEmpty() && saved.isRestorable(plan.parent(), name)) {
      base = saved.asParent(plan.parent(), name, false);
      Optional<Checksum> checksum = saved.checksum(plan.parent(), name);
      if (base.isEmpty() && checksum.isPresent()) {
        return Optional.of(
            DiffParentFile.of(
                new DiffParentFile.Link(files.held(reference), checksum, /* trusted= */ false)));
      }
    }
    return base.map(parent -> asBase(name, parent));
  }

  /**
   * A reflink includes the zeros that a VMM writes for unused memory, so it is used only if space
   * is plentiful.
   */
  private boolean tryClone(String name, VmFile source, Form form) throws IOException {
    Path target = files.path(name, form);
    if (source.cloneTo(target)
        && files.reservations.hasPlentyFor(source.dataBytes())
        && files.reservations.tryGrow(source.dataBytes())) {
      files.expect(name, form, source.crc()); // the page cache has the source, but not the clone
      return true;
    }
    Files.deleteIfExists(target);
    return false;
  }

  private void copyRanges(String name, VmFile source, DiffCopy own, DiffParentFile base)
      throws IOException {
    List<Data> changes = own.ranges();
    long bytes = DiffRanges.bytes(base.rangesWith(changes));
    if (!isFree(bytes)) {
      bytes = Math.min(bytes, bytes - DiffRanges.bytes(changes) + source.nonZeroBytes());
    }
    try (DiskSpace _ = reserveCopy(name, bytes)) {
      files.expect(
          name,
          Form.DIFF,
          own.copyTo(files.path(name, Form.DIFF), base.diffsToCopy()).orElseThrow(source::changed));
    }
  }

  /**
   * Copies only what differs from the parent, because comparing is faster than writing. Empty if
   * that does not pay.
   */
  private Optional<Copied> tryCopyChanges(String name, VmFile source) throws IOException {
    try (DiffParentFile base = comparableParent(name, source).orElse(null)) {
      if (base == null) {
        return Optional.empty();
      }
      LayeredFile before;
      LayeredFile.Changes changes;
      Optional<LayeredFile.Changes> byTable;
      try {
        before = base.layers();
        LayeredFile now = LayeredFile.of(source.whole());
        // Comparing the bytes is slower, but also makes up for damage in the linked files.
        byTable =
            packs.sizes.isLarge(source.dataBytes())
                ? journal
                    .tables()
                    .changesSince(
                        JournalMessages.file(journal.current(plan.parent()), name).orElseThrow(),
                        now)
                : Optional.empty();
        changes = byTable.isPresent() ? byTable.get() : now.changesSince(before, packs.threads);
      } catch (BadPackException | EOFException | NoSuchFileException e) {
        return Optional.empty(); // a damaged parent must not prevent a full snapshot
      } catch (IOException e) {
        if (DiskFailure.of(e) != DiskFailure.IO_ERROR) {
          throw e;
        }
        return Optional.empty(); // nor must an unreadable one
      }
      List<Data> own = DiffRanges.atMost(MAX_RANGES, changes.ranges());
      List<Data> all = base.rangesWith(own);
      if (DiffRanges.bytes(all) > before.dataBytes() / 2 || all.size() > 2 * MAX_RANGES) {
        return Optional.empty();
      }
      copyRanges(name, source, new DiffCopy(source.whole().path(), own, source.sizeBytes()), base);
      // Only writes through a memory mapping may leave the file's times unchanged.
      if (!isAmong(name, facts.unmapped())
          && LayeredFile.of(source.whole()).crc(packs.threads) != changes.crc()) {
        throw source.changed();
      }
      files.expect(name, Form.PLAIN, changes.crc());
      base.linkInto(files, name);
      return Optional.of(
          new Copied(
              Optional.of(JournalMessages.diff(all).setExact(byTable.isPresent()).build()),
              Math.min(source.dataBytes(), before.dataBytes() + DiffRanges.bytes(own))));
    }
  }

  private boolean isAmong(String name, Set<String> sourceNames) {
    return plan.files().stream()
        .anyMatch(file -> file.name().equals(name) && sourceNames.contains(file.source()));
  }

  private boolean tryReserve(String name, Copied copy) throws IOException {
    boolean packed = space.encoding(name) != SaveFileEncoding.PLAIN;
    long bytes = copy.dataBytes();
    if (!packed && copy.diff().isPresent()) {
      grow(bytes); // the diff is merged with its base before the upload
    } else if (packed && copy.diff().isEmpty()) {
      bytes = SparseFiles.dataBytes(files.path(name, Form.PLAIN));
      // Counting the zeros of a reflink costs a read, so it is done only if space is short.
      if (!files.reservations.disk().fits(Packs.maxBytes(bytes))) {
        bytes = Objects.requireNonNull(sources.get(name)).nonZeroBytes();
      }
    }
    if (isSnapshot(name) && !fitsDisk(bytes)) {
      freeSnapshot(Objects.requireNonNull(sources.get(name)));
    }
    return space.tryReserve(name, copy.diff().map(JournalMessages::ranges), bytes);
  }

  /** Whether the agent has had the VMM write a file, and deletes it after the save. */
  private boolean isSnapshot(String name) {
    return plan.input().call().usesVmm()
        && plan.files().stream()
            .anyMatch(file ->
                file.name().equals(name)
                    && file.source().startsWith(VmDirectoryInventory.SNAPSHOT_PREFIX))
        && !isDisk(name);
  }

  /** Empties a snapshot that has been copied, and keeps its space for the pack. */
  private void freeSnapshot(VmFile snapshot) throws IOException {
    files.reservations.disk().add(snapshot.dataBytes());
    snapshot.truncate();
    snapshot.flush();
  }

  /**
   * Reserves the space for a copy, because one that fills the disk would make the writes of running
   * guests fail. Its pack needs as much again, but can take the place of a snapshot.
   */
  private DiskSpace reserveCopy(String name, long bytes) throws IOException {
    grow(bytes);
    long needed = isSnapshot(name) ? bytes : 2 * bytes;
    files.reservations.freeDisk(needed);
    DiskSpace disk = files.reservations.disk();
    return (disk.fits(needed) ? disk.tryTake(bytes) : Optional.<DiskSpace>empty())
        .orElseThrow(() -> JournalFiles.noSpace(files.directory()));
  }

  /** Whether a copy fits without evicting anything. */
  private boolean isFree(long bytes) {
    return files.reservations.isFree(bytes) && fitsDisk(bytes);
  }

  /** The upload of a copy needs as much space again. */
  private boolean fitsDisk(long bytes) {
    return files.reservations.disk().fits(2 * bytes);
  }

  /**
   * Reserves space in the cache. It keeps waiting as long as uploads finish, since each frees some.
   */
  private void grow(long bytes) throws IOException {
    while (true) {
      long ends = journal.ends();
      try {
        files.reservations.grow(bytes, SPACE_TIMEOUT);
        return;
      } catch (CacheFullException e) {
        if (journal.ends() == ends || e.reason() == CacheFullException.Reason.LARGER_THAN_CACHE) {
          throw e;
        }
      }
    }
  }

  @Override
  public void close() {
    diffBases.values().forEach(DiffParentFile::close);
  }
}
