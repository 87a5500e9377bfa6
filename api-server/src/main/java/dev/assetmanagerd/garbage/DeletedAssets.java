package dev.assetmanagerd.garbage;

import com.google.common.primitives.Longs;
import com.google.protobuf.ByteString;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.StorageBackend;
import dev.assetmanagerd.asset.ExactFields;
import dev.assetmanagerd.asset.StoredBlobHasher;
import dev.assetmanagerd.call.CallScope;
import dev.assetmanagerd.call.PageLimits;
import dev.assetmanagerd.call.PageToken;
import dev.assetmanagerd.call.errors.ApiErrors;
import dev.assetmanagerd.call.errors.FieldChecks;
import dev.assetmanagerd.call.registry.RegistryAccess;
import dev.assetmanagerd.garbage.v1.DeletedAsset;
import dev.assetmanagerd.garbage.v1.ExactDeletion;
import dev.assetmanagerd.garbage.v1.ListDeletedAssetsRequest;
import dev.assetmanagerd.garbage.v1.ListDeletedAssetsResponse;
import dev.assetmanagerd.garbage.v1.PurgeDeletedAssetsRequest;
import dev.assetmanagerd.garbage.v1.PurgeDeletedAssetsResponse;
import dev.assetmanagerd.garbage.v1.UndeleteAssetRequest;
import dev.assetmanagerd.garbage.v1.UndeleteAssetResponse;
import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.log.v1.DeletedPurged;
import dev.assetmanagerd.log.v1.Outcome;
import dev.assetmanagerd.log.v1.PurgeDeleted;
import dev.assetmanagerd.log.v1.UndeleteAsset;
import dev.assetmanagerd.manifest.SetWithManifest;
import dev.assetmanagerd.registry.RegistryView;
import dev.assetmanagerd.registry.sql.PageBytes;
import dev.assetmanagerd.registry.table.blob.DeletedAssetRows;
import dev.assetmanagerd.registry.table.blob.DeletedAssetRows.Deletion;
import dev.assetmanagerd.storage.blob.BlobReader;
import dev.assetmanagerd.storage.blob.BlobStat;
import dev.assetmanagerd.storage.blob.Sha256;
import io.grpc.Deadline;
import java.io.IOException;
import java.util.List;
import java.util.function.Supplier;
import java.util.stream.Stream;

/** Lists the assets that can be undeleted, brings them back, and purges them early. */
final class DeletedAssets {
  /**
   * Assets are read in small steps, because a thousand may have far more labels than fit into an
   * answer.
   */
  private static final int READ_AT_ONCE = 100;

  /** A page ends after this many hidden assets, so that it does not hold the registry for long. */
  private static final int MAX_HIDDEN = 50_000;

  private final RegistryAccess registry;
  private final Supplier<StorageBackend> backend;
  private final BlobReader store;
  private final StoredBlobHasher content;

  /**
   * @param backend the backend that assets in the store are recorded with
   */
  DeletedAssets(
      RegistryAccess registry,
      Supplier<StorageBackend> backend,
      BlobReader store,
      StoredBlobHasher content) {
    this.backend = backend;
    this.store = store;
    this.content = content;
    this.registry = registry;
  }

  ListDeletedAssetsResponse list(CallScope scope, ListDeletedAssetsRequest request) {
    int size = PageLimits.size(request.getPageSize());
    long below = request.getPageToken().isEmpty() ? Long.MAX_VALUE : number(request.getPageToken());
    return registry.readAndWait(
        scope,
        registry.deadline(),
        view -> page(view, below, size, request.getHideExpiredSnapshots()));
  }

  private static long number(String token) {
    Long number =
        Longs.tryParse(
            PageToken.decode("page_token", token, ListDeletedAssetsRequest.getDefaultInstance()));
    if (number == null) {
      throw ApiErrors.invalid("page_token", token, "is not a token of this list");
    }
    return number;
  }

  private static ListDeletedAssetsResponse page(
      RegistryView view, long below, int size, boolean hideExpired) {
    DeletedAssetRows rows = view.deleted();
    ListDeletedAssetsResponse.Builder page =
        ListDeletedAssetsResponse.newBuilder().setLastNumber(rows.lastNumber());
    long last = below;
    long bytes = 0;
    int hidden = 0;
    for (List<DeletedAsset> some = rows.page(last, READ_AT_ONCE);
        !some.isEmpty();
        some = rows.page(last, READ_AT_ONCE)) {
      for (DeletedAsset asset : some) {
        boolean omitted =
            (hideExpired && asset.getExpiredSnapshot())
                || view.hides(asset.getAsset(), view.visibility());
        if (omitted && ++hidden <= MAX_HIDDEN) {

          last = asset.getNumber();
          continue;
        }
        bytes += asset.getSerializedSize();
        if (page.getAssetsCount() == size || bytes > PageBytes.MAX || hidden > MAX_HIDDEN) {
          return page.setNextPageToken(
                  PageToken.encode(
                      Long.toString(last), ListDeletedAssetsRequest.getDefaultInstance()))
              .build();
        }
        page.addAssets(withSetBytes(rows, asset));
        last = asset.getNumber();
      }
    }
    return page.build();
  }

