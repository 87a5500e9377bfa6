package dev.assetmanagerd.registry;

import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.log.v1.EditVm;
import dev.assetmanagerd.log.v1.NewHead;
import dev.assetmanagerd.log.v1.Outcome;
import dev.assetmanagerd.log.v1.RegisterSet;
import dev.assetmanagerd.log.v1.Rejection.Rule;
import dev.assetmanagerd.log.v1.VmNote;
import dev.assetmanagerd.registry.command.CommandType;
import dev.assetmanagerd.registry.command.RegistryFeatures;
import dev.assetmanagerd.registry.model.FormatFeature;
import dev.assetmanagerd.registry.model.Rejections;
import dev.assetmanagerd.registry.table.blob.StoreRows;
import dev.assetmanagerd.registry.table.quota.QuotaAccounting;
import dev.assetmanagerd.vm.v1.HostState;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;

/**
 * The format levels that this program supports, and the level that each kind of command needs.
 *
 * <p>A registry starts at {@link #BASE}. A command raises its level, so all replicas change their
 * schema and rules at the same log position. All programs that support a level behave the same at
 * that level; new behaviour needs a new level. Thread-safe.
 */
public final class FormatLevels {
  /** The format level of a new registry. Level 1 was never released. */
  public static final int BASE = 2;

  /**
   * A node serves only from this level on, and the leader raises older data to it. Only code that
   * applies the log, or that reads a registry before it is raised, may ask for older features.
   */
  public static final int LOWEST_SERVED = 11;

  /** The highest format level that this program supports. It is open until the next release. */
  public static final int HIGHEST =
      Arrays.stream(FormatFeature.values()).mapToInt(FormatFeature::level).reduce(BASE, Math::max);

  private FormatLevels() {}

  /** Whether this program supports the kind of a command. */
  static boolean isKnown(Command command) {
    return RegistryFeatures.typeOf(command) != null;
  }

  /** The format level that an entry with this command needs; {@link #BASE} for an unknown kind. */
  public static int neededBy(Command command) {
    CommandType<?, ?> type = RegistryFeatures.typeOf(command);
    int kind = type == null ? BASE : type.since().level();
    // Some fields need a higher format level than the command that contains them.
    if (command.hasOrigin() || QuotaAccounting.isNeededBy(command)) {
      kind = Math.max(kind, FormatFeature.AUDIT.level());
    }
    if (isAboutUndeleting(command) || !command.getRegisterAsset().getSignature().isEmpty()) {
      kind = Math.max(kind, FormatFeature.UNDELETE.level());
    }
    if (command.getRegisterAsset().getMoreSignaturesCount() > 0) {
      kind = Math.max(kind, FormatFeature.SIGNATURE_LISTS.level());
    }
    if (command.getMoveChannel().getWarmPercent() != 0) {
      kind = Math.max(kind, FormatFeature.WARM_HOSTS.level());
    }
    if (!command.getRequestBuild().getPull().isEmpty() || command.getRegisterAsset().hasBuilt()) {
      kind = Math.max(kind, FormatFeature.PULLS.level());
    }
    if (command.getRequestBuild().getRebuild()
        || command.getAdvanceBuild().getFail().getUnanswered()) {
      kind = Math.max(kind, FormatFeature.REBUILDS.level());
    }
    if (command.getMarkDeleting().getCollection() != 0) {
      kind = Math.max(kind, FormatFeature.COLLECTIONS.level());
    }
    if (command.getRegisterAsset().getBuilt().hasWarmMove()) {
      kind = Math.max(kind, FormatFeature.PULL_OPTIONS.level());
    }
    if (!command.getOrigin().getHost().isEmpty() || command.getOrigin().getConfined()) {
      kind = Math.max(kind, FormatFeature.HOSTS.level());
    }
    if (!command.getRegisterAsset().getSparseDigest().isEmpty()) {
      kind = Math.max(kind, FormatFeature.SPARSE_DIGESTS.level());
    }
    if (StoreRows.storeIds(command).stream().anyMatch(id -> !id.isEmpty())) {
      kind = Math.max(kind, FormatFeature.STORE_MOVES.level());
    }
    RegisterSet set = command.getRegisterSet();
    if (set.getSnapshot().hasOrigin()
        || command.getRecoverVm().getNote().getAncestryCount() > 0
        || command.getRecoverVm().getNote().getRecord().getDiverged()
        || command.getSetStoreOwner().getNext().getTakingBack()) {
      kind = Math.max(kind, FormatFeature.RECONCILIATION.level());
    }
    if (set.hasSnapshot()
        || set.getAncestorsCount() > 0
        || set.getKeep() != 0
        || command.getMarkDeleting().getOnlyExpired()) {
      kind = Math.max(kind, FormatFeature.SNAPSHOTS.level());
    }
    if (set.getSeenRevision() != 0
        || set.getClaim() != 0
        || set.getSaveNumber() != 0
        || set.hasHead()
        || command.getReserveQuota().hasSave()
        || set.getSnapshot().hasNote()
        || !set.getSnapshot().getPublication().isEmpty()) {
      kind = Math.max(kind, FormatFeature.VMS.level());
    }
    if (command.getTendBackups().getSpareThrough() != 0
        || command.getRecoverErasure().getErasure().getSparedLocationsCount() > 0) {
      kind = Math.max(kind, FormatFeature.SPARED_BLOBS.level());
    }
    if (command.getMarkDeleting().getKeepKernels()) {
      kind = Math.max(kind, FormatFeature.KEPT_KERNELS.level());
    }
    if (command.getMarkDeleting().hasCheck()
        || !command.getMarkDeleting().getRule().isEmpty()
        || command.getAcquireLeases().getNoUse()
        || command.getReleaseLeases().getNoUse()) {
      kind = Math.max(kind, FormatFeature.RETENTION.level());
    }
    if (command.getRecoverVm().getNote().hasReplaced()) {
      kind = Math.max(kind, FormatFeature.REPLACED_SAVES.level());
    }
    if (set.getFilesShareLabels()) {
      kind = Math.max(kind, FormatFeature.LAYERS.level());
    }
    if (isAboutRuns(command) || set.getSnapshot().getNote().getUses().getImageRequiresCount() > 0) {
      kind = Math.max(kind, FormatFeature.VM_RUNS.level());
    }
    if (needsVmIdentity(command)) {
      kind = Math.max(kind, FormatFeature.VM_IDENTITY.level());
    }
    if (command.getRecoverErasure().getErasure().getUidsCount() > 0
        || !command.getEraseVm().getAfterUid().isEmpty()
        || hasUids(command.getRecoverVm().getNote())) {
      kind = Math.max(kind, FormatFeature.BLOB_WRITERS.level());
    }
    if (command.getIdempotency().hasStamp()) {
      kind = Math.max(kind, FormatFeature.FINAL_REFUSALS.level());
    }
    if (command.getSyncVm().getState().getNotStarted()
        || set.getHead().getClaim() != 0
        || command.getRecoverVm().getNote().getRecord().getResultsCount() > 0) {
      kind = Math.max(kind, FormatFeature.CLAIM_RESULTS.level());
    }
    if (command.getOrigin().hasScope()) {
      kind = Math.max(kind, FormatFeature.SCOPES.level());
    }
    if (!set.getHead().getOriginChannel().isEmpty()
        || !command.getRecoverVm().getNote().getRecord().getOriginChannel().isEmpty()) {
      kind = Math.max(kind, FormatFeature.VM_ORIGIN_CHANNELS.level());
    }
    if (command.getExpectedAssetsCount() > 0
        || command.hasExpectedChannel()
        || command.getPurgeDeleted().getNumber() != 0) {
      kind = Math.max(kind, FormatFeature.EXACT_OBJECTS.level());
    }
    if (set.getHead().getMoreFallbacksCount() > 0) {
      kind = Math.max(kind, FormatFeature.ALL_FALLBACKS.level());
    }
    if (command.getRegisterAsset().hasArrival()
        || command.getRequestBuild().getByOperator()
        || command.getEndWarming().getOfImage()) {
      kind = Math.max(kind, FormatFeature.IMAGE_NAMES.level());
    }
    return command.hasRaiseFormatLevel()
        ? Math.max(kind, command.getRaiseFormatLevel().getLevel())
        : kind;
  }

