package dev.assetmanagerd.agent.snapshot.validate;

import static dev.assetmanagerd.agent.snapshot.inventory.SaveMessages.quoting;
import static dev.assetmanagerd.agent.snapshot.inventory.SaveMessages.rejected;

import dev.assetmanagerd.agent.snapshot.inventory.DirectoryRecords;
import dev.assetmanagerd.agent.snapshot.inventory.KnownSets;
import dev.assetmanagerd.agent.snapshot.inventory.SaveFile;
import dev.assetmanagerd.agent.v1.DirectoryRecord;
import dev.assetmanagerd.agent.v1.DirectoryRecord.Diff;
import dev.assetmanagerd.agent.v1.KnownSet;
import dev.assetmanagerd.call.ApiErrors;
import dev.assetmanagerd.storage.place.Diffs;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.stream.Collectors;

/** Checks that each diff has exactly the changes since the VM's last save. */
record DiffRules(VmHistory history, Findings findings) {
  /** Returns the diffs as the directory's record keeps them, by name. */
  Map<String, Diff> check() {
    return history.input().files().stream()
        .filter(SaveFile::isDiff)
        .collect(Collectors.toMap(SaveFile::name, this::check));
  }

  private Diff check(SaveFile file) {
    String name = file.name();
    DirectoryRecord record = history.record();
    String parent = history.parent().getId();
    String named = history.request().parent();
    if (KnownSets.file(history.parent(), name)
        .filter(old -> old.getSizeBytes() == file.sizeBytes())
        .isEmpty()) {
      throw ApiErrors.invalid(
          "files",
          name,
          "is a diff, so it needs a parent with a file of this name and of "
              + file.sizeBytes()
              + " bytes");
    }
    Diff stale = record.getStaleFilesMap().get(file.source().stamp().getIdentity());
    if (stale != null && covers(file, stale)) {
      throw rejected(
          "files: the diff in %s still has pages of an older snapshot, because the VMM does not truncate an existing file. Take a full snapshot now, and delete that file before each diff",
          file.source().name());
    }
    List<String> bases = bases(file);
    if (!named.isEmpty() && !bases.contains(named)) {
      throw rejected(
          "parent: the diff %s lacks the changes between the given parent %s and the VM's"
              + " last snapshot %s; leave the parent out",
          name, named, parent);
    }
    if (!covers(file, record.getSkippedDiffsOrDefault(name, Diff.getDefaultInstance()))) {
      throw rejected(
          "files: the diff %s lacks pages that the VMM wrote for an earlier save, which"
              + " was not accepted; take a full snapshot",
          name);
    }
    boolean unread = record.getDiffDoubt().equals(DirectoryRecords.UNREAD);
    boolean vouchedFor =
        unread
            ? history.request().assumesConsistency()
            : record.hasPrepared() && named.equals(parent);
    if (!record.getDiffDoubt().isEmpty() && !vouchedFor) {
      findings.doubt(
          name,
          quoting("the diff %s may not be based on %s, because ", name, parent)
              + record.getDiffDoubt()
              + "; take a full snapshot"
              + (unread && history.request().isByOwner()
                  ? ". If this is still the diff of that save, set assume_consistent (--assume-consistent)"
                  : ""));
    }
    return KnownSets.diff(file.data()).addAllParents(bases).build();
  }

  /**
   * The sets since which a diff has all changes. There are several if the VMM adds each diff to the
   * same file.
   */
  private List<String> bases(SaveFile file) {
    KnownSet parent = history.parent();
    List<String> bases = new ArrayList<>(List.of(parent.getId()));
    Diff last = history.record().getLastDiffsOrDefault(file.name(), Diff.getDefaultInstance());
    if (covers(file, last)) {
      last.getParentsList().stream()
          .filter(id -> id.equals(history.origin().getId()) || parent.getHistoryList().contains(id))
          .distinct()
          .forEach(bases::add);
    }
    return bases;
  }

  private static boolean covers(SaveFile file, Diff earlier) {
    return Diffs.without(KnownSets.ranges(earlier), file.data()).isEmpty();
  }
}
