package dev.assetmanagerd.vm.recovery;

import com.google.common.collect.Iterables;
import com.google.common.collect.Lists;
import dev.assetmanagerd.log.v1.DeletedRecord;
import dev.assetmanagerd.log.v1.RecoveryRecord;
import dev.assetmanagerd.log.v1.SetMember;
import dev.assetmanagerd.log.v1.VmRecord;
import dev.assetmanagerd.log.v1.VmVersion;
import dev.assetmanagerd.registry.model.VmVersionVector;
import dev.assetmanagerd.registry.table.vm.VmRows;
import dev.assetmanagerd.vm.v1.VmOptions;
import java.time.Instant;
import java.util.Comparator;
import java.util.List;
import java.util.Map;
import java.util.function.BiPredicate;
import java.util.function.Predicate;
import java.util.stream.IntStream;
import java.util.stream.Stream;

/**
 * Merges two states of a VM. A state replaces its ancestors. If neither descends from the other,
 * one continues, and it keeps every save of the other that it has never seen. Does no I/O.
 */
final class RecoveryRecordMerge {
  /** Orders the saves of one history. Those from below format level 9 have no origin. */
  private static final Comparator<DeletedRecord> OLDEST_FIRST =
      Comparator.<DeletedRecord>comparingLong(save -> save.getSnapshot().getOrigin().getSequence())
          .thenComparingLong(save -> save.getSnapshot().getNumber());

  private RecoveryRecordMerge() {}

  /**
   * Returns one of the arguments if it descends from the other, and otherwise a new state.
   *
   * @param takingBack whether {@code theirs} may come from a cluster that took the store by
   *     mistake. Then it never replaces our saves or our owner
   */
  static RecoveryRecord merge(RecoveryRecord ours, RecoveryRecord theirs, boolean takingBack) {
    if (descends(ours, theirs)) {
      return ours;
    }
    if (descends(theirs, ours) && !takingBack) {
      return theirs;
    }
    Choice choice = choose(ours, theirs, takingBack);
    RecoveryRecord winner = choice.ours() ? ours : theirs;
    RecoveryRecord loser = choice.ours() ? theirs : ours;
    VmVersionVector ancestry = VmVersionVector.of(ours).union(VmVersionVector.of(theirs));
    RecoveryRecord.Builder merged =
        winner.toBuilder()
            .setSequence(ancestry.latest().getSequence())
            .clearAncestry()
            .addAllAncestry(ancestry.stored());
    VmRecord.Builder vm = merged.getRecordBuilder().clearEndedClaims();
    for (long claim : Lists.reverse(endedClaims(winner.getRecord(), loser.getRecord()))) {
      if (claim != vm.getClaim() || !choice.ours()) {
        VmRows.endClaim(vm, claim);
      }
    }
    loser.getRecord().getFormerOwnersList().stream()
        .filter(host -> !winner.getRecord().getFormerOwnersList().contains(host))
        .forEach(vm::addFormerOwners);
    if (vm.getDeleted()) {
      return merged.build();
    }
    vm.setRevision(Math.max(vm.getRevision(), loser.getRecord().getRevision()))
        .setDiverged(
            choice.diverged()
                || vm.getDiverged()
                || (!choice.ours() && ours.getRecord().getDiverged()));
    // A VM inherits nothing from a deleted one of the same name.
    boolean inherits = choice.diverged() || uid(winner).equals(uid(loser));
    if (inherits) {
      retainLonger(vm.getOptionsBuilder(), loser.getRecord().getOptions());
    }
    RecoveryRecord other = choice.diverged() ? withHeadAsCheckpoint(loser) : loser;
    return withSaves(
        merged.build(),
        other,
        save -> (inherits && isCheckpoint(save)) || !hasSeen(winner, save, loser));
  }

  /** The latest first. A VM remembers only a few, so the two sides take turns. */
  private static List<Long> endedClaims(VmRecord one, VmRecord other) {
    return IntStream.range(0, Math.max(one.getEndedClaimsCount(), other.getEndedClaimsCount()))
        .boxed()
        .flatMap(age ->
            Stream.of(one, other)
                .filter(vm -> age < vm.getEndedClaimsCount())
                .map(vm -> vm.getEndedClaims(age)))
        .distinct()
        .toList();
  }

