package dev.assetmanagerd.vm.recovery;

import com.google.common.collect.Iterables;
import com.google.common.collect.Lists;
import dev.assetmanagerd.api.v1.AssetStatus;
import dev.assetmanagerd.base.Await;
import dev.assetmanagerd.call.errors.ApiErrors;
import dev.assetmanagerd.call.registry.RegistryAccess;
import dev.assetmanagerd.client.ErrorReason;
import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.log.v1.Outcome;
import dev.assetmanagerd.log.v1.RecoverVm;
import dev.assetmanagerd.log.v1.RecoveryRecord;
import dev.assetmanagerd.log.v1.VmVersion;
import dev.assetmanagerd.model.VmLocationText;
import dev.assetmanagerd.registry.FormatLevels;
import dev.assetmanagerd.registry.command.AssetRecoveryMetadata;
import dev.assetmanagerd.registry.command.ReplacedSaves;
import dev.assetmanagerd.registry.model.VmVersionVector;
import dev.assetmanagerd.registry.table.vm.RecoveryRecordRows;
import dev.assetmanagerd.registry.table.vm.VmRows;
import dev.assetmanagerd.registry.table.vm.VmUidRows;
import dev.assetmanagerd.store.StoreOwnership;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.nio.file.NoSuchFileException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Compares VMs with their recovery records, and brings both up to date. Everything that reads or
 * deletes records does so here, so a record is only deleted after the registry has absorbed it.
 *
 * <p>Normally the names of the files show that the registry descends from all of them, and nothing
 * is read. An instance remembers which blobs it has found, so use it for one task. Thread-safe;
 * blocks.
 */
final class VmReconciliation {
  private static final Logger log = LoggerFactory.getLogger(VmReconciliation.class);

  private static final int ATTEMPTS = 5;
  private static final int NAMES_PER_READ = 256;

  /** How long the node that registered a save usually needs to write its record. */
  private static final Duration WRITE_TIME = Duration.ofMillis(250);

  /**
   * @param thorough whether to read every record and look for every blob
   * @param release whether to free VMs whose owner comes from before the recovery
   * @param skipDamaged whether to quarantine unreadable records
   */
  record Options(boolean dryRun, boolean thorough, boolean release, boolean skipDamaged) {
    static final Options ROUTINE = new Options(false, false, false, false);
    static final Options PREVIEW = new Options(true, false, false, false);
  }

  /**
   * @param absorbed the records that the registry descends from now
   * @param unreadable damaged records that may be newer than the registry
   * @param state of the VM, if its records had to be read
   * @param advanced whether the records had something that the registry lacked
   */
  record Result(
      String name,
      List<RecoveryRecordFiles.Name> absorbed,
      List<RecoveryRecordFiles.Name> unreadable,
      Optional<RecoveryRecord> state,
      boolean advanced) {
    /** The result for a VM whose records did not have to be read. */
    Result(String name, List<RecoveryRecordFiles.Name> absorbed) {
      this(name, absorbed, List.of(), Optional.empty(), false);
    }

    void requireReadable() {
      if (!unreadable.isEmpty()) {
        throw damaged("the recovery record " + unreadable.getFirst().file());
      }
    }
  }

  final String storeId;
  final RecoveryRecordFiles files;
  final Options options;
  private final RegistryAccess registry;
  private final StoreOwnership ownership;
  private final RecoverableSaves saves;

  VmReconciliation(
      RegistryAccess registry, StoreOwnership ownership, RecoverableSaves saves, Options options)
      throws IOException {
    this.registry = registry;
    this.ownership = ownership;
    this.saves = saves;
    this.options = options;
    this.storeId = ownership.storeId();
    this.files = RecoveryRecordFiles.in(ownership);
  }

  static StatusRuntimeException damaged(String what) {
    return ErrorReason.RECOVERY_RECORD_DAMAGED.error(
        what
            + " is damaged in the store; restore that file, or continue without it with \"vm recover --skip-damaged\"");
  }

