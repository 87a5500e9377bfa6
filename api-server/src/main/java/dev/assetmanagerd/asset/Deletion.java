package dev.assetmanagerd.asset;

import dev.assetmanagerd.api.v1.DeleteAssetRequest;
import dev.assetmanagerd.api.v1.DeleteAssetResponse;
import dev.assetmanagerd.call.ApiErrors;
import dev.assetmanagerd.call.CallScope;
import dev.assetmanagerd.call.Fields;
import dev.assetmanagerd.call.RegistryAccess;
import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.log.v1.DeletionMarked;
import dev.assetmanagerd.log.v1.DeletionMarked.Refusal;
import dev.assetmanagerd.log.v1.MarkDeleting;
import dev.assetmanagerd.log.v1.Outcome;
import dev.assetmanagerd.log.v1.PurgeDeleted;
import dev.assetmanagerd.process.FailPoint;
import dev.assetmanagerd.process.FailPoints;
import dev.assetmanagerd.text.DurationText;
import io.grpc.Deadline;
import java.time.Duration;
import java.util.concurrent.CompletableFuture;

/**
 * DeleteAsset: marks the asset, so that nobody can use it any more. The reaper does the rest when
 * it can no longer be undeleted.
 */
public final class Deletion {
  private static final int PURGED_MAX = 1000;

  private final RegistryAccess registry;
  private final Duration undeleteWindow;
  private final Runnable reaper;
  private final FailPoints failPoints;

  /**
   * @param undeleteWindow how long a deleted asset can be brought back
   * @param reaper run when there is something to delete
   */
  public Deletion(
      RegistryAccess registry, Duration undeleteWindow, Runnable reaper, FailPoints failPoints) {
    this.undeleteWindow = undeleteWindow;
    this.registry = registry;
    this.reaper = reaper;
    this.failPoints = failPoints;
  }

  public CompletableFuture<DeleteAssetResponse> delete(
      CallScope scope, DeleteAssetRequest request) {
    String id = Fields.id("id", request.getId());
    Command.Builder command =
        Command.newBuilder()
            .setMarkDeleting(
                MarkDeleting.newBuilder()
                    .addAssetIds(id)
                    .setEndLeases(request.getForce())
                    .setUndeleteMillis(request.getNow() ? 0 : undeleteWindow.toMillis())
                    .setReason(MarkDeleting.Reason.REASON_REQUESTED));
    Deadline deadline = registry.deadline();
    return registry
        .propose(scope, scope.keyed(command), deadline)
        .thenApply(Outcome::getDeletionMarked)
        .thenCompose(
            marked ->
                request.getNow()
                        && marked.getMarkedCount() == 0
                        && marked.getRefused(0).getWhy() == DeletionMarked.Why.WHY_NOT_FOUND
                    ? purge(scope, id, marked, deadline)
                    : CompletableFuture.completedFuture(response(id, marked)));
  }

  /**
   * Whoever repeats a deletion with "now" wants the bytes gone. Below format level 4, there is
   * nothing to purge.
   */
  private CompletableFuture<DeleteAssetResponse> purge(
      CallScope scope, String id, DeletionMarked marked, Deadline deadline) {
    Command.Builder command =
        Command.newBuilder()
            .setPurgeDeleted(PurgeDeleted.newBuilder().setAssetId(id).setLimit(PURGED_MAX));
    return registry
        .readApplied(scope.writeIndex().orElseThrow(), view -> view.deleted().find(id, 0))
        .thenCompose(
            deleted ->
                deleted.isEmpty()
                    ? CompletableFuture.completedFuture(response(id, marked))
                    : registry
                        .propose(scope, scope.signed(command), deadline)
                        .thenApply(purged -> response(true, "asset " + id + " deleted")));
  }

  private DeleteAssetResponse response(String id, DeletionMarked marked) {
    if (marked.getMarkedCount() == 1) {
      failPoints.hit(FailPoint.DELETE_AFTER_MARK);
      reaper.run();
      return response(
          true,
          "asset "
              + id
              + " deleted"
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
                  + (refusal.getLeaseCount() == 1 ? " reference" : " references")
                  + "; release them first, or delete with force");
      case WHY_IN_CHANNEL ->
          response(
              false,
              "asset "
                  + id
                  + " is the present or the next target of channel "
                  + refusal.getChannel()
                  + "; move or delete the channel first");
      case WHY_TOO_YOUNG, WHY_UNSPECIFIED, UNRECOGNIZED ->
          throw new IllegalStateException("not an answer to this command: " + marked);
    };
  }

  private static DeleteAssetResponse response(boolean deleted, String message) {
    return DeleteAssetResponse.newBuilder().setDeleted(deleted).setMessage(message).build();
  }
}