  private static String uid(RecoveryRecord state) {
    return VmRows.uid(state.getName(), state.getRecord());
  }

  /** Either side may have the later options, so take those that delete less. */
  private static void retainLonger(VmOptions.Builder options, VmOptions other) {
    boolean expires = options.getTtlSeconds() != 0 && other.getTtlSeconds() != 0;
    options
        .setKeep(Math.max(options.getKeep(), other.getKeep()))
        .setTtlSeconds(expires ? Math.max(options.getTtlSeconds(), other.getTtlSeconds()) : 0);
  }

  /**
   * @param ours whether our state continues
   * @param diverged whether somebody must confirm that choice before the VM is resumed again
   */
  private record Choice(boolean ours, boolean diverged) {}

  private static Choice choose(RecoveryRecord ours, RecoveryRecord theirs, boolean takingBack) {
    VmRecord our = ours.getRecord();
    VmRecord their = theirs.getRecord();
    boolean weSaved = hasUnseenHead(ours, theirs);
    boolean theySaved = hasUnseenHead(theirs, ours);
    boolean weContinued = weSaved || takingBack || hasUnseenOwner(our, their);
    if (theirs.getSavesCount() == 0) {
      return new Choice(
          (weContinued && !our.getDeleted())
              || hasUnseenSave(ours, theirs)
              || our.getRevision() >= their.getRevision(),
          false);
    }
    if (ours.getSavesCount() == 0) {
      // Whoever deleted the VM did not know of a later save. A new VM of its name is no conflict.
      boolean deleted =
          our.getDeleted()
              && our.getCreatedAt() != 0
              && their.getFirstNumber() <= our.getRevision();
      return hasUnseenSave(theirs, ours)
          ? new Choice(false, deleted || hasUnseenOwner(our, their))
          : new Choice(takingBack || our.getRevision() > their.getRevision(), false);
    }
    boolean theyRun = !our.hasOwner() && !takingBack && hasUnseenOwner(their, our);
    if (isSame(ours.getSaves(0), theirs.getSaves(0))) {
      boolean released = !takingBack && their.getEndedClaimsList().contains(our.getClaim());
      return new Choice(!theyRun && !released, false);
    }
    if (theySaved && !weContinued) {
      return new Choice(false, false);
    }
    return weSaved && !theySaved ? new Choice(true, false) : new Choice(!theyRun, true);
  }

  private static boolean descends(RecoveryRecord later, RecoveryRecord earlier) {
    VmVersion version = VmVersionVector.of(earlier).latest();
    // Without an epoch, a higher sequence number may only mean that there was a recovery.
    return VmVersionVector.of(later).includes(version)
        && (version.getEpoch() != 0
            || later.getRecord().getRevision() >= earlier.getRecord().getRevision());
  }

  private static boolean hasUnseenOwner(VmRecord vm, VmRecord other) {
    return vm.hasOwner()
        && vm.getClaim() != other.getClaim()
        && !other.getEndedClaimsList().contains(vm.getClaim());
  }

  private static boolean hasUnseenHead(RecoveryRecord state, RecoveryRecord other) {
    return state.getSavesCount() > 0 && !hasSeen(other, state.getSaves(0), state);
  }

  /** After an earlier merge, the head may be known to the other side while a checkpoint is not. */
  private static boolean hasUnseenSave(RecoveryRecord state, RecoveryRecord other) {
    return state.getSavesList().stream().anyMatch(save -> !hasSeen(other, save, state));
  }

  /** Whether a state has, or once had, a save of {@code source}. */
  private static boolean hasSeen(RecoveryRecord state, DeletedRecord save, RecoveryRecord source) {
    if (indexOf(state.getSavesList(), save) >= 0) {
      return true;
    }
    if (save.getSnapshot().hasOrigin()) {
      return VmVersionVector.of(state).includes(save.getSnapshot().getOrigin());
    }
    // A save from below format level 9 has only its number.
    return save.getSnapshot().getNumber() <= state.getRecord().getRevision()
        && (state.getAncestryCount() == 0
            || VmVersionVector.of(state).sequenceIn(0) >= VmVersionVector.of(source).sequenceIn(0));
  }

