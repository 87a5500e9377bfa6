package dev.assetmanagerd.agent.snapshot.capture;

import com.google.common.collect.Iterables;
import dev.assetmanagerd.agent.snapshot.inventory.KnownSets;
import dev.assetmanagerd.agent.snapshot.inventory.Offer;
import dev.assetmanagerd.agent.snapshot.journal.EarlyPack;
import dev.assetmanagerd.agent.snapshot.journal.JournalFiles;
import dev.assetmanagerd.agent.snapshot.journal.ParentFile;
import dev.assetmanagerd.agent.snapshot.journal.PendingFiles;
import dev.assetmanagerd.agent.snapshot.journal.PendingFiles.Form;
import dev.assetmanagerd.agent.snapshot.journal.SnapshotJournal;
import dev.assetmanagerd.agent.snapshot.upload.UploadAttempt;
import dev.assetmanagerd.agent.snapshot.validate.MomentCheck;
import dev.assetmanagerd.agent.snapshot.validate.VmHistory;
import dev.assetmanagerd.agent.v1.KnownSet;
import dev.assetmanagerd.agent.v1.Publication;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.call.Answers;
import dev.assetmanagerd.call.ApiErrors;
import dev.assetmanagerd.client.CallFailure;
import dev.assetmanagerd.manifest.Manifests;
import dev.assetmanagerd.manifest.SettingsFile;
import dev.assetmanagerd.manifest.SnapshotRequests;
import dev.assetmanagerd.packing.BadPackException;
import dev.assetmanagerd.packing.Layers;
import dev.assetmanagerd.packing.Packs;
import dev.assetmanagerd.set.v1.SetFile;
import dev.assetmanagerd.set.v1.SnapshotFile;
import dev.assetmanagerd.storage.cache.CacheFullException;
import dev.assetmanagerd.storage.cache.LocalBlob;
import dev.assetmanagerd.storage.file.SparseFiles;
import dev.assetmanagerd.storage.file.SparseFiles.Data;
import dev.assetmanagerd.storage.place.Diffs;
import dev.assetmanagerd.storage.place.VmFile;
import dev.assetmanagerd.storage.place.VmFiles;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import java.io.EOFException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.NoSuchFileException;
import java.nio.file.Path;
import java.time.Duration;
import java.util.HashMap;
import java.util.LinkedHashMap;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;
import java.util.Set;

/**
 * Takes the files of one snapshot from a VM's directory, while the VM is paused. For one thread.
 */
public final class SnapshotCopy implements AutoCloseable {
  /** How long a paused VM waits for room, while no upload ends. */
  private static final Duration ROOM_TIMEOUT = Duration.ofSeconds(3);

  /** The journal keeps the ranges of a diff in memory. */
  private static final int MAX_RANGES = 50_000;

  private final SnapshotJournal journal;
  private final VmFiles directory;
  private final VmHistory history;
  private final PendingFiles files;
  private final Publication.Builder entry;
  private final Map<String, SetFile> taken = new LinkedHashMap<>();
  private final Map<String, VmFile> toCopy = new LinkedHashMap<>();
  private final Set<Asset> members = new LinkedHashSet<>();

  /** For each new file, the most data that it can have. */
  private final Map<String, Long> dataBytes = new HashMap<>();

  /** For each diff, what it is laid over. */
  private final Map<String, ParentFile> parents = new HashMap<>();

  /**
   * @param entry has the request, and gets the content
   */
  public SnapshotCopy(
      SnapshotJournal journal,
      VmFiles directory,
      VmHistory history,
      PendingFiles files,
      Publication.Builder entry) {
    this.journal = journal;
    this.directory = directory;
    this.history = history;
    this.files = files;
    this.entry = entry;
  }

