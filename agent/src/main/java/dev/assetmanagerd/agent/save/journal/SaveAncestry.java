package dev.assetmanagerd.agent.save.journal;

import dev.assetmanagerd.agent.v1.KnownSet;
import dev.assetmanagerd.agent.v1.SaveEntry;
import dev.assetmanagerd.agent.v1.SaveEntryOrBuilder;
import dev.assetmanagerd.manifest.SaveRequestChecks;
import dev.assetmanagerd.set.v1.CheckSnapshotResponse;
import dev.assetmanagerd.set.v1.CreateSetRequest;
import dev.assetmanagerd.set.v1.GetSetResponse;
import dev.assetmanagerd.storage.blob.Sha256;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;

/** Determines the ancestry of saves. Ids can be reused, so it compares checksums and tokens. */
public record SaveAncestry(SaveJournal journal) {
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
                      .filter(SaveEntry::hasDurable)
                      .map(entry -> entry.getDurable().getChecksum())
                      .orElseGet(() -> SaveRequestChecks.markOf(mark))));
    }
    return names;
  }

  /** The saves under an earlier claim do not count. */
  public static boolean isOfSameVm(CreateSetRequest one, CreateSetRequest other) {
    return one.hasVm()
        && one.getVm().getName().equals(other.getVm().getName())
        && one.getClaim() == other.getClaim();
  }

  /** The revision of a VM that the descendants of a set have seen; 0 for none. */
  public static long seen(KnownSet set, String vm) {
    return set.getInfo().getVm().getName().equals(vm) ? set.getInfo().getRevision() : 0;
  }

  /** Why a save can never become its VM's newest: the cluster has rejected it or an ancestor. */
  public Optional<String> lost(SaveEntryOrBuilder entry) {
    return entry.getContent().getMarksList().stream()
        .flatMap(mark -> journal.find(mark).stream())
        .filter(one -> isOfSameVm(one.getSet(), entry.getSet()))

        // A damaged one may only have been overtaken by its own descendants.
        .filter(one -> !one.getDamaged() || one.getToken().equals(entry.getToken()))
        .map(SaveEntry::getLost)
        .filter(why -> !why.isEmpty())
        .findFirst();
  }

  /** Why a new save is not expected to become its VM's newest. */
  Optional<String> conflict(SaveEntryOrBuilder entry, CheckSnapshotResponse verdict) {
    // Below format level 8, the cluster does not recognise a parent that is just being registered.
    boolean reliable = verdict.getRevision() != 0 || entry.getParent().getPublication().isEmpty();
    return Optional.of(verdict.getConflict())
        .filter(why -> reliable && !why.isEmpty())
        .or(() -> lost(entry));
  }

  /**
   * Returns the pending save that will be a VM's newest.
   *
   * @param stored the cluster's newest; empty if it has none, or is away
   */
  public Optional<SaveEntry> newest(List<SaveEntry> pending, GetSetResponse stored) {
    return pending.stream()
        .filter(entry -> lost(entry).isEmpty())
        .filter(entry ->
            stored.hasAsset()
                ? comesFrom(entry, stored)
                : pending.stream()
                    .noneMatch(other -> other.getConflict() && SaveJournal.comesFrom(entry, other)))
        // They are uploaded in this order, so the first of two siblings wins.
        .reduce((newest, next) -> SaveJournal.comesFrom(next, newest) ? next : newest);
  }

  private boolean comesFrom(SaveEntry entry, GetSetResponse stored) {
    String id = stored.getAsset().getId();
    List<String> names = ancestry(entry.getContent());
    return names.contains(id + "@" + stored.getAsset().getChecksum())
        || (stored.hasSnapshot()
            ? names.contains(id + "@" + stored.getSnapshot().getPublication())
            : !entry.getConflict()
                && journal
                    .pending(id)
                    .filter(landing -> SaveJournal.comesFrom(entry, landing))
                    .isPresent());
  }
}