  /**
   * Returns the results for the VMs that need no work, because their only record is the one that
   * the registry has confirmed for their present state. Nearly all VMs are such, so they share
   * reads of the registry.
   */
  List<Result> unchanged(Map<String, List<RecoveryRecordFiles.Name>> listed) {
    List<Result> results = new ArrayList<>();
    if (options.thorough()) {
      return results;
    }
    for (List<String> names : Iterables.partition(listed.keySet(), NAMES_PER_READ)) {
      results.addAll(
          registry.readLocal(view ->
              names.stream()
                  .map(name -> new Result(name, listed.getOrDefault(name, List.of())))
                  .filter(result -> isUnchanged(view.recoveryRecords(), result))
                  .toList()));
    }
    return results;
  }

  private static boolean isUnchanged(RecoveryRecordRows rows, Result vm) {
    if (vm.absorbed().size() != 1) {
      return false;
    }
    RecoveryRecordFiles.Name file = vm.absorbed().getFirst();
    return rows.state(vm.name())
            .equals(Optional.of(new RecoveryRecordRows.State(file.sequence(), file.sequence())))
        && rows.ancestry().of(vm.name()).versions().indexOf(file.version()) == 0;
  }

  /** Merges what these records of a VM have, and the registry lacks, into the registry. */
  Result merge(String name, List<RecoveryRecordFiles.Name> listed) throws IOException {
    List<RecoveryRecordFiles.Name> stored = listed;
    if (!options.thorough() && lacksLastSave(name, stored)) {
      Await.pauseUninterruptibly(WRITE_TIME);
      stored = files.of(name);
    }
    for (int attempt = 0; attempt < ATTEMPTS; attempt++) {
      if (!isSettled(name, stored)) {
        registry.awaitLinearizable(); // this node may simply lag
      }
      if (!options.thorough()) {
        if (isSettled(name, stored)) {
          return new Result(name, stored);
        }
        // The records may be those of a cluster that has just taken the store.
        Optional<String> refusal = options.dryRun() ? Optional.empty() : ownership.look();
        if (refusal.isPresent()) {
          throw ErrorReason.STORE_NOT_OWNED.error(refusal.get());
        }
      }
      try {
        return readAndMerge(name, stored);
      } catch (NoSuchFileException e) {
        log.debug("a recovery record of {} was replaced meanwhile", name, e);
      } catch (StatusRuntimeException e) {
        if (e.getStatus().getCode() != Status.Code.ABORTED) {
          throw e;
        }
      }
      stored = files.of(name);
      registry.awaitLinearizable();
    }
    throw ApiErrors.unavailable(
        "the VM "
            + ApiErrors.quoted(name)
            + " keeps changing while it is compared with the store; try again");
  }

  /** Whether the registry descends from all these records, and needs none of their saves. */
  private boolean isSettled(String name, List<RecoveryRecordFiles.Name> stored) {
    return !lacksLastSave(name, stored)
        && registry.<Boolean>readLocal(view -> {
          VmVersionVector ancestry = view.recoveryRecords().ancestry().of(name);
          RecoveryRecordRows.State state =
              view.recoveryRecords().state(name).orElse(new RecoveryRecordRows.State(0, 0));
          boolean damaged =
              view.saves()
                  .newest(name)
                  .flatMap(view::asset)
                  .filter(head -> head.getStatus() == AssetStatus.ASSET_STATUS_ERROR)
                  .isPresent();
          // Records before the confirmed one were deleted. If one is back, the store was
          // restored from a copy, and may lack the blobs of later saves.
          long oldest = damaged ? state.sequence() : state.noted();
          return stored.stream()
              .allMatch(file -> ancestry.includes(file.version()) && file.sequence() >= oldest);
        });
  }

  /** Either the record of the head is just being written, or the store has lost it. */
  private boolean lacksLastSave(String name, List<RecoveryRecordFiles.Name> stored) {
    return !stored.isEmpty()
        && registry.<Boolean>readLocal(view ->
            view.saves()
                    .newest(name)
                    .flatMap(view.saves()::find)
                    .map(head -> head.getOrigin().getSequence())
                    .orElse(0L)
                > Math.max(
                    stored.getLast().sequence(),
                    view.recoveryRecords()
                        .state(name)
                        .map(RecoveryRecordRows.State::noted)
                        .orElse(0L)));
  }