  /**
   * Decides which files the snapshot has, and links what it takes from its parent. Copies nothing.
   */
  public void choose() throws IOException {
    for (SnapshotFile wanted : entry.getRequest().getFilesList()) {
      add(wanted, directory.file(Offer.sourceOf(wanted)));
    }
    new MomentCheck(history).run(this::dataOfParent);
    for (SetFile file : history.origin.getVariant().getFilesList()) {
      boolean readOnlyDisk = !file.getShared() && !history.isWritable(file);
      if (!history.isMentioned(file.getName()) && (Manifests.isInherited(file) || readOnlyDisk)) {
        inherit(file);
      }
    }
    // The VM has it as a disk, so it cannot resume without it.
    Optional<VmFile> settings = directory.find(SettingsFile.NAME);
    if (settings.isPresent()
        && !taken.containsKey(SettingsFile.NAME)
        && !history.isMentioned(SettingsFile.NAME)) {
      addNew(SetFile.newBuilder().setName(SettingsFile.NAME), settings.get());
    }
    history.checkLeftOut(taken.keySet());
    entry
        .setParent(history.parent)
        .getContentBuilder()
        .addAllMembers(members)
        .addAllProofs(history.origin.getProofsList())
        .addAllHistory(
            Iterables.limit(history.parent.getHistoryList(), SnapshotRequests.MAX_ANCESTORS - 1))
        .addAllMarks(
            Iterables.limit(history.parent.getMarksList(), SnapshotRequests.MAX_ANCESTORS - 1))
        .getVariantBuilder()
        .addAllFiles(taken.values());

    long zeros =
        toCopy.keySet().stream()
            .mapToLong(name -> file(name).getSizeBytes() - dataBytes(name))
            .sum();
    if (!UploadAttempt.isPacked(entry)) {
      Packs.warningOfZeros(zeros).ifPresent(history.findings::remark);
    }
  }

  private Optional<List<Data>> dataOfParent(String name) throws IOException {
    try (ParentFile old = journal.asParent(history.parent, name, false).orElse(null)) {
      return old == null ? Optional.empty() : Optional.of(old.layers().data());
    } catch (BadPackException | NoSuchFileException e) {
      return Optional.empty(); // a damaged parent must not stop a full snapshot
    }
  }

  public long dataBytes(String name) {
    return dataBytes.getOrDefault(name, 0L);
  }

  private SetFile file(String name) {
    return Objects.requireNonNull(taken.get(name));
  }

  private void add(SnapshotFile wanted, VmFile source) throws IOException {
    String name = wanted.getName();
    Optional<SetFile> prepared =
        KnownSets.file(history.origin, name).filter(file -> !file.getAssetId().isEmpty());
    if (prepared.isPresent() && isUnchangedLink(wanted, source)) {
      refer(prepared.get(), wanted.getShared());
      return;
    }
    addNew(SetFile.newBuilder().setName(name).setShared(wanted.getShared()), source);
    if (wanted.getDiff()) {
      addDiff(name, source);
    }
  }

  /** Without a record, the bytes decide. */
  private boolean isUnchangedLink(SnapshotFile wanted, VmFile source) throws IOException {
    if (!source.hasOtherLinks()) {
      return false;
    }
    if (history.isAsPrepared(wanted.getName(), source)
        && !history.record.getPlacedOrThrow(wanted.getName()).getWritable()) {
      return true;
    }
    try (LocalBlob blob = journal.hold(history.origin, wanted.getName())) {
      return source.hasBytesOf(blob.path());
    }
  }

  private void addNew(SetFile.Builder file, VmFile source) throws IOException {
    source.requireNoOtherLinks();
    taken.put(file.getName(), file.setSizeBytes(source.sizeBytes()).setSecret(true).build());
    toCopy.put(file.getName(), source);
    dataBytes.put(file.getName(), source.dataBytes());
  }

  private void addDiff(String name, VmFile source) throws IOException {
    if (KnownSets.file(history.parent, name)
        .filter(old -> old.getSizeBytes() == source.sizeBytes())
        .isEmpty()) {
      throw ApiErrors.invalid(
          "files",
          name,
          "is a diff, so it needs a parent with a file of this name and of "
              + source.sizeBytes()
              + " bytes");
    }
    source.findExactHoles();
    history.addDiff(name, source.data());
    boolean sincePrepare = history.record.hasPrepared() && history.record.getSequence() == 0;
    try {
      Optional<ParentFile> here = journal.asParent(history.parent, name, true);
      here.ifPresent(old -> parents.put(name, old));
      if (here.isPresent()
          && PendingFiles.holds(() -> here.get().layers().sizeBytes() == source.sizeBytes())) {
        here.get().linkInto(entry, files, name);
      } else {
        Optional.ofNullable(parents.remove(name)).ifPresent(ParentFile::close);
        link(history.parent, name, sincePrepare);
        parents.put(name, ParentFile.of(files.held(files.path(name, Form.LINK)), Optional.empty()));
      }
    } catch (StatusRuntimeException e) {
      if (CallFailure.of(e).isNodeFailure()
          || e.getStatus().getCode() == Status.Code.RESOURCE_EXHAUSTED) {
        throw e;
      }
      throw ApiErrors.failedPrecondition(
          "files: the diff %s needs the bytes of its parent %s; publish a full snapshot: %s"
              .formatted(
                  ApiErrors.quoted(name),
                  ApiErrors.quoted(history.parent.getId()),
                  e.getStatus().getDescription()));
    }
    ParentFile old = Objects.requireNonNull(parents.get(name));
    entry.putDiffs(name, KnownSets.diff(old.rangesWith(source.data())).build());
    dataBytes.put(
        name, Math.min(source.sizeBytes(), source.dataBytes() + old.layers().dataBytes()));
  }

