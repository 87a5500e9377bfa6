package dev.assetmanagerd.agent.snapshot.validate;

import static dev.assetmanagerd.agent.snapshot.inventory.Findings.quoting;
import static dev.assetmanagerd.agent.snapshot.inventory.Findings.refused;

import com.google.common.collect.Maps;
import dev.assetmanagerd.agent.snapshot.inventory.DirectoryRecords;
import dev.assetmanagerd.agent.snapshot.inventory.Findings;
import dev.assetmanagerd.agent.snapshot.inventory.KnownSets;
import dev.assetmanagerd.agent.snapshot.inventory.Offer;
import dev.assetmanagerd.agent.v1.DirectoryRecord;
import dev.assetmanagerd.agent.v1.DirectoryRecord.Diff;
import dev.assetmanagerd.agent.v1.DirectoryRecord.Placed;
import dev.assetmanagerd.agent.v1.KnownSet;
import dev.assetmanagerd.manifest.FileRole;
import dev.assetmanagerd.manifest.HostFacts;
import dev.assetmanagerd.manifest.Manifests;
import dev.assetmanagerd.set.v1.PublishSnapshotRequest;
import dev.assetmanagerd.set.v1.SetFile;
import dev.assetmanagerd.set.v1.SnapshotFile;
import dev.assetmanagerd.storage.file.SparseFiles.Data;
import dev.assetmanagerd.storage.place.Diffs;
import dev.assetmanagerd.storage.place.VmFile;
import dev.assetmanagerd.storage.place.VmFiles;
import java.io.IOException;
import java.util.Collection;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.TreeSet;
import java.util.function.Supplier;
import java.util.function.UnaryOperator;
import java.util.stream.Stream;

/**
 * Compares one publish with the record of its directory. It finds the parent, and checks that no
 * file and no diff is missing. For one thread.
 */
public final class VmHistory {
  public final Findings findings = new Findings();
  public final Offer offer;
  public final DirectoryRecord record;

  /** The VM's last snapshot, or else its set. It has no id if there is neither. */
  public final KnownSet parent;

  /** The set whose shared files the VM has. */
  public final KnownSet origin;

  private final PublishSnapshotRequest request;
  private final VmFiles directory;

  private final Map<String, Diff> diffs = new HashMap<>();

  /**
   * @param found the directory's record, which has noted the offer
   * @param current adds what a pending set has got meanwhile
   * @param named resolves the parent that the request names
   */
  public VmHistory(
      Offer offer, DirectoryRecord found, UnaryOperator<KnownSet> current, Supplier<KnownSet> named)
      throws IOException {
    this.offer = offer;
    this.request = offer.request();
    this.directory = offer.directory();
    this.record = isOfThisVm(found) ? found : begin(found, named);
    this.parent = current.apply(record.getLast());
    this.origin = record.hasPrepared() ? current.apply(record.getPrepared()) : parent;
    if (request.hasLease()
        && !request.hasVm()
        && request.getLease().getAcquiredBy().equals(record.getHolder())) {
      findings.remark(
          quoting(
              "the lease has the VM's own holder %s, so ReleaseHolder ends it too",
              record.getHolder()));
    }
  }

  /** Begins the history of a directory that the caller has filled. */
  private DirectoryRecord begin(DirectoryRecord found, Supplier<KnownSet> named)
      throws IOException {
    DirectoryRecord.Builder fresh =
        DirectoryRecords.begin(directory, request.getDirectory())
            .setInstance(found.getInstance())
            .setSequence(found.getSequence())
            .putAllOffered(found.getOfferedMap());
    if (!found.hasLast() || request.getParent().equals(found.getLast().getId())) {
      fresh.putAllSkippedDiffs(found.getSkippedDiffsMap()).setMonitor(found.getMonitor());
    } else {
      fresh.setDiffDoubt(
          quoting("the last snapshot from this directory was %s", found.getLast().getId()));
    }
    if (!request.getParent().isEmpty()) {
      fresh.setLast(named.get());
    } else if (directory.find(Manifests.FILE_NAME).isPresent()
        && !isMentioned(Manifests.FILE_NAME)) {
      findings.doubt(
          Manifests.FILE_NAME,
          "the agent had no record of the set in the directory, so no file is inherited; name the parent, or set.json in omit");
    }
    return fresh.build();
  }

