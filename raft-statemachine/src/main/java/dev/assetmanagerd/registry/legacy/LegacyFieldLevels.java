package dev.assetmanagerd.registry.legacy;

import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.log.v1.EditVm;
import dev.assetmanagerd.log.v1.NewHead;
import dev.assetmanagerd.log.v1.RecoveryRecord;
import dev.assetmanagerd.log.v1.RegisterSet;
import dev.assetmanagerd.registry.model.FormatFeature;
import dev.assetmanagerd.registry.table.blob.StoreRows;
import dev.assetmanagerd.registry.table.quota.QuotaAccounting;
import dev.assetmanagerd.vm.v1.HostState;

/**
 * The format levels, up to 12, that the fields of a command need. Later fields declare their level
 * with the option {@code (since)}.
 *
 * <p>Never change these rules, or derive them from the schema: they overlook some fields, and a
 * stricter result would refuse entries of old logs.
 */
public final class LegacyFieldLevels {
  private LegacyFieldLevels() {}

  /** Returns the highest level that a field of the command needs, or 0 if there is none. */
  public static int neededBy(Command command) {
    int level = 0;
    if (command.hasOrigin() || QuotaAccounting.isNeededBy(command)) {
      level = Math.max(level, FormatFeature.AUDIT.level());
    }
    if (isAboutUndeleting(command) || !command.getRegisterAsset().getSignature().isEmpty()) {
      level = Math.max(level, FormatFeature.UNDELETE.level());
    }
    if (command.getRegisterAsset().getMoreSignaturesCount() > 0) {
      level = Math.max(level, FormatFeature.SIGNATURE_LISTS.level());
    }
    if (command.getMoveChannel().getWarmPercent() != 0) {
      level = Math.max(level, FormatFeature.WARM_HOSTS.level());
    }
    if (!command.getRequestBuild().getPull().isEmpty() || command.getRegisterAsset().hasBuilt()) {
      level = Math.max(level, FormatFeature.PULLS.level());
    }
    if (command.getMarkDeleting().getCollection() != 0) {
      level = Math.max(level, FormatFeature.COLLECTIONS.level());
    }
    if (command.getRegisterAsset().getBuilt().hasWarmMove()) {
      level = Math.max(level, FormatFeature.PULL_OPTIONS.level());
    }
    if (!command.getOrigin().getHost().isEmpty() || command.getOrigin().getConfined()) {
      level = Math.max(level, FormatFeature.HOSTS.level());
    }
    if (!command.getRegisterAsset().getSparseDigest().isEmpty()) {
      level = Math.max(level, FormatFeature.SPARSE_DIGESTS.level());
    }
    if (StoreRows.storeIds(command).stream().anyMatch(id -> !id.isEmpty())) {
      level = Math.max(level, FormatFeature.STORE_MOVES.level());
    }
    RegisterSet set = command.getRegisterSet();
    if (set.getSnapshot().hasOrigin()
        || command.getRecoverVm().getNote().getAncestryCount() > 0
        || command.getRecoverVm().getNote().getRecord().getDiverged()
        || command.getSetStoreOwner().getNext().getTakingBack()) {
      level = Math.max(level, FormatFeature.RECONCILIATION.level());
    }
    if (set.hasSnapshot()
        || set.getAncestorsCount() > 0
        || set.getKeep() != 0
        || command.getMarkDeleting().getOnlyExpired()) {
      level = Math.max(level, FormatFeature.SNAPSHOTS.level());
    }
    if (set.getSeenRevision() != 0
        || set.getClaim() != 0
        || set.getSaveNumber() != 0
        || set.hasHead()
        || command.getReserveQuota().hasSave()
        || set.getSnapshot().hasNote()
        || !set.getSnapshot().getPublication().isEmpty()) {
      level = Math.max(level, FormatFeature.VMS.level());
    }
    if (command.getTendBackups().getSpareThrough() != 0
        || command.getRecoverErasure().getErasure().getSparedLocationsCount() > 0) {
      level = Math.max(level, FormatFeature.SPARED_BLOBS.level());
    }
    if (command.getMarkDeleting().getKeepKernels()) {
      level = Math.max(level, FormatFeature.KEPT_KERNELS.level());
    }
    if (command.getMarkDeleting().hasCheck()
        || !command.getMarkDeleting().getRule().isEmpty()
        || command.getAcquireLeases().getNoUse()
        || command.getReleaseLeases().getNoUse()) {
      level = Math.max(level, FormatFeature.RETENTION.level());
    }
    if (command.getRecoverVm().getNote().hasReplaced()) {
      level = Math.max(level, FormatFeature.REPLACED_SAVES.level());
    }
    if (set.getFilesShareLabels()) {
      level = Math.max(level, FormatFeature.LAYERS.level());
    }
    if (isAboutRuns(command) || set.getSnapshot().getNote().getUses().getImageRequiresCount() > 0) {
      level = Math.max(level, FormatFeature.VM_RUNS.level());
    }
    if (needsVmIdentity(command)) {
      level = Math.max(level, FormatFeature.VM_IDENTITY.level());
    }
    if (command.getRecoverErasure().getErasure().getUidsCount() > 0
        || !command.getEraseVm().getAfterUid().isEmpty()
        || hasUids(command.getRecoverVm().getNote())) {
      level = Math.max(level, FormatFeature.BLOB_WRITERS.level());
    }
    if (command.getIdempotency().hasStamp()) {
      level = Math.max(level, FormatFeature.FINAL_REFUSALS.level());
    }
    if (command.getSyncVm().getState().getNotStarted()
        || set.getHead().getClaim() != 0
        || command.getRecoverVm().getNote().getRecord().getResultsCount() > 0) {
      level = Math.max(level, FormatFeature.CLAIM_RESULTS.level());
    }
    if (command.getOrigin().hasScope()) {
      level = Math.max(level, FormatFeature.SCOPES.level());
    }
    if (!set.getHead().getOriginChannel().isEmpty()
        || !command.getRecoverVm().getNote().getRecord().getOriginChannel().isEmpty()) {
      level = Math.max(level, FormatFeature.VM_ORIGIN_CHANNELS.level());
    }
    if (command.getExpectedAssetsCount() > 0
        || command.hasExpectedChannel()
        || command.getPurgeDeleted().getNumber() != 0) {
      level = Math.max(level, FormatFeature.EXACT_OBJECTS.level());
    }
    if (set.getHead().getMoreFallbacksCount() > 0) {
      level = Math.max(level, FormatFeature.ALL_FALLBACKS.level());
    }
    return level;
  }