  /** Takes the file that the VM has, which may differ from that of its set. */
  private void inherit(SetFile file) throws IOException {
    String name = file.getName();
    boolean shared = !history.isWritable(file);
    Optional<VmFile> own = directory.find(name);
    if (own.isPresent()
        && (!shared
            || (history.record.hasPrepared()
                && !history.isAsPrepared(name, own.get())
                && !isUnchangedLink(SnapshotFile.newBuilder().setName(name).build(), own.get())))) {
      addNew(SetFile.newBuilder().setName(name).setShared(shared).setInherited(shared), own.get());
    } else if (shared) {
      refer(file.toBuilder().setInherited(true).build(), true);
    }
  }

  private void refer(SetFile file, boolean shared) throws IOException {
    link(history.origin, file.getName(), true);
    // The last snapshot has another member if it had to upload these bytes again.
    Map<String, String> ids = new HashMap<>();
    for (KnownSet set : List.of(history.parent, history.origin)) {
      set.getMembersList().stream()
          .filter(member -> Manifests.checksums(file).contains(member.getChecksum()))
          .forEach(
              member -> {
                if (ids.putIfAbsent(member.getChecksum(), member.getId()) == null) {
                  members.add(member);
                }
              });
    }
    taken.put(
        file.getName(),
        Manifests.withIds(file, ids).toBuilder().setShared(shared).clearExtendToBytes().build());
  }

  /**
   * Links the plain bytes of a set's file.
   *
   * @param prepared whether the directory has got this very file, which helps if the cache lacks it
   */
  private void link(KnownSet set, String name, boolean prepared) throws IOException {
    Path link = files.path(name, Form.LINK);
    Optional<VmFile> own = directory.find(name);
    try (ParentFile here = journal.asParent(set, name, true).orElse(null)) {
      if (here != null && here.diff().isEmpty() && here.links().containsKey(Form.LINK)) {
        here.linkInto(entry, files, name);
        return;
      } else if (prepared && own.isPresent() && history.isAsPrepared(name, own.get())) {
        if (!own.get().linkTo(link) && !own.get().cloneTo(link)) {
          files.room.freeDisk(own.get().dataBytes());
          own.get().copyTo(link);
        }
      } else {
        try (LocalBlob fetched = journal.hold(set, name)) {
          Files.createLink(link, fetched.path());
        }
      }
    }
    entry.putLinkedNanos(name, PendingFiles.modifiedNanos(link));
    journal.checksum(set, name).ifPresent(checksum -> files.expect(name, Form.LINK, checksum));
  }

  /** Copies the new files, and keeps room for their merges and packs. */
  public void copy() throws IOException {
    for (var file : toCopy.entrySet()) {
      Answers.checkAwaited();
      copy(file.getKey(), file.getValue());
      files.recount();
    }
    for (VmFile file : toCopy.values()) {
      file.requireUnchanged();
    }
    long merged = entry.getDiffsMap().keySet().stream().mapToLong(this::dataBytes).sum();
    if (merged > 0 && !UploadAttempt.isPacked(entry)) {
      grow(merged);
    }
    for (var file : toCopy.entrySet()) {
      reserve(file.getKey(), file.getValue());
    }
  }

  /**
   * Without this space, pending snapshots could fill the disk so that none of them can leave it.
   */
  private void reserve(String name, VmFile source) throws IOException {
    boolean reserved;
    if (entry.containsDiffs(name)) {
      reserved =
          UploadAttempt.isPacked(entry)
              ? files.tryReserve(name, Form.PACKING, Packs.maxBytes(bytesToPack(name)))
              : files.tryReserve(name, Form.RESERVE, dataBytes(name));
    } else {
      long bytes = SparseFiles.dataBytes(files.path(name, Form.PLAIN));
      // A reflink also has the zeros that the monitor has written.
      boolean tight = Packs.maxBytes(bytes) > files.directory().toFile().getUsableSpace();
      reserved =
          !UploadAttempt.isPacked(entry)
              || files.tryReserve(
                  name, Form.PACKING, Packs.maxBytes(tight ? source.nonZeroBytes() : bytes));
    }
    if (!reserved) {
      throw JournalFiles.noRoom(files.directory());
    }
  }