  /** The monitor that the caller has named last. */
  String monitor() {
    return Stream.of(request.getMonitor(), record.getMonitor())
        .filter(text -> !text.isEmpty())
        .findFirst()
        .orElse(parent.getVariant().getRequiresOrDefault(HostFacts.MONITOR, ""));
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
  public boolean isAsPrepared(String name, VmFile file) throws IOException {
    return record.hasPrepared()
        && DirectoryRecords.isSame(
            DirectoryRecords.describe(file), record.getPlacedMap().get(name));
  }

  public boolean isWritable(SetFile file) {
    return (record.hasPrepared() && record.containsPlaced(file.getName()))
        ? record.getPlacedOrThrow(file.getName()).getWritable()
        : !file.getShared();
  }

  /** Whether the request says what to do with a prepared file. */
  public boolean isMentioned(String name) {
    return request.getOmitList().contains(name)
        || request.getFilesList().stream().anyMatch(file -> file.getName().equals(name));
  }

  /** Checks the files of the VM that the snapshot does not have. */
  public void checkLeftOut(Collection<String> taken) throws IOException {
    Set<String> names =
        new TreeSet<>(Maps.filterValues(record.getPlacedMap(), Placed::getWritable).keySet());
    for (String name : directory.names()) {
      if (seemsNeeded(name)) {
        names.add(name);
      }
    }
    origin.getVariant().getFilesList().forEach(file -> names.add(file.getName()));
    parent.getVariant().getFilesList().forEach(file -> names.add(file.getName()));
    request.getFilesList().forEach(file -> names.remove(Offer.sourceOf(file)));
    names.removeIf(name -> taken.contains(name) || isMentioned(name));
    for (String name : names) {
      Optional<VmFile> file = directory.find(name);
      if (record.getPlacedOrDefault(name, Placed.getDefaultInstance()).getWritable()
          && file.isPresent()
          && !isAsPrepared(name, file.get())) {
        throw refused(
            "files: the VM has written to %s, and cannot resume without it; add it to the files, or name it in omit",
            name);
      }
      // Under its own name, the monitor's next save would overwrite a shared file.
      String how =
          name.equals("memory") || FileRole.of(name, false) != FileRole.MEMORY
              ? ""
              : " as the source of the memory";
      findings.doubt(
          name,
          quoting(
              "the snapshot lacks the VM's file %s; add it to the files"
                  + how
                  + ", or name it in omit",
              name));
    }
  }

  /** No set lists a volume beside plain assets, or the files of a VM's first pause. */
  private boolean seemsNeeded(String name) throws IOException {
    Optional<VmFile> file =
        directory.find(name).filter(one -> one.isWritable() && one.sizeBytes() > 0);
    if (file.isEmpty()) {
      return false;
    }
    FileRole role = FileRole.of(name, false);
    return file.get().isOwnDisk()
        || (!record.hasPrepared() && name.endsWith(".ext4"))
        || (role == FileRole.STATE
            && !offer.memory().isEmpty()
            && offer.with(role).isEmpty()
            && offer.with(FileRole.UNKNOWN).isEmpty())
        || (role == FileRole.MEMORY
            && offer.memory().isEmpty()
            && !offer.with(FileRole.STATE).isEmpty());
  }

  /**
   * A diff always belongs onto the last snapshot. If a monitor adds each diff to one file, that
   * file also has all changes since earlier sets, so the caller may name one of those.
   */
  public void addDiff(String name, List<Data> written) {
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
      throw refused(
          "files: the diff %s lacks pages that the monitor has saved for an earlier call, which was not accepted; publish a full snapshot",
          name);
    }
    if (!record.getDiffDoubt().isEmpty()
        && !(record.hasPrepared() && request.getParent().equals(parent.getId()))) {
      findings.doubt(
          name,
          quoting("the diff %s may not belong onto %s, because ", name, parent.getId())
              + record.getDiffDoubt()
              + "; publish a full snapshot");
    }
  }

  private static boolean covers(List<Data> written, Diff earlier) {
    return Diffs.without(KnownSets.ranges(earlier), written).isEmpty();
  }

  /** The record after a publish that was accepted. */
  public DirectoryRecord after(KnownSet published) throws IOException {
    DirectoryRecord.Builder next =
        record.toBuilder()
            .setPath(request.getDirectory())
            .setSequence(record.getSequence() + 1)
            .setLast(published)
            .setMonitor(monitor())
            .putAllPublished(offer.stamps())
            .clearLastDiffs()
            .putAllLastDiffs(diffs);
    for (Offer.File file : offer.files()) {
      if (file.isNewTo(record)) {
        next.removeSkippedDiffs(file.name()).clearDiffDoubt();
      }
    }
    if (!record.hasPrepared()) {
      for (String name : record.getPlacedMap().keySet()) {
        if (directory.find(name).isEmpty()) {
          next.removePlaced(name);
        }
      }
      for (SnapshotFile file : request.getFilesList()) {
        next.putPlaced(
            Offer.sourceOf(file),
            DirectoryRecords.describe(directory.file(Offer.sourceOf(file))).build());
      }
    }
    return next.build();
  }
}
