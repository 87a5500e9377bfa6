package dev.assetmanagerd.agent.snapshot.journal;

import com.google.common.collect.Sets;
import dev.assetmanagerd.agent.snapshot.inventory.Findings;
import dev.assetmanagerd.agent.v1.KnownSet;
import dev.assetmanagerd.agent.v1.Publication;
import dev.assetmanagerd.agent.v1.PublicationOrBuilder;
import dev.assetmanagerd.call.ApiErrors;
import dev.assetmanagerd.manifest.HostFacts;
import dev.assetmanagerd.manifest.SnapshotRequests;
import dev.assetmanagerd.set.v1.CheckSnapshotResponse;
import dev.assetmanagerd.set.v1.CreateSetRequest;
import dev.assetmanagerd.set.v1.GetSetResponse;
import dev.assetmanagerd.set.v1.PublishSnapshotRequest;
import dev.assetmanagerd.set.v1.SnapshotDetails;
import dev.assetmanagerd.set.v1.Vm;
import dev.assetmanagerd.storage.blob.Sha256;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/** Says which snapshot comes from which. Ids can be used twice, so they never decide that. */
public record Lineage(SnapshotJournal journal) {
  /** Names a set and those that it comes from, as {@code CreateSetRequest.ancestors} does. */
  public List<String> ancestry(KnownSet set) {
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

  /** The saves under an earlier claim do not count. */
  public static boolean isOfSameVm(CreateSetRequest one, CreateSetRequest other) {
    return one.hasVm()
        && one.getVm().getName().equals(other.getVm().getName())
        && one.getClaim() == other.getClaim();
  }

  /** Warns of what a publish takes from its VM by leaving it out. */
  public static Optional<String> dropped(PublishSnapshotRequest request, KnownSet parent) {
    Vm before = parent.getInfo().getVm();
    if (!request.hasVm()) {
      return Optional.of(before.getName())
          .filter(name -> !name.isEmpty())
          .map(
              name ->
                  Findings.quoting(
                      "this snapshot names no VM, so the VM %s stays at an older one", name));
    }
    List<String> dropped = new ArrayList<>();
    if (before.getKeep() > 1 && request.getVm().getKeep() == 0) {
      dropped.add("its keep of " + before.getKeep() + " with the older snapshots");
    }
    if (before.getTtlSeconds() > 0 && request.getVm().getTtlSeconds() == 0) {
      dropped.add("its ttl");
    }
    Sets.difference(parent.getInfo().getLabelsMap().keySet(), request.getLabelsMap().keySet())
        .forEach(key -> dropped.add("the label " + ApiErrors.quoted(key)));
    Sets.difference(
            parent.getVariant().getRequiresMap().keySet(), request.getRequiresMap().keySet())
        .stream()
        .filter(
            key ->
                key.startsWith(HostFacts.LABEL)
                    || (key.equals(HostFacts.MONITOR) && request.getMonitor().isEmpty()))
        .forEach(key -> dropped.add("the requirement " + ApiErrors.quoted(key)));
    return dropped.isEmpty() || !before.getName().equals(request.getVm().getName())
        ? Optional.empty()
        : Optional.of(
            "the VM loses "
                + String.join(", ", dropped)
                + ", because this publish does not repeat that; \"vm save\" needs no repetition");
  }

  /** The revision of a VM that the descendants of a set have seen; 0 for none. */
  public static long seen(KnownSet set, String vm) {
    return set.getInfo().getVm().getName().equals(vm) ? set.getInfo().getRevision() : 0;
  }

  /** Describes a new snapshot. One without a VM passes on what its parent knows of its VM. */
  static SnapshotDetails info(CreateSetRequest set, KnownSet parent) {
    return (set.hasVm()
            ? SnapshotDetails.newBuilder()
                .setVm(set.getVm())
                .putAllLabels(set.getLabelsMap())
                .setRevision(set.getSeenRevision())
            : parent.getInfo().toBuilder().clearWarnings())
        .setNote(set.getNote())
        .build();
  }

  /** Why a snapshot can never become its VM's newest: it has lost, or comes from one that has. */
  public Optional<String> lost(PublicationOrBuilder entry) {
    return entry.getContent().getMarksList().stream()
        .flatMap(mark -> journal.find(mark).stream())
        .filter(one -> isOfSameVm(one.getSet(), entry.getSet()))

        // A damaged one may only have been overtaken by its own descendants.
        .filter(one -> !one.getDamaged() || one.getToken().equals(entry.getToken()))
        .map(Publication::getLost)
        .filter(why -> !why.isEmpty())
        .findFirst();
  }

  /** Notes in a new entry what the cluster has said of its VM, and returns its conflict. */
  public Optional<String> place(
      Publication.Builder entry, KnownSet parent, CheckSnapshotResponse verdict) {
    Optional<String> conflict = conflict(entry, verdict);
    if (entry.getSet().getSeenRevision() == 0 && verdict.getRevision() != 0) {
      // A loser has seen nothing of the winner.
      entry.getSetBuilder().setSeenRevision(conflict.isPresent() ? 1 : verdict.getRevision());
    }
    entry
        .setConflict(conflict.isPresent())
        .getContentBuilder()
        .setInfo(info(entry.getSet(), parent));
    return conflict;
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
                        other ->
                            entry.getSet().getClaim() == 0
                                && !other.getConflict()
                                && !SnapshotJournal.comesFrom(entry, other))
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
  public Optional<Publication> newest(List<Publication> pending, GetSetResponse stored) {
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
