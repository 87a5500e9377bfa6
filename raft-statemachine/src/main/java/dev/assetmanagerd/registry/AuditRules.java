package dev.assetmanagerd.registry;

import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.channel.v1.Channel;
import dev.assetmanagerd.importer.v1.ImportResult;
import dev.assetmanagerd.importer.v1.ImportResult.Verdict;
import dev.assetmanagerd.label.v1.Edit;
import dev.assetmanagerd.log.v1.AuditedChange;
import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.log.v1.DeletionMarked;
import dev.assetmanagerd.log.v1.ImportAssets;
import dev.assetmanagerd.log.v1.ImportLeases;
import dev.assetmanagerd.log.v1.Imported;
import dev.assetmanagerd.log.v1.Outcome;
import java.util.ArrayList;
import java.util.List;
import java.util.function.IntFunction;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Decides which commands of callers get an event in the audit trail, and with which ids.
 *
 * <p>Commands that change nothing have no event. Neither have the frequent ones, even if refused:
 * renewals by hosts ({@link Command.KindCase#KEEP_SESSION}, {@link Command.KindCase#RENEW_LEASES},
 * {@link Command.KindCase#TOUCH_ASSETS}) and the steps of an upload ({@link
 * Command.KindCase#RESERVE_BLOB}, {@link Command.KindCase#APPEND_UPLOAD}, {@link
 * Command.KindCase#RELEASE_QUOTA}). The end of an upload has an event, and so has its refusal by a
 * quota.
 *
 * <p>The ids are those of the changed objects, or of the objects that a refused command would have
 * changed.
 */
final class AuditRules {
  private static final int RULE_PREFIX = "RULE_".length();
  private static final int WHY_PREFIX = "WHY_".length();

  private AuditRules() {}

  /** The event of a command from a caller; null if there is none. */
  static @Nullable AuditedChange changeOf(Command command, Outcome outcome) {
    AuditedChange.Builder change = change(command, outcome);
    return change == null
        ? null
        : change
            .setOrigin(command.getOrigin())
            .setAction(command.getKindCase().getNumber())
            .setRequestId(command.getRequestId())
            .build();
  }

  private static AuditedChange.@Nullable Builder change(Command command, Outcome outcome) {
    return switch (command.getKindCase()) {
      case KEEP_SESSION, RENEW_LEASES, TOUCH_ASSETS, RESERVE_BLOB, APPEND_UPLOAD, RELEASE_QUOTA ->
          null;
      default ->
          outcome.hasRejection()
              ? to(wanted(command))
                  .setRefusal(outcome.getRejection().getRule().name().substring(RULE_PREFIX))
              : done(command, outcome);
    };
  }

  private static AuditedChange.@Nullable Builder done(Command command, Outcome outcome) {
    return switch (outcome.getKindCase()) {
      case ASSET_REGISTERED ->
          outcome.getAssetRegistered().getExisted() && !outcome.getAssetRegistered().getSigned()
              ? null
              : done(outcome.getAssetRegistered().getAsset().getId());
      case LEASE_GRANTED ->
          to(
              granted(
                  List.of(command.getAcquireAsset().getAssetId()),
                  List.of(outcome.getLeaseGranted().getAsset()),
                  List.of(outcome.getLeaseGranted().getLeaseId())));
      case LEASE_RELEASED ->
          outcome.getLeaseReleased().hasAsset()
              ? done(
                  command.getReleaseAsset().getLeaseId(),
                  outcome.getLeaseReleased().getAsset().getId())
              : done(command.getReleaseAsset().getLeaseId());
      case DELETION_MARKED -> marked(outcome.getDeletionMarked());
      case LEASES_GRANTED ->
          doneToAny(
              granted(
                  command.getAcquireLeases().getAssetIdsList(),
                  outcome.getLeasesGranted().getAssetsList(),
                  outcome.getLeasesGranted().getLeaseIdsList()));
      case LEASES_RELEASED -> doneToAny(outcome.getLeasesReleased().getLeaseIdsList());
      case LEASES_ATTACHED ->
          outcome.getLeasesAttached().getAttachedCount() == 0
              ? null
              : to(
                  joined(
                      List.of(command.getAttachLeases().getSessionId()),
                      outcome.getLeasesAttached().getAttachedList().stream()
                          .map(lease -> lease.getId())
                          .toList()));
      case BUILD_REQUESTED ->
          outcome.getBuildRequested().getCreated()
              ? done(outcome.getBuildRequested().getBuild().getSuggestedAssetId())
              : null;
      case UPLOAD_CLOSED ->
          outcome.getUploadClosed().getClosed()
              ? done(command.getCloseUpload().getUploadId())
              : null;
      case CHANNEL_CHANGED -> channel(outcome.getChannelChanged().getChannel());
      case DELETED_PURGED -> doneToAny(outcome.getDeletedPurged().getAssetIdsList());
      case QUOTA_RESERVED -> null;
      case OPERATION_NOTED ->
          to(command.getClusterOperation().getNodeIdsList())
              .setRefusal(command.getClusterOperation().getRefusal());
      case ASSETS_IMPORTED -> doneToAny(imported(command, outcome.getAssetsImported()));
      case LEASES_IMPORTED -> doneToAny(imported(command, outcome.getLeasesImported()));
      default -> to(wanted(command));
    };
  }

  /** The assets as they were named, the leases, and the assets that channels stood for. */
  private static List<String> granted(List<String> named, List<Asset> assets, List<String> leases) {
    return joined(
        joined(named, leases),
        assets.stream().map(Asset::getId).filter(id -> !named.contains(id)).toList());
  }

  private static AuditedChange.Builder channel(Channel channel) {
    return done(
        channel.getName(),
        channel.hasWarming()
            ? channel.getWarming().getAssetId()
            : channel.getCurrent().getAssetId());
  }

  private static AuditedChange.Builder done(String... ids) {
    return to(List.of(ids));
  }

  private static AuditedChange.@Nullable Builder doneToAny(List<String> ids) {
    return ids.isEmpty() ? null : to(ids);
  }

  private static AuditedChange.Builder to(List<String> ids) {
    return AuditedChange.newBuilder().addAllIds(ids);
  }

  /**
   * If some assets were marked, the refused ones are left out, because the caller did not name
   * them.
   */
  private static AuditedChange.@Nullable Builder marked(DeletionMarked outcome) {
    if (outcome.getMarkedCount() > 0 || outcome.getRefusedCount() == 0) {
      return doneToAny(outcome.getMarkedList().stream().map(asset -> asset.getId()).toList());
    }
    AuditedChange.Builder change =
        to(outcome.getRefusedList().stream().map(refused -> refused.getAssetId()).toList());
    return outcome.getPurged()
        ? change
        : change.setRefusal(outcome.getRefused(0).getWhy().name().substring(WHY_PREFIX));
  }

  private static List<String> imported(Command command, Imported outcome) {
    IntFunction<String> id =
        command.hasImportAssets()
            ? i -> id(command.getImportAssets().getItems(i))
            : i -> id(command.getImportLeases().getItems(i));
    List<String> ids = new ArrayList<>();
    for (int i = 0; i < outcome.getResultsCount(); i++) {
      ImportResult result = outcome.getResults(i);
      if (result.getVerdict() == Verdict.VERDICT_IMPORTED) {
        ids.add(id.apply(i));
      }
    }
    return ids;
  }

  private static String id(ImportAssets.Item item) {
    return item.getAsset().getId();
  }

  private static String id(ImportLeases.Item item) {
    return item.getLease().getId();
  }

  /** The ids that a command names; empty if its kind has none. */
  private static List<String> wanted(Command command) {
    return switch (command.getKindCase()) {
      case REGISTER_ASSET -> named(command.getRegisterAsset().getAsset().getId());
      case ACQUIRE_ASSET -> named(command.getAcquireAsset().getAssetId());
      case RELEASE_ASSET -> named(command.getReleaseAsset().getLeaseId());
      case MARK_DELETING -> command.getMarkDeleting().getAssetIdsList();
      case ACQUIRE_LEASES -> command.getAcquireLeases().getAssetIdsList();
      case RELEASE_LEASES -> command.getReleaseLeases().getLeaseIdsList();
      case OPEN_SESSION -> named(command.getOpenSession().getSessionId());
      case ATTACH_LEASES ->
          joined(
              named(command.getAttachLeases().getSessionId()),
              command.getAttachLeases().getLeaseIdsList());
      case CLOSE_SESSION -> named(command.getCloseSession().getSessionId());
      case REQUEST_BUILD -> named(command.getRequestBuild().getSuggestedAssetId());
      case OPEN_UPLOAD -> named(command.getOpenUpload().getUploadId());
      case CLOSE_UPLOAD -> named(command.getCloseUpload().getUploadId());
      case BEGIN_BACKUP -> named(command.getBeginBackup().getBackupId());
      case COMPLETE_BACKUP -> named(command.getCompleteBackup().getBackupId());
      case FORGET_BACKUP -> named(command.getForgetBackup().getBackupId());
      case SET_QUOTA -> named(QuotaRow.Key.of(command.getSetQuota().getSubject()).id());
      case DELETE_QUOTA -> named(QuotaRow.Key.of(command.getDeleteQuota().getSubject()).id());
      case MOVE_CHANNEL ->
          joined(
              named(command.getMoveChannel().getName()),
              named(command.getMoveChannel().getAssetId()));
      case ROLL_BACK_CHANNEL -> named(command.getRollBackChannel().getName());
      case DELETE_CHANNEL -> named(command.getDeleteChannel().getName());
      case CHANGE_LABELS ->
          command.getChangeLabels().getEditsList().stream().map(Edit::getAssetId).toList();
      case UNDELETE_ASSET -> named(command.getUndeleteAsset().getAssetId());
      case PURGE_DELETED -> named(command.getPurgeDeleted().getAssetId());
      case ADD_SIGNATURE -> named(command.getAddSignature().getAssetId());
      case REMOVE_SIGNATURES ->
          joined(
              named(command.getRemoveSignatures().getAssetId()),
              command.getRemoveSignatures().getSignatureIdsList());
      default -> List.of();
    };
  }

  private static List<String> named(String id) {
    return id.isEmpty() ? List.of() : List.of(id);
  }

  private static List<String> joined(List<String> first, List<String> second) {
    return Stream.concat(first.stream(), second.stream()).toList();
  }
}
