package dev.assetmanagerd.asset;

import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetStatus;
import dev.assetmanagerd.api.v1.DeleteAssetRequest;
import dev.assetmanagerd.api.v1.DeleteAssetResponse;
import dev.assetmanagerd.call.CallScope;
import dev.assetmanagerd.call.errors.ApiErrors;
import dev.assetmanagerd.call.errors.FieldChecks;
import dev.assetmanagerd.call.registry.RegistryAccess;
import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.log.v1.DeletionMarked;
import dev.assetmanagerd.log.v1.DeletionMarked.Refusal;
import dev.assetmanagerd.log.v1.MarkDeleting;
import dev.assetmanagerd.log.v1.Outcome;
import dev.assetmanagerd.log.v1.RetentionCheck;
import dev.assetmanagerd.process.FailPoint;
import dev.assetmanagerd.process.FailPoints;
import dev.assetmanagerd.registry.RegistryView;
import dev.assetmanagerd.registry.retention.AssetKeepers;
import dev.assetmanagerd.registry.retention.RetentionPolicy;
import dev.assetmanagerd.text.DurationText;
import io.grpc.Deadline;
import java.time.Duration;
import java.util.Optional;
import java.util.stream.Collectors;

/**
 * DeleteAsset: marks the asset, so that nobody can use it any more. The reaper does the rest when
 * it can no longer be undeleted.
 */
public final class AssetDeletion {
  private final RegistryAccess registry;
  private final Duration undeleteWindow;
  private final Runnable reaper;
  private final FailPoints failPoints;

  /**
   * @param undeleteWindow how long a deleted asset can be brought back
   * @param reaper run when there is something to delete
   */
  public AssetDeletion(
      RegistryAccess registry, Duration undeleteWindow, Runnable reaper, FailPoints failPoints) {
    this.undeleteWindow = undeleteWindow;
    this.registry = registry;
    this.reaper = reaper;
    this.failPoints = failPoints;
  }

  public DeleteAssetResponse delete(CallScope scope, DeleteAssetRequest request) {
    Command.Builder command = Command.newBuilder();
    if (request.hasExact()) {
      command.addExpectedAssets(ExactFields.asset("exact", request.getExact(), request.getId()));
    }
    String id =
        request.hasExact() ? request.getExact().getId() : FieldChecks.id("id", request.getId());
    MarkDeleting.Builder deletion =
        command
            .getMarkDeletingBuilder()
            .addAssetIds(id)
            .setEndLeases(request.getForce())
            .setUndeleteMillis(request.getNow() ? 0 : undeleteWindow.toMillis())
            .setPurgeDeleted(request.getNow() && !request.hasExact())
            .setReason(MarkDeleting.Reason.REASON_REQUESTED);
    Deadline deadline = registry.deadline();
    if (!request.getUnlessKept() || request.getForce()) {
      Optional<RetainedSaveDescription> save =
          registry.readLocal(view -> RetainedSaveDescription.find(view, id));
      return propose(
          scope, command, new Before(save, "", RetentionCheck.getDefaultInstance()), deadline);
    }
    Before before = registry.readAndWait(scope, deadline, view -> before(view, id));
    deletion.setCheck(before.check());
    return propose(scope, command, before, deadline);
  }

  /**
   * What the registry knows before the deletion, and no longer afterwards.
   *
   * @param kept says what keeps the asset, but refuses only a deletion with unless_kept
   * @param check only for a deletion with unless_kept
   */
  private record Before(
      Optional<RetainedSaveDescription> save, String kept, RetentionCheck check) {}

  private static Before before(RegistryView view, String id) {
    var keepers = new AssetKeepers(view.context(), RetentionPolicy.of(view.context(), 0));
    Optional<Asset> asset =
        view.asset(id).filter(found -> found.getStatus() != AssetStatus.ASSET_STATUS_DELETING);
    return new Before(
        RetainedSaveDescription.find(view, id),
        asset.stream()
            .flatMap(keepers::atAnyAge)
            .filter(keeper -> !AssetKeepers.refusesAnyDeletion(view.context(), id, keeper))
            .map(keeper -> KeeperDescription.of(view, asset.orElseThrow(), keeper, 0).getMessage())
            .collect(Collectors.joining("; ")),
        keepers.checkFor(asset.stream().toList()));
  }

  private DeleteAssetResponse propose(
      CallScope scope, Command.Builder command, Before before, Deadline deadline) {
    String id = command.getMarkDeleting().getAssetIds(0);
    Outcome outcome = registry.proposeAndWait(scope, scope.keyed(command), deadline);
    return response(id, before, outcome.getDeletionMarked());
  }

  private static DeleteAssetResponse kept(String id, Before before) {
    return response(
        false,
        before.kept().isEmpty()
            ? "asset " + id + " is kept by something that has just changed; try again"
            : "asset " + id + " is kept: " + before.kept() + "; to delete it anyway, use force");
  }

  private DeleteAssetResponse response(String id, Before before, DeletionMarked marked) {
    Optional<RetainedSaveDescription> save = before.save();
    if (marked.getMarkedCount() > 0 || marked.getPurged()) {
      failPoints.hit(FailPoint.DELETE_AFTER_MARK);
      reaper.run();
      return response(
          true,
          "asset "
              + id
              + " deleted"
              + save.map(kept -> "; it was " + kept.text()).orElse("")
              + (marked.getKept()
                  ? "; it can be undeleted for " + DurationText.format(undeleteWindow)
                  : ""));
    }
    Refusal refusal = marked.getRefused(0);
    return switch (refusal.getWhy()) {
      case WHY_NOT_FOUND ->
          throw ApiErrors.notFound("id: there is no asset " + ApiErrors.quoted(id));
      case WHY_DELETING -> response(true, "asset " + id + " is being deleted already");
      case WHY_LEASED ->
          response(
              false,
              "asset "
                  + id
                  + " has "
                  + refusal.getLeaseCount()
                  + (refusal.getLeaseCount() == 1
                      ? " reference; release it"
                      : " references; release them")
                  + " first, or delete with force"
                  + (before.kept().isEmpty() ? "" : "; besides, " + before.kept()));
      case WHY_IN_CHANNEL ->
          response(
              false,
              "asset "
                  + id
                  + " is the current or the next target of channel "
                  + refusal.getChannel()
                  + "; move or delete the channel first");
      case WHY_IN_SET ->
          response(
              false,
              "asset "
                  + id
                  + " is a member of set "
                  + refusal.getSetId()
                  + registry
                      .<Optional<RetainedSaveDescription>>readLocal(
                          view -> RetainedSaveDescription.find(view, refusal.getSetId()))
                      .map(kept -> ", which is " + kept.text() + "; " + kept.advice())
                      .orElse("; delete the set first"));
      case WHY_KEPT_FOR_VM ->
          response(
              false,
              "asset "
                  + id
                  + " is the head of a VM"
                  + save.map(kept -> ", " + ApiErrors.quoted(kept.vm())).orElse("")
                  + "; use \"vm restore\" or \"vm delete\"");
      case WHY_KEPT -> kept(id, before);
      case WHY_TOO_YOUNG, WHY_UNSPECIFIED, UNRECOGNIZED ->
          throw new IllegalStateException("not an answer to this command: " + marked);
    };
  }

  private static DeleteAssetResponse response(boolean deleted, String message) {
    return DeleteAssetResponse.newBuilder().setDeleted(deleted).setMessage(message).build();
  }
}
