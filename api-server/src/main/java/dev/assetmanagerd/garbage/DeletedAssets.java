package dev.assetmanagerd.garbage;

import com.google.common.primitives.Longs;
import dev.assetmanagerd.call.ApiErrors;
import dev.assetmanagerd.call.CallScope;
import dev.assetmanagerd.call.Fields;
import dev.assetmanagerd.call.IdPageToken;
import dev.assetmanagerd.call.Pages;
import dev.assetmanagerd.call.RegistryAccess;
import dev.assetmanagerd.garbage.v1.DeletedAsset;
import dev.assetmanagerd.garbage.v1.ListDeletedAssetsRequest;
import dev.assetmanagerd.garbage.v1.ListDeletedAssetsResponse;
import dev.assetmanagerd.garbage.v1.PurgeDeletedAssetsRequest;
import dev.assetmanagerd.garbage.v1.PurgeDeletedAssetsResponse;
import dev.assetmanagerd.garbage.v1.UndeleteAssetRequest;
import dev.assetmanagerd.garbage.v1.UndeleteAssetResponse;
import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.log.v1.DeletedPurged;
import dev.assetmanagerd.log.v1.PurgeDeleted;
import dev.assetmanagerd.log.v1.UndeleteAsset;
import dev.assetmanagerd.registry.DeletedRows;
import io.grpc.Deadline;
import java.util.List;
import java.util.concurrent.CompletableFuture;

/** Lists the assets that can be undeleted, brings them back, and purges them early. */
final class DeletedAssets {
  /**
   * Assets are read in small steps, because a thousand may have far more labels than fit into an
   * answer.
   */
  private static final int READ_AT_ONCE = 100;

  private final RegistryAccess registry;

  DeletedAssets(RegistryAccess registry) {
    this.registry = registry;
  }

  CompletableFuture<ListDeletedAssetsResponse> list(
      CallScope scope, ListDeletedAssetsRequest request) {
    int size = Pages.size(request.getPageSize());
    long below = request.getPageToken().isEmpty() ? Long.MAX_VALUE : number(request.getPageToken());
    return registry.read(scope, registry.deadline(), view -> page(view.deleted(), below, size));
  }

  private static long number(String token) {
    Long number =
        Longs.tryParse(
            IdPageToken.decode("page_token", token, ListDeletedAssetsRequest.getDefaultInstance()));
    if (number == null) {
      throw ApiErrors.invalid("page_token", token, "is not a token of this list");
    }
    return number;
  }

  private static ListDeletedAssetsResponse page(DeletedRows rows, long below, int size) {
    ListDeletedAssetsResponse.Builder page = ListDeletedAssetsResponse.newBuilder();
    long last = below;
    long bytes = 0;
    for (List<DeletedAsset> some = rows.page(last, READ_AT_ONCE);
        !some.isEmpty();
        some = rows.page(last, READ_AT_ONCE)) {
      for (DeletedAsset asset : some) {
        bytes += asset.getSerializedSize();
        if (page.getAssetsCount() == size || bytes > Pages.MAX_BYTES) {
          return page.setNextPageToken(
                  IdPageToken.encode(
                      Long.toString(last), ListDeletedAssetsRequest.getDefaultInstance()))
              .build();
        }
        page.addAssets(asset);
        last = asset.getNumber();
      }
    }
    return page.build();
  }

  CompletableFuture<UndeleteAssetResponse> undelete(CallScope scope, UndeleteAssetRequest request) {
    Command.Builder command =
        Command.newBuilder()
            .setUndeleteAsset(
                UndeleteAsset.newBuilder()
                    .setAssetId(Fields.id("asset_id", request.getAssetId()))
                    .setNumber(request.getNumber()));
    return registry
        .propose(scope, scope.keyed(command), registry.deadline())
        .thenApply(
            outcome ->
                UndeleteAssetResponse.newBuilder()
                    .setAsset(outcome.getAssetUndeleted().getAsset())
                    .build());
  }

  /** Blocks until all are purged. The reaper deletes their blobs. */
  PurgeDeletedAssetsResponse purge(CallScope scope, PurgeDeletedAssetsRequest request) {
    if (request.getAll() != request.getAssetId().isEmpty()) {
      throw ApiErrors.invalid("asset_id", "give either asset_id or all");
    }
    PurgeDeleted.Builder purge =
        PurgeDeleted.newBuilder()
            .setAssetId(Fields.optionalId("asset_id", request.getAssetId()))
            .setAll(request.getAll())
            .setLimit(Reaper.BATCH);
    Deadline deadline = registry.deadlineForLongWork();
    long count = 0;
    boolean more = true;
    for (int batch = 0; more; batch++) {
      DeletedPurged purged =
          registry
              .proposeAndWait(
                  scope, scope.keyed(Command.newBuilder().setPurgeDeleted(purge), batch), deadline)
              .getDeletedPurged();
      count += purged.getAssetIdsCount();
      more = purged.getMore();
    }
    return PurgeDeletedAssetsResponse.newBuilder().setPurged(count).build();
  }
}
