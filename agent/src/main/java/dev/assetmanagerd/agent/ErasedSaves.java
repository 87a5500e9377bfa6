package dev.assetmanagerd.agent;

import com.google.common.collect.ListMultimap;
import com.google.common.collect.Multimaps;
import dev.assetmanagerd.agent.v1.SaveEntry;
import dev.assetmanagerd.set.v1.SnapshotDetails;
import dev.assetmanagerd.vm.v1.Erasure;
import java.util.List;
import java.util.Optional;

/**
 * Says which saves on a host belong to erased VMs, and not to later ones of the same names. Uids,
 * claims and revisions decide that. Erasures from below format level 11 list no uids, and an
 * outdated registry may have erased a VM at a lower revision than the host has seen. So for those
 * the time counts too.
 */
final class ErasedSaves {
  private final ListMultimap<String, Erasure> byName;

  ErasedSaves(List<Erasure> erasures) {
    byName = Multimaps.index(erasures, Erasure::getName);
  }

  /** Whether the cached files of a save must go. */
  boolean include(SnapshotDetails save, long createdAt) {
    return byName.get(save.getVm().getName()).stream()
        .anyMatch(erasure ->
            save.getRevision() < erasure.getRevision()
                || (erasure.getUidsCount() > 0
                    ? erasure.getUidsList().contains(save.getUid())
                    : createdAt < erasure.getErasedAt()));
  }

  /**
   * Whether a pending save of the erasure's name must be discarded.
   *
   * @param claimed the uid of the save's claim, if the host still has that
   */
  static boolean include(Erasure erasure, SaveEntry entry, Optional<String> claimed) {
    if (erasure.getUidsCount() == 0) {
      return includeWithoutUids(erasure, entry, claimed);
    }
    String uid = claimed.orElse(uidOf(entry));
    long claim = entry.getSet().getClaim();
    if (erasure.getUidsList().contains(uid) || erasure.getEndedClaimsList().contains(claim)) {
      return true;
    }
    // The save's uid is not recorded, or the registry has forgotten that earlier VM.
    return claim == 0
        ? mayInclude(erasure, entry)
            || (uid.isEmpty() && entry.getSet().getSeenRevision() == 1 && erasure.getRevision() > 1)
        : mayInclude(erasure, entry) && claimed.isEmpty() && !entry.getLost().isEmpty();
  }

  /**
   * Whether a pending save comes from one that the erasure covers. It can still belong to a later
   * VM that has adopted the directory, or to another cluster's.
   */
  static boolean mayInclude(Erasure erasure, SaveEntry entry) {
    long seen = entry.getSet().getSeenRevision(); // 0 and 1 stand for none
    boolean coversEarlierVms = erasure.getSuccessorCreatedAt() == 0;
    return seen > 1 && seen < erasure.getRevision() && (coversEarlierVms || uidOf(entry).isEmpty());
  }

  private static String uidOf(SaveEntry entry) {
    return entry.getContent().getInfo().getUid();
  }

  private static boolean includeWithoutUids(
      Erasure erasure, SaveEntry entry, Optional<String> claimed) {
    long seen = entry.getSet().getSeenRevision();
    long claim = entry.getSet().getClaim();
    if (seen >= erasure.getRevision()) {
      return entry.getAcceptedAt() <= erasure.getErasedAt()
          && (erasure.getEndedClaimsList().contains(claim)
              || claimed.filter(erasure.getUid()::equals).isPresent());
    }
    if (claim == 0) {
      return seen != 0 || (entry.getConflict() && entry.getAcceptedAt() <= erasure.getErasedAt());
    }
    if (erasure.getEndedClaimsList().contains(claim)) {
      return true;
    }
    // An outdated cluster, or one on the wrong store, may have erased its own VM of this name.
    if (!erasure.getUid().isEmpty()
        && claimed.filter(uid -> !uid.equals(erasure.getUid())).isPresent()) {
      return false;
    }
    // The cluster remembers only the last claims, so the time and its rejection count too.
    return entry.getAcceptedAt() < erasure.getErasedAt()
        || (mayInclude(erasure, entry) && !entry.getLost().isEmpty());
  }
}
