package dev.assetmanagerd.agent.snapshot;

import com.google.common.base.Ascii;
import com.google.common.collect.Maps;
import dev.assetmanagerd.agent.v1.DirectoryRecord;
import dev.assetmanagerd.agent.v1.DirectoryRecord.Diff;
import dev.assetmanagerd.agent.v1.DirectoryRecord.Placed;
import dev.assetmanagerd.agent.v1.KnownSet;
import dev.assetmanagerd.call.ApiErrors;
import dev.assetmanagerd.manifest.Manifests;
import dev.assetmanagerd.set.v1.PublishSnapshotRequest;
import dev.assetmanagerd.set.v1.SetFile;
import dev.assetmanagerd.set.v1.SnapshotFile;
import dev.assetmanagerd.storage.file.SparseFiles.Data;
import dev.assetmanagerd.storage.place.Diffs;
import dev.assetmanagerd.storage.place.VmFile;
import dev.assetmanagerd.storage.place.VmFiles;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Supplier;
import java.util.stream.Stream;

/**
 * Compares one publish with the record of its directory. It refuses what cannot resume, and warns
 * of what may not. For one thread.
 */
final class VmHistory {
  final List<String> warnings = new ArrayList<>();
  final DirectoryRecord record;

  /** The VM's last snapshot, or else its set. It has no id if there is neither. */
  final KnownSet parent;

  /** The set whose shared files the VM has. */
  final KnownSet origin;

  private final PublishSnapshotRequest request;
  private final VmFiles directory;
  private final String monitor;
  private final Map<String, Diff> diffs = new HashMap<>();

  /**
   * @param named resolves the parent that the request names
   */
  VmHistory(
      PublishSnapshotRequest request,
      VmFiles directory,
      DirectoryRecords records,
      SnapshotJournal journal,
      Supplier<KnownSet> named)
      throws IOException {
    this.request = request;
    this.directory = directory;
    DirectoryRecord found = records.find(directory).orElse(null);
    if (found != null && isOfThisVm(found)) {
      record = found;
    } else {
      DirectoryRecord.Builder fresh = DirectoryRecords.begin(directory, request.getDirectory());
      if (found != null) {
        fresh.setInstance(found.getInstance()).setSequence(found.getSequence());
        if (hasDiff() && !request.getParent().equals(found.getLast().getId())) {
          warn(
              "the last snapshot from this directory was %s; if that was the same VM, the diff has the wrong parent",
              found.getLast().getId());
        }
      }
      if (!request.getParent().isEmpty()) {
        fresh.setLast(named.get());
      } else if (directory.find(Manifests.FILE_NAME).isPresent()) {
        warn(
            "this agent has no record of the set in the directory, so no file is inherited; name the parent");
      }
      record = fresh.build();
    }
    parent = journal.current(record.getLast());
    origin = record.hasPrepared() ? journal.current(record.getPrepared()) : parent;
    monitor =
        Ascii.toLowerCase(
            request.getMonitor().isEmpty() ? record.getMonitor() : request.getMonitor());
    if (request.hasLease()
        && !request.hasVm()
        && request.getLease().getAcquiredBy().equals(record.getHolder())) {
      warn(
          "the lease has the VM's own holder %s, so ReleaseHolder ends it too", record.getHolder());
    }
  }

  private boolean hasDiff() {
    return request.getFilesList().stream().anyMatch(SnapshotFile::getDiff);
  }

  /** A directory that has none of its recorded files was emptied for another VM. */
  private boolean isOfThisVm(DirectoryRecord found) throws IOException {
    boolean any = false;
    for (var placed : found.getPlacedMap().entrySet()) {
      Optional<VmFile> file = directory.find(placed.getKey());
      any |= file.isPresent() && file.get().identity().equals(placed.getValue().getIdentity());
    }
    String named = request.getParent();
    boolean fits =
        named.isEmpty()
            || named.equals(found.getPrepared().getId())
            || found.getLast().getHistoryList().contains(named);
    if (any && !fits && (found.hasPrepared() || hasDiff())) {
      throw refused(
          "parent: the VM in this directory does not come from %s, but from %s; leave the parent out, or use a new directory for another VM",
          named, found.getLast().getId());
    }
    return any && fits;
  }

  /** Whether the directory still has this file as it was prepared. */
  boolean isAsPrepared(String name, VmFile file) throws IOException {
    Placed placed = record.getPlacedOrDefault(name, Placed.getDefaultInstance());
    return record.hasPrepared()
        && placed.getIdentity().equals(file.identity())
        && placed.getModifiedNanos() == file.modifiedNanos();
  }

  boolean isWritable(SetFile file) {
    return (record.hasPrepared() && record.containsPlaced(file.getName()))
        ? record.getPlacedOrThrow(file.getName()).getWritable()
        : !file.getShared();
  }

  static String source(SnapshotFile file) {
    return file.getSource().isEmpty() ? file.getName() : file.getSource();
  }

  /** Whether the request says what to do with a prepared file. */
  boolean isMentioned(String name) {
    return request.getOmitList().contains(name)
        || request.getFilesList().stream().anyMatch(file -> file.getName().equals(name));
  }