  private Result readAndMerge(String name, List<RecoveryRecordFiles.Name> stored)
      throws IOException {
    Optional<RecoveryRecord> ours = stateOf(name);
    List<RecoveryRecord> states = new ArrayList<>(ours.stream().toList());
    List<RecoveryRecord> records = new ArrayList<>();
    List<RecoveryRecordFiles.Name> absorbed = new ArrayList<>();
    List<RecoveryRecordFiles.Name> damaged = new ArrayList<>();
    for (RecoveryRecordFiles.Name file : Lists.reverse(stored)) {
      Optional<RecoveryRecord> record = files.read(file);
      record.ifPresent(records::add);
      record
          .map(read -> read.toBuilder().clearReplaced().build())
          .map(this::understood)
          .map(this::unlessErased)
          .ifPresent(states::add);
      (record.isPresent() ? absorbed : damaged).add(file);
    }
    if (states.isEmpty()) {
      return new Result(
          name,
          absorbed,
          quarantine(damaged, new VmVersionVector(List.of())),
          Optional.empty(),
          false);
    }
    boolean takingBack = ours.isPresent() && ownership.isTakingBack();
    RecoveryRecord newest =
        states.stream()
            .reduce((one, other) -> RecoveryRecordMerge.merge(one, other, takingBack))
            .orElseThrow();
    boolean advanced = !ours.equals(Optional.of(newest));
    saves.consultListing(newest);
    RecoveryRecord complete =
        saves.withReplacedIfNoneIntact(withFallbacks(newest, states), records);
    RecoveryRecord merged = released(saves.withIntactCheckpoints(complete), ours);
    RecoveryRecord state = saves.checked(merged);
    if (!options.dryRun() && !ours.equals(Optional.of(state))) {
      if (advanced) {
        ownership.keepOrphans(true); // an outdated registry may lack images too
      }
      commit(
          advanced ? FormerBlobs.merged(state, states) : state,
          !states.contains(merged),
          ours.map(RecoveryRecord::getSequence).orElse(0L));
    }
    return new Result(
        name,
        absorbed,
        quarantine(damaged, VmVersionVector.of(state)),
        Optional.of(state),
        advanced);
  }

  /** Refuses a record that was written at a higher format level than the cluster has. */
  private RecoveryRecord understood(RecoveryRecord record) {
    Command command =
        Command.newBuilder()
            .setRecoverVm(RecoverVm.newBuilder().setNote(record.toBuilder().clearFormerLocations()))
            .build();
    Optional<Outcome> refusal =
        registry.readLocal(view -> FormatLevels.refusal(command, view.formatLevel()));
    if (refusal.isPresent()) {
      throw ErrorReason.UPGRADE_NEEDED.error(
          "the recovery record of the VM "
              + ApiErrors.quoted(record.getName())
              + " cannot be used: "
              + refusal.get().getRejection().getMessage());
    }
    return record;
  }

  /**
   * Reduces the record of an erased VM to that of a deleted one. Any other record loses the older
   * saves that it has inherited from an erased VM of its name.
   */
  private RecoveryRecord unlessErased(RecoveryRecord record) {
    if (record.getRecord().getDeleted()) {
      return record;
    }
    return registry.readLocal(view -> {
      if (!view.erasedVms().covers(record)) {
        VmUidRows uids = view.saves().vms().uids();
        return FormerBlobs.withoutOlderSaves(
            record, save -> uids.isErased(record.getName(), save.getSnapshot().getUid()));
      }
      RecoveryRecord.Builder erased = FormerBlobs.withoutSaves(record);
      VmRows.markDeleted(erased.getRecordBuilder());
      return erased.build();
    });
  }

  /**
   * If a history ends in a damaged save, keeps the intact saves of the other states. If there are
   * none, it keeps all, because their blobs may still arrive.
   */
  private RecoveryRecord withFallbacks(RecoveryRecord newest, List<RecoveryRecord> states)
      throws IOException {
    RecoveryRecord merged = newest;
    if (!saves.needsFallbacks(merged)) {
      return merged;
    }
    List<RecoveryRecord> ofSameVm = new ArrayList<>();
    for (RecoveryRecord other : states) {
      if (other.getRecord().getFirstNumber() == newest.getRecord().getFirstNumber()) {
        ofSameVm.add(saves.checked(other));
      }
    }
    boolean anyIntact =
        ofSameVm.stream()
            .flatMap(other -> other.getSavesList().stream())
            .anyMatch(RecoverableSaves::isIntact);
    for (RecoveryRecord other : ofSameVm) {
      merged =
          RecoveryRecordMerge.withFallbacks(
              merged, other, save -> !anyIntact || RecoverableSaves.isIntact(save));
    }
    return merged;
  }