  private static boolean hasUids(RecoveryRecord record) {
    return record.getRecord().getWritesRecorded()
        || record.getWrittenLocationsCount() > 0
        || record.getEarlierCount() > 0
        || record.getSavesList().stream().anyMatch(save -> !save.getSnapshot().getUid().isEmpty());
  }

  private static boolean needsVmIdentity(Command command) {
    NewHead head = command.getRegisterSet().getHead();
    EditVm edit = command.hasEditVm() ? command.getEditVm() : head.getEdit();
    return !edit.getUid().isEmpty()
        || edit.getRequiresCount() > 0
        || !head.getImage().isEmpty()
        || head.getWarningsCount() > 0
        || !head.getIntactSave().isEmpty()
        || !head.getIntactCheckpoint().isEmpty()
        || !command.getRegisterSet().getSnapshot().getImage().isEmpty()
        || !command.getRemoveVm().getUid().isEmpty()
        || !command.getEraseVm().getUid().isEmpty();
  }

  private static boolean isAboutRuns(Command command) {
    HostState state = command.getSyncVm().getState();
    return state.getStep() == HostState.Step.STEP_RECLAIM
        || !state.getUid().isEmpty()
        || state.getHeldEpoch() != 0
        || state.getHeldSequence() != 0
        || state.getOwner().getRun() != 0
        || !command.getForceRelease().getOwnershipToken().isEmpty()
        || !command.getForceRelease().getDirectory().isEmpty();
  }

  private static boolean isAboutUndeleting(Command command) {
    return command.getMarkDeleting().getUndeleteMillis() != 0
        || command.getMarkDeleting().getPurgeDeleted();
  }
}