  private static DeletedAsset withSetBytes(DeletedAssetRows rows, DeletedAsset deleted) {
    Asset asset = deleted.getAsset();
    if (!SetWithManifest.isSet(asset)) {
      return deleted;
    }
    ByteString manifest = rows.get(deleted.getNumber()).record().getMetadata();
    return deleted.toBuilder().setSetBytes(SetWithManifest.fullBytes(asset, manifest)).build();
  }

  /** Blocks until the asset is back. */
  UndeleteAssetResponse undelete(CallScope scope, UndeleteAssetRequest request) throws IOException {
    String id = FieldChecks.id("asset_id", request.getAssetId());
    UndeleteAsset.Builder undelete =
        UndeleteAsset.newBuilder().setAssetId(id).setNumber(request.getNumber());
    List<Deletion> returning =
        registry.readLinearizableAndWait(
            registry.deadline(), view -> returning(view, id, request.getNumber()));
    List<Asset> atPaths =
        returning.stream().map(one -> one.record().getAsset()).filter(this::isAtOwnPath).toList();
    if (!atPaths.isEmpty() && registry.replayed(scope, registry.deadline()).isEmpty()) {
      for (Asset asset : atPaths) {
        checkUnchanged(scope, asset);
      }
      undelete.setNumber(returning.getFirst().number());
    }
    Outcome outcome =
        registry.proposeAndWait(
            scope,
            scope.keyed(Command.newBuilder().setUndeleteAsset(undelete)),
            registry.deadlineAfterTransfer());
    return UndeleteAssetResponse.newBuilder()
        .setAsset(outcome.getAssetUndeleted().getAsset())
        .build();
  }

  /** A deletion, followed by those of the members that come back with it. */
  private static List<Deletion> returning(RegistryView view, String id, long number) {
    return view.deleted().deletion(id, number).stream()
        .flatMap(named ->
            Stream.concat(
                Stream.of(named),
                named.record().getMembersList().stream()
                    .filter(member -> view.asset(member.getAssetId()).isEmpty())
                    .flatMap(member -> view.deleted().deletion(member).stream())))
        .toList();
  }

  /** After a deletion, the owner of a registered path may put another file there. */
  private boolean isAtOwnPath(Asset asset) {
    return asset.getBackend() == backend.get() && !Sha256.isLocationOfAny(asset.getLocation());
  }

  private void checkUnchanged(CallScope scope, Asset asset) throws IOException {
    BlobStat file =
        store
            .stat(asset.getLocation())
            .filter(found -> found.sizeBytes() == asset.getSizeBytes())
            .orElseThrow(() -> changed(asset));
    scope.doing(
        "the " + file.sizeBytes() + " bytes of the asset are being read",
        () -> content.timeLeft(file));
    Sha256 digest = content.digest(backend.get(), store, file, registry.deadlineForLongWork());
    scope.done();
    if (!asset.getChecksum().isEmpty() && !asset.getChecksum().equals(digest.hex())) {
      throw changed(asset);
    }
  }

  private static RuntimeException changed(Asset asset) {
    return ApiErrors.failedPrecondition(
        "asset_id: the file %s of asset %s was removed or replaced; put its bytes back, or register the new file"
            .formatted(ApiErrors.quoted(asset.getLocation()), ApiErrors.quoted(asset.getId())));
  }

  /** Blocks until all are purged. The reaper deletes their blobs. */
  PurgeDeletedAssetsResponse purge(CallScope scope, PurgeDeletedAssetsRequest request) {
    if (request.getAllFields().size() != 1) {
      throw ApiErrors.invalid(
          "asset_id", "give either asset_id or all, or else deletion or through_number");
    }
    PurgeDeleted.Builder purge =
        PurgeDeleted.newBuilder()
            .setAssetId(FieldChecks.optionalId("asset_id", request.getAssetId()))
            .setAll(request.getAll())
            .setLimit(DeletionWorker.BATCH);
    if (request.hasDeletion()) {
      ExactDeletion one = ExactFields.deletion("deletion", request.getDeletion());
      purge.setAssetId(one.getAssetId()).setNumber(one.getNumber());
    } else if (request.getThroughNumber() != 0) {
      purge
          .setAll(true)
          .setNumber(ExactFields.deletionNumber("through_number", request.getThroughNumber()));
    }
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