  /** Checks the prepared and the published files that the snapshot does not have. */
  void checkLeftOut(Collection<String> taken) throws IOException {
    Set<String> names =
        new TreeSet<>(Maps.filterValues(record.getPlacedMap(), Placed::getWritable).keySet());
    origin.getVariant().getFilesList().forEach(file -> names.add(file.getName()));
    parent.getVariant().getFilesList().forEach(file -> names.add(file.getName()));
    request.getFilesList().forEach(file -> names.remove(source(file)));
    names.removeIf(name -> taken.contains(name) || isMentioned(name));
    for (String name : names) {
      Optional<VmFile> file = directory.find(name);
      if (record.getPlacedOrDefault(name, Placed.getDefaultInstance()).getWritable()
          && file.isPresent()
          && !isAsPrepared(name, file.get())) {
        throw refused(
            "files: the VM has written to %s, and cannot resume without it; publish it, or name it in omit",
            name);
      }
      warn("the snapshot lacks the VM's file %s; publish it, or name it in omit", name);
    }
  }

  /** Checks a snapshot whose only memory is the file that the VM was resumed from. */
  void checkOldMemory(String name) {
    String problem =
        "%s is still the memory that the VM was resumed from; give the file that the monitor has written as its source";
    if (isFirecracker()) {
      throw refused("files: " + problem, name);
    }
    if (!monitor.contains("qemu")) { // a resumed QEMU saves its memory with its state
      warn(problem + ". With QEMU, nothing is missing: --monitor qemu ends this warning", name);
    }
  }

  /** Whether a file with holes may be a diff that the caller has not called one. */
  boolean mayBeDiff(SnapshotFile wanted, VmFile source) throws IOException {
    return !wanted.getFull()
        && !monitor.contains("qemu")
        && source.dataBytes() < source.sizeBytes()
        && KnownSets.file(parent, wanted.getName())
            .filter(old -> old.getSecret() && old.getSizeBytes() == source.sizeBytes())
            .isPresent();
  }

  /**
   * Firecracker writes every page of a full snapshot, so holes where the parent has data are the
   * sign of a diff. Somebody may have punched them, though.
   *
   * @param ofParent empty if this host does not have the parent's file
   */
  void checkHoles(SnapshotFile wanted, VmFile source, Optional<List<Data>> ofParent)
      throws IOException {
    List<Data> data = ofParent.orElse(List.of(new Data(0, source.sizeBytes())));
    long hidden = Diffs.bytes(Diffs.without(data, source.data()));
    boolean most = ofParent.isPresent() && hidden > Diffs.bytes(data) / 2;
    boolean isMemory = isFirecracker() && wanted.getShared();
    String problem =
        "%s has holes where its parent has data, as a diff has; set diff, or full if the holes are zeros";
    if (most && isMemory) {
      throw refused("files: " + problem, wanted.getName());
    }
    if (most || (isMemory && hidden > 0)) {
      warn(problem, wanted.getName());
    }
  }

  private boolean isFirecracker() {
    return monitor.contains("firecracker");
  }

  /**
   * A diff always belongs onto the last snapshot. If a monitor adds each diff to one file, that
   * file also has all changes since earlier sets, so the caller may name one of those.
   */
  Diff addDiff(String name, List<Data> written) {
    Diff.Builder diff = KnownSets.diff(written).addParents(parent.getId());
    Diff last = record.getLastDiffsOrDefault(name, Diff.getDefaultInstance());
    if (covers(written, last)) {
      last.getParentsList().stream()
          .filter(id -> id.equals(origin.getId()) || parent.getHistoryList().contains(id))
          .distinct()
          .forEach(diff::addParents);
    }
    diffs.put(name, diff.build());
    if (!request.getParent().isEmpty() && !diff.getParentsList().contains(request.getParent())) {
      throw refused(
          "parent: the diff %s lacks the changes between %s and the VM's last snapshot %s; leave the parent out",
          name, request.getParent(), parent.getId());
    }
    if (!covers(written, record.getSkippedDiffsOrDefault(name, Diff.getDefaultInstance()))) {
      warn(
          "an earlier diff %s was not accepted, and this one lacks its pages; publish a full snapshot",
          name);
    }
    return diff.build();
  }

  private static boolean covers(List<Data> written, Diff earlier) {
    return Diffs.without(KnownSets.ranges(earlier), written).isEmpty();
  }

  /** The record after a publish that was refused; empty if it stays the same. */
  Optional<DirectoryRecord> afterRefusal() {
    return diffs.isEmpty() || record.getPlacedCount() == 0
        ? Optional.empty()
        : Optional.of(
            record.toBuilder()
                .putAllSkippedDiffs(diffs)
                .putAllSkippedDiffs(record.getSkippedDiffsMap())
                .build());
  }

  /** The record after a publish that was accepted. */
  DirectoryRecord after(KnownSet published) throws IOException {
    DirectoryRecord.Builder next =
        record.toBuilder()
            .setPath(request.getDirectory())
            .setSequence(record.getSequence() + 1)
            .setLast(published)
            .clearSkippedDiffs()
            .clearLastDiffs()
            .putAllLastDiffs(diffs);
    if (!record.hasPrepared()) {
      for (String name : record.getPlacedMap().keySet()) {
        if (directory.find(name).isEmpty()) {
          next.removePlaced(name);
        }
      }
      for (SnapshotFile file : request.getFilesList()) {
        next.putPlaced(
            source(file), DirectoryRecords.describe(directory.file(source(file))).build());
      }
    }
    return next.build();
  }

  private void warn(String text, String... names) {
    warnings.add(quoting(text, names));
  }

  static StatusRuntimeException refused(String text, String... names) {
    return ApiErrors.failedPrecondition(quoting(text, names));
  }

  private static String quoting(String text, String... names) {
    return text.formatted(Stream.of(names).map(ApiErrors::quoted).toArray());
  }
}