  private static boolean hasUids(VmNote record) {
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

  /** The lowest format level that supports all these commands. */
  public static int neededBy(List<Command> commands) {
    int level = BASE;
    for (Command command : commands) {
      level = Math.max(level, neededBy(command));
    }
    return level;
  }

  /**
   * Returns a rejection if this program does not know the command, or if the registry's format
   * level does not allow it. Empty if the command may be appended to the log.
   */
  public static Optional<Outcome> refusal(Command command, int level) {
    if (!isKnown(command)) {
      return Optional.of(
          Rejections.rejected(
              Rule.RULE_FORMAT_LEVEL,
              "",
              "the leader runs an older program, which does not know this kind of command"));
    }
    Optional<String> unknown = UnknownFields.in(command);
    if (unknown.isPresent()) {
      return Optional.of(
          Rejections.rejected(
              Rule.RULE_FORMAT_LEVEL,
              unknown.get(),
              "the leader runs an older program, which does not know this field"));
    }
    if (neededBy(command) > HIGHEST) {
      return Optional.of(
          Rejections.rejected(
              Rule.RULE_FORMAT_LEVEL,
              "level",
              "the leader's program knows format levels %d to %d, not %d"
                  .formatted(BASE, HIGHEST, neededBy(command))));
    }
    return tooHigh(command, level);
  }

  /**
   * Returns a rejection if the command needs a format level above {@code level}; otherwise empty.
   */
  static Optional<Outcome> tooHigh(Command command, int level) {
    // Every write comes here on every node, and most clusters have the highest level.
    int needed = level == HIGHEST ? level : neededBy(command);
    if (needed <= level || command.hasRaiseFormatLevel()) {
      return Optional.empty();
    }
    return Optional.of(
        Rejections.rejected(
            Rule.RULE_FORMAT_LEVEL,
            "",
            ("this needs format level %d, and the cluster is at level %d; when all nodes run a"
                    + " program that knows level %d, run `cluster upgrade`")
                .formatted(needed, level, needed)));
  }
}
