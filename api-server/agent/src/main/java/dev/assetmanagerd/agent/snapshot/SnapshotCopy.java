package dev.assetmanagerd.agent.snapshot;

import com.google.common.collect.Iterables;
import dev.assetmanagerd.agent.snapshot.PendingFiles.Form;
import dev.assetmanagerd.agent.v1.DirectoryRecord;
import dev.assetmanagerd.agent.v1.KnownSet;
import dev.assetmanagerd.agent.v1.Publication;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.call.Answers;
import dev.assetmanagerd.call.ApiErrors;
import dev.assetmanagerd.client.CallFailure;
import dev.assetmanagerd.manifest.Manifests;
import dev.assetmanagerd.manifest.SettingsFile;
import dev.assetmanagerd.manifest.SnapshotRequests;
import dev.assetmanagerd.packing.Packs;
import dev.assetmanagerd.set.v1.SetFile;
import dev.assetmanagerd.set.v1.SnapshotFile;
import dev.assetmanagerd.storage.cache.LocalBlob;
import dev.assetmanagerd.storage.file.SparseFiles;
import dev.assetmanagerd.storage.place.DiffCopy;
import dev.assetmanagerd.storage.place.Diffs;
import dev.assetmanagerd.storage.place.VmFile;
import dev.assetmanagerd.storage.place.VmFiles;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.nio.file.Files;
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
final class SnapshotCopy {
  /** How long a paused VM waits for room that fetches or uploads have. */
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

  /**
   * @param entry has the request, and gets the content
   */
  SnapshotCopy(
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
  void choose() throws IOException {
    for (SnapshotFile wanted : entry.getRequest().getFilesList()) {
      add(wanted, directory.file(Offer.sourceOf(wanted)));
    }
    new MomentCheck(history)
        .run(
            name -> {
              try (LocalBlob old = journal.holdIfHere(history.parent, name).orElse(null)) {
                return old == null
                    ? Optional.empty()
                    : Optional.of(SparseFiles.findData(old.path()));
              }
            });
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

  long dataBytes(String name) {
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
    DirectoryRecord.Diff diff = history.addDiff(name, source.data());
    entry.putDiffs(name, diff);
    boolean sincePrepare = history.record.hasPrepared() && history.record.getSequence() == 0;
    try {
      link(history.parent, name, sincePrepare);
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
    dataBytes.put(
        name,
        Math.min(
            source.sizeBytes(),
            source.dataBytes() + SparseFiles.dataBytes(files.path(name, Form.LINK))));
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
   * @param prepared whether the directory has got this very file, which helps if the cache lacks it
   */
  private void link(KnownSet set, String name, boolean prepared) throws IOException {
    Path link = files.path(name, Form.LINK);
    Optional<VmFile> own = directory.find(name);
    try (LocalBlob here = journal.holdIfHere(set, name).orElse(null)) {
      if (here != null) {
        Files.createLink(link, here.path());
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
  void copy() throws IOException {
    for (var file : toCopy.entrySet()) {
      Answers.checkAwaited();
      copy(file.getKey(), file.getValue());
      files.recount();
    }
    for (VmFile file : toCopy.values()) {
      file.requireUnchanged();
    }
    long merged = entry.getDiffsMap().keySet().stream().mapToLong(this::dataBytes).sum();
    if (merged > 0) {
      files.room.grow(merged, ROOM_TIMEOUT);
    }
    for (var file : toCopy.entrySet()) {
      reserve(file.getKey(), file.getValue());
    }
  }

  /**
   * Without this space, pending snapshots could fill the disk so that none of them can leave it.
   */
  private void reserve(String name, VmFile source) throws IOException {
    boolean diff = entry.containsDiffs(name);
    long bytes = diff ? dataBytes(name) : SparseFiles.dataBytes(files.path(name, Form.PLAIN));
    boolean reserved = !diff || files.tryReserve(name, Form.RESERVE, bytes);
    if (reserved && UploadAttempt.isPacked(entry)) {
      // A reflink also has the zeros that the monitor has written.
      boolean tight = !diff && Packs.maxBytes(bytes) > files.directory().toFile().getUsableSpace();
      reserved =
          files.tryReserve(
              name, Form.PACKING, Packs.maxBytes(tight ? source.nonZeroBytes() : bytes));
    }
    if (!reserved) {
      throw JournalFiles.noRoom(files.directory());
    }
  }

  /** Monitors write the zeros of unused memory. Those must not displace anything that VMs need. */
  private void copy(String name, VmFile source) throws IOException {
    Form form = entry.containsDiffs(name) ? Form.DIFF : Form.PLAIN;
    Path target = files.path(name, form);
    if (source.cloneTo(target) && files.room.tryGrow(source.dataBytes())) {
      files.expect(name, form, source.crc()); // the page cache has the source, but not the clone
      return;
    }
    Files.deleteIfExists(target);
    if (UploadAttempt.isPacked(entry) && !entry.containsDiffs(name) && copyAsDiff(name, source)) {
      return;
    }
    files.room.grow(
        files.room.isFree(source.dataBytes()) ? source.dataBytes() : source.nonZeroBytes(),
        ROOM_TIMEOUT);
    files.expect(
        name,
        form,
        form == Form.DIFF ? source.copyRangesTo(target, source.data()) : source.copyTo(target));
  }

  /** Comparing is quicker than writing and flushing. Returns false if the parent does not help. */
  private boolean copyAsDiff(String name, VmFile source) throws IOException {
    if (KnownSets.file(history.parent, name)
            .filter(old -> old.getSizeBytes() == source.sizeBytes())
            .isEmpty()
        || !history.parent.getPublication().isEmpty()) {
      return false;
    }
    try (LocalBlob old = journal.holdIfHere(history.parent, name).orElse(null)) {
      if (old == null) {
        return false;
      }
      long modified = PendingFiles.modifiedNanos(old.path());
      List<SparseFiles.Data> changes = source.changesSince(old.path());
      long changed = Diffs.bytes(changes);
      long before = SparseFiles.dataBytes(old.path());
      if (changed > before / 2
          || changes.size() > MAX_RANGES
          || !files.room.tryGrow(before + 2 * changed)) {
        return false;
      }
      files.room.freeDisk(changed);
      DiffCopy diff = new DiffCopy(files.path(name, Form.DIFF), changes, source.sizeBytes());
      files.expect(name, Form.DIFF, source.copyRangesTo(diff.path(), changes));
      files.expect(name, Form.PLAIN, source.requireSameAs(diff, old.path()));
      Files.createLink(files.path(name, Form.LINK), old.path());
      entry.putLinkedNanos(name, modified).putDiffs(name, KnownSets.diff(changes).build());
      dataBytes.put(name, Math.min(source.sizeBytes(), before + changed));
      return true;
    }
  }
}
