package dev.assetmanagerd.agent.snapshot;

import dev.assetmanagerd.agent.v1.KnownSet;
import dev.assetmanagerd.agent.v1.Publication;
import dev.assetmanagerd.agent.v1.PublicationOrBuilder;
import dev.assetmanagerd.manifest.SnapshotRequests;
import dev.assetmanagerd.set.v1.CheckSnapshotResponse;
import dev.assetmanagerd.set.v1.CreateSetRequest;
import dev.assetmanagerd.set.v1.GetSetResponse;
import dev.assetmanagerd.set.v1.SnapshotDetails;
import dev.assetmanagerd.storage.blob.Sha256;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/** Says which snapshot comes from which. Ids can be used twice, so they never decide that. */
record Lineage(SnapshotJournal journal) {
  /** Names a set and those that it comes from, as {@code CreateSetRequest.ancestors} does. */
  List<String> ancestry(KnownSet set) {
    List<String> names = new ArrayList<>();
    for (int i = 0; i < set.getMarksCount(); i++) {
      String mark = set.getMarks(i);
      names.add(
          set.getHistory(i)
              + "@"
              + (Sha256.isDigest(mark)
                  ? mark
                  : journal
                      .find(mark)
                      .filter(Publication::hasDurable)
                      .map(entry -> entry.getDurable().getChecksum())
                      .orElseGet(() -> SnapshotRequests.markOf(mark))));
    }
    return names;
  }

  /** The revision of a VM that the descendants of a set have seen; 0 for none. */
  static long seen(KnownSet set, String vm) {
    return set.getInfo().getVm().getName().equals(vm) ? set.getInfo().getRevision() : 0;
  }

  /** Describes a new snapshot. One without a VM passes on what its parent knows of its VM. */
  static SnapshotDetails info(CreateSetRequest set, KnownSet parent) {
    return (set.hasVm()
            ? SnapshotDetails.newBuilder().setVm(set.getVm()).setRevision(set.getSeenRevision())
            : parent.getInfo().toBuilder())
        .setNote(set.getNote())
        .build();
  }

  /** Why a snapshot can never become its VM's newest: it has lost, or comes from one that has. */
  Optional<String> lost(PublicationOrBuilder entry) {
    return entry.getContent().getMarksList().stream()
        .flatMap(mark -> journal.find(mark).stream())
        .filter(one -> one.getSet().getVm().getName().equals(entry.getSet().getVm().getName()))
        .map(Publication::getLost)
        .filter(why -> !why.isEmpty())
        .findFirst();
  }

  /** Why a new snapshot is not expected to become its VM's newest. */
  Optional<String> conflict(PublicationOrBuilder entry, CheckSnapshotResponse verdict) {
    // Below format level 8, the cluster does not recognise a parent that is just landing.
    boolean reliable = verdict.getRevision() != 0 || entry.getParent().getPublication().isEmpty();
    return Optional.of(verdict.getConflict())
        .filter(why -> reliable && !why.isEmpty())
        .or(() -> lost(entry))
        .or(
            () ->
                journal.pendingOf(entry.getSet().getVm().getName()).stream()
                    .filter(
                        other -> !other.getConflict() && !SnapshotJournal.comesFrom(entry, other))
                    .findFirst()
                    .map(
                        other ->
                            Findings.quoting(
                                "the VM has the pending snapshot %s, and this one does not come from it",
                                other.getSet().getId())));
  }

  /**
   * Returns the pending snapshot that will be a VM's newest.
   *
   * @param stored the cluster's newest; empty if it has none, or is away
   */
  Optional<Publication> newest(List<Publication> pending, GetSetResponse stored) {
    return pending.stream()
        .filter(entry -> lost(entry).isEmpty())
        .filter(
            entry ->
                stored.hasAsset()
                    ? comesFrom(entry, stored)
                    : pending.stream()
                        .noneMatch(
                            other ->
                                other.getConflict() && SnapshotJournal.comesFrom(entry, other)))
        // They are uploaded in this order, so the first of two siblings wins.
        .reduce((newest, next) -> SnapshotJournal.comesFrom(next, newest) ? next : newest);
  }

  private boolean comesFrom(Publication entry, GetSetResponse stored) {
    String id = stored.getAsset().getId();
    List<String> names = ancestry(entry.getContent());
    return names.contains(id + "@" + stored.getAsset().getChecksum())
        || (stored.hasSnapshot()
            ? names.contains(id + "@" + stored.getSnapshot().getPublication())
            : !entry.getConflict()
                && journal
                    .pending(id)
                    .filter(landing -> SnapshotJournal.comesFrom(entry, landing))
                    .isPresent());
  }
}