  /**
   * A pack has all changes since its base. If those are more than half of the file, it has no base.
   */
  private long bytesToPack(String name) throws IOException {
    List<Data> own = KnownSets.ranges(entry.getDiffsOrThrow(name));
    return journal
        .changesSinceBase(history.parent, name)
        .map(earlier -> Diffs.bytes(Diffs.union(own, earlier)))
        .filter(changed -> changed <= dataBytes(name) / 2)
        .orElse(dataBytes(name));
  }

  /** In a burst, each upload that ends makes room for the next pause. */
  private void grow(long bytes) throws IOException {
    while (true) {
      long ends = journal.ends();
      try {
        files.room.grow(bytes, ROOM_TIMEOUT);
        return;
      } catch (CacheFullException e) {
        if (journal.ends() == ends || e.reason() == CacheFullException.Reason.LARGER_THAN_CACHE) {
          throw e;
        }
        Answers.checkAwaited();
      }
    }
  }

  /** Monitors write the zeros of unused memory. Those must not displace anything that VMs need. */
  private void copy(String name, VmFile source) throws IOException {
    ParentFile old = parents.get(name);
    Form form = old == null ? Form.PLAIN : Form.DIFF;
    Path target = files.path(name, form);
    if ((old == null || old.diff().isEmpty())
        && source.cloneTo(target)
        && files.room.hasPlentyFor(source.dataBytes())
        && files.room.tryGrow(source.dataBytes())) {
      files.expect(name, form, source.crc()); // the page cache has the source, but not the clone
      return;
    }
    Files.deleteIfExists(target);
    if (old != null) {
      copyDiff(name, source, source.data(), old);
    } else if (!(UploadAttempt.isPacked(entry) && copyAsDiff(name, source))) {
      grow(files.room.isFree(source.dataBytes()) ? source.dataBytes() : source.nonZeroBytes());
      if (UploadAttempt.isPacked(entry) && KnownSets.file(history.parent, name).isEmpty()) {
        EarlyPack.tryStart(files, name, source);
      }
      files.expect(name, form, source.copyTo(target));
    }
  }

  private void copyDiff(String name, VmFile source, List<Data> changes, ParentFile old)
      throws IOException {
    long bytes = Diffs.bytes(old.rangesWith(changes));
    grow(
        files.room.isFree(bytes)
            ? bytes
            : Math.min(bytes, bytes - Diffs.bytes(changes) + source.nonZeroBytes()));
    files.expect(
        name, Form.DIFF, source.copyRangesTo(files.path(name, Form.DIFF), changes, old.diff()));
  }

  /** Comparing is quicker than writing and flushing. Returns false if the parent does not help. */
  private boolean copyAsDiff(String name, VmFile source) throws IOException {
    if (KnownSets.file(history.parent, name)
        .filter(old -> old.getSizeBytes() == source.sizeBytes())
        .isEmpty()) {
      return false;
    }
    try (ParentFile old = journal.asParent(history.parent, name, false).orElse(null)) {
      if (old == null) {
        return false;
      }
      Layers before;
      Layers.Changes changes;
      try {
        before = old.layers();
        changes = Layers.of(source.whole()).changesSince(before);
      } catch (BadPackException | EOFException | NoSuchFileException e) {
        return false; // a damaged parent must not stop a full snapshot
      }
      List<Data> own = Diffs.atMost(MAX_RANGES, changes.ranges());
      List<Data> all = old.rangesWith(own);
      if (Diffs.bytes(all) > before.dataBytes() / 2 || all.size() > 2 * MAX_RANGES) {
        return false;
      }
      copyDiff(name, source, own, old);
      // Writes through a mapping may leave the times of the file as they are.
      if (Layers.of(source.whole()).crc() != changes.crc()) {
        throw source.changed();
      }
      files.expect(name, Form.PLAIN, changes.crc());
      old.linkInto(entry, files, name);
      entry.putDiffs(name, KnownSets.diff(all).build());
      dataBytes.put(name, Math.min(source.dataBytes(), before.dataBytes() + Diffs.bytes(own)));
      return true;
    }
  }

  @Override
  public void close() {
    parents.values().forEach(ParentFile::close);
  }
}