  private RecoveryRecord released(RecoveryRecord state, Optional<RecoveryRecord> ours) {
    long claim = state.getRecord().getClaim();
    if (!options.release()
        || !state.getRecord().hasOwner()
        || (ownership.refusal().isEmpty()
            && ours.filter(own -> own.getRecord().getClaim() == claim).isPresent())) {
      return state;
    }
    RecoveryRecord.Builder free = state.toBuilder();
    VmRows.endClaim(free.getRecordBuilder(), claim);
    return free.build();
  }

  /** Lists the records of a VM, after quarantining damaged ones that the registry can replace. */
  List<RecoveryRecordFiles.Name> verified(String name) throws IOException {
    VmVersionVector known = registry.readLocal(view -> view.recoveryRecords().ancestry().of(name));
    List<RecoveryRecordFiles.Name> remaining = new ArrayList<>();
    for (RecoveryRecordFiles.Name file : files.of(name)) {
      try {
        if (known.includes(file.version()) && files.read(file).isEmpty()) {
          log.warn("the recovery record {} is damaged, and is replaced", file.file());
          files.quarantine(file);
        } else {
          remaining.add(file);
        }
      } catch (NoSuchFileException e) {
        log.debug("a recovery record of {} was replaced meanwhile", name, e);
      }
    }
    return remaining;
  }

  /**
   * Returns the damaged records that may be newer than the VM. The others are not needed.
   *
   * <p>The name of such a record shows that the registry is outdated, and it may need any blob once
   * somebody restores it. So it protects the store as a readable one would.
   */
  private List<RecoveryRecordFiles.Name> quarantine(
      List<RecoveryRecordFiles.Name> damaged, VmVersionVector known) throws IOException {
    List<RecoveryRecordFiles.Name> newer =
        damaged.stream().filter(file -> !known.includes(file.version())).toList();
    if (!newer.isEmpty() && !options.dryRun()) {
      ownership.keepOrphansOnce();
    }
    for (RecoveryRecordFiles.Name file : damaged) {
      if (!options.dryRun() && (options.skipDamaged() || known.includes(file.version()))) {
        files.quarantine(file);
      }
    }
    return newer;
  }

  private void commit(RecoveryRecord state, boolean changed, long expectedSequence)
      throws IOException {
    String name = ApiErrors.quoted(state.getName());
    for (Command.Builder command :
        VmMergeCommands.atomic(state, changed, expectedSequence, storeId)) {
      registry.proposeInTerm(0, command);
    }
    registry.awaitLinearizable();
    if (state.getRecord().getDiverged()) {
      log.warn("{}", VmLocationText.diverged(state.getName()));
    } else if (!options.thorough()) {
      log.warn("the VM {} differed from the store, and was updated from it", name);
    }
  }

  /**
   * Writes the VM's current record if the store lacks it, and then deletes the absorbed ones.
   *
   * @return the sequence number that the store has now; empty for an unknown VM
   */
  Optional<Long> write(Result merged) throws IOException {
    Optional<VmVersion> current =
        registry.readLocal(view ->
            view.recoveryRecords().ancestry().of(merged.name()).versions().stream().findFirst());
    if (current.isPresent()
        && merged.absorbed().stream()
            .map(RecoveryRecordFiles.Name::version)
            .noneMatch(current.get()::equals)) {
      Optional<RecoveryRecord> state =
          registry.readLocal(view -> new ReplacedSaves(view.context()).recordOf(merged.name()));
      if (state.isPresent()) {
        files.put(state.get());
      }
      current = state.map(written -> VmVersionVector.of(written).latest());
    }
    if (current.isPresent()) {
      files.deleteBefore(merged.absorbed(), current.get().getSequence());
    }
    return current.map(VmVersion::getSequence);
  }

  private Optional<RecoveryRecord> stateOf(String name) {
    return registry.readLocal(
        view -> new AssetRecoveryMetadata(view.context()).recoveryRecordOf(name));
  }
}