  private static int indexOf(List<DeletedRecord> saves, DeletedRecord save) {
    return Iterables.indexOf(saves, other -> isSame(other, save));
  }

  /** A recovery changes the id of a save if another asset has taken it. */
  private static boolean isSame(DeletedRecord one, DeletedRecord other) {
    String id = one.getAsset().getId();
    String otherId = other.getAsset().getId();
    return one.getAsset().getChecksum().equals(other.getAsset().getChecksum())
        && (id.equals(otherId)
            || id.startsWith(otherId + ".recovered")
            || otherId.startsWith(id + ".recovered"));
  }

  static boolean isCheckpoint(DeletedRecord save) {
    return !save.getSnapshot().getNote().getCheckpoint().isEmpty();
  }

  private static RecoveryRecord withHeadAsCheckpoint(RecoveryRecord state) {
    if (state.getSavesCount() == 0 || isCheckpoint(state.getSaves(0))) {
      return state;
    }
    RecoveryRecord.Builder changed = state.toBuilder();
    DeletedRecord.Builder head = changed.getSavesBuilder(0);
    head.getSnapshotBuilder()
        .getNoteBuilder()
        .setCheckpoint("diverged " + Instant.ofEpochSecond(head.getAsset().getCreatedAt()));
    return changed.build();
  }

  /** Adds saves of another state, as older than those that the VM has. */
  private static RecoveryRecord withSaves(
      RecoveryRecord state, RecoveryRecord source, Predicate<DeletedRecord> wanted) {
    return withSaves(state, source, wanted, (added, listed) -> false);
  }

  /** Adds saves to which a damaged VM can fall back, each ahead of the older ones. */
  static RecoveryRecord withFallbacks(
      RecoveryRecord state, RecoveryRecord source, Predicate<DeletedRecord> wanted) {
    return withSaves(
        state, source, wanted, (added, listed) -> OLDEST_FIRST.compare(added, listed) > 0);
  }

  /**
   * @param goesAhead whether an added save goes ahead of a listed one, other than the head
   */
  private static RecoveryRecord withSaves(
      RecoveryRecord state,
      RecoveryRecord source,
      Predicate<DeletedRecord> wanted,
      BiPredicate<DeletedRecord, DeletedRecord> goesAhead) {
    RecoveryRecord.Builder merged = state.toBuilder();
    Map<SetMember, DeletedRecord> members = RecoverableSaves.byMember(state);
    Map<SetMember, DeletedRecord> offered = RecoverableSaves.byMember(source);
    for (DeletedRecord save : Iterables.filter(source.getSavesList(), wanted::test)) {
      int index = indexOf(merged.getSavesList(), save);
      if (index < 0) {
        int place =
            IntStream.range(1, merged.getSavesCount())
                .filter(listed -> goesAhead.test(save, merged.getSaves(listed)))
                .findFirst()
                .orElse(merged.getSavesCount());
        merged.addSaves(place, save);
        save.getMembersList().forEach(member -> members.computeIfAbsent(member, offered::get));
      } else if (isCheckpoint(save) && !isCheckpoint(merged.getSaves(index))) {
        merged.getSavesBuilder(index).getSnapshotBuilder().setNote(save.getSnapshot().getNote());
      }
    }
    if (merged.getSavesCount() > state.getSavesCount()) {
      renumber(merged.clearMembers().addAllMembers(members.values()));
    }
    return merged.build();
  }

  /** The registry orders saves by their numbers, and takes the highest one for the head. */
  private static void renumber(RecoveryRecord.Builder state) {
    long number = state.getRecord().getFirstNumber() - 1;
    for (DeletedRecord.Builder save : Lists.reverse(state.getSavesBuilderList())) {
      number = Math.max(number + 1, save.getSnapshot().getNumber());
      save.getSnapshotBuilder().setNumber(number);
    }
    state.getRecordBuilder().setRevision(Math.max(number, state.getRecord().getRevision()));
  }
}
