package dev.assetmanagerd.garbage;

import static dev.assetmanagerd.asset.KeeperDescription.reason;

import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetStatus;
import dev.assetmanagerd.api.v1.StorageBackend;
import dev.assetmanagerd.asset.AssetReads;
import dev.assetmanagerd.asset.DurationFormatter;
import dev.assetmanagerd.asset.KeeperDescription;
import dev.assetmanagerd.call.CallScope;
import dev.assetmanagerd.call.errors.ApiErrors;
import dev.assetmanagerd.call.errors.FieldChecks;
import dev.assetmanagerd.call.registry.RegistryAccess;
import dev.assetmanagerd.garbage.v1.DeletedAsset;
import dev.assetmanagerd.garbage.v1.ExplainAssetRequest;
import dev.assetmanagerd.garbage.v1.ExplainAssetResponse;
import dev.assetmanagerd.garbage.v1.ExplainAssetResponse.Kind;
import dev.assetmanagerd.garbage.v1.ExplainAssetResponse.Reason;
import dev.assetmanagerd.registry.RegistryView;
import dev.assetmanagerd.registry.model.BlobRef;
import dev.assetmanagerd.registry.retention.AssetKeepers;
import dev.assetmanagerd.registry.retention.Keeper;
import dev.assetmanagerd.registry.retention.RetentionPolicy;
import dev.assetmanagerd.registry.table.blob.BlobHolders.Holder;
import dev.assetmanagerd.settings.GarbageOptions;
import dev.assetmanagerd.store.StoreOwnership;
import java.time.Clock;
import java.time.Instant;
import java.util.Comparator;
import java.util.Set;
import java.util.function.Function;
import java.util.function.Supplier;
import java.util.stream.Collectors;

/** Explains whether a collection would delete an asset now, and why. Changes nothing. */
final class GarbageExplanation {
  private final RegistryAccess registry;
  private final Supplier<StorageBackend> backend;
  private final GarbageOptions options;
  private final Clock clock;

  /**
   * @param backend the backend that assets in the configured store are recorded with
   * @param clock wall time
   */
  GarbageExplanation(
      RegistryAccess registry,
      Supplier<StorageBackend> backend,
      GarbageOptions options,
      Clock clock) {
    this.backend = backend;
    this.registry = registry;
    this.options = options;
    this.clock = clock;
  }

  ExplainAssetResponse explain(CallScope scope, ExplainAssetRequest request) {
    String id = FieldChecks.idChannelOrVm("asset_id", request.getAssetId());
    Function<RegistryView, RetentionPolicy> policy =
        GarbageSearch.policy(options, scope, request.getMaxAgeSeconds());
    return registry.readAndWait(
        scope,
        registry.deadline(),
        view -> explain(view, AssetReads.resolved(view, "asset_id", id), policy.apply(view)));
  }

  private ExplainAssetResponse explain(RegistryView view, String id, RetentionPolicy policy) {
    Asset asset = view.asset(id).orElse(null);
    if (asset == null) {
      return view.deleted()
          .find(id, 0)
          .map(GarbageExplanation::deleted)
          .orElseThrow(
              () -> ApiErrors.notFound("asset_id: there is no asset " + ApiErrors.quoted(id)));
    }
    ExplainAssetResponse.Builder response = ExplainAssetResponse.newBuilder().setAsset(asset);
    if (asset.getStatus() == AssetStatus.ASSET_STATUS_DELETING) {
      return response.addReasons(deleting(view, asset)).build();
    }
    long now = clock.instant().getEpochSecond();
    new AssetKeepers(view.context(), policy)
        .of(asset, now)
        .sorted(Comparator.comparing(keeper -> keeper instanceof Keeper.RecentUse))
        .forEach(keeper -> response.addReasons(KeeperDescription.of(view, asset, keeper, now)));
    boolean collectable = response.getReasonsCount() == 0;
    if (collectable) {
      response.addReasons(collectable(asset, policy, now));
      if (view.blobs().holders().isOnHold(asset)) {
        response.addReasons(reason(Kind.KIND_ON_HOLD, StoreOwnership.HOLD));
      }
    }
    String sharing = sharing(view, asset);
    if (!sharing.isEmpty()) {
      response.addReasons(reason(Kind.KIND_BLOB_SHARED, sharing));
    }
    return response.setCollectable(collectable).build();
  }

  private static Reason collectable(Asset asset, RetentionPolicy policy, long now) {
    RetentionPolicy.Age age = policy.ageOf(asset);
    return reason(
        Kind.KIND_COLLECTABLE,
        "nothing holds it, and nobody used it for %s; it is garbage from %s on%s"
                .formatted(
                    DurationFormatter.text(now - asset.getLastAccessedAt()),
                    DurationFormatter.text(age.seconds()),
                    KeeperDescription.source(age))
            + policy.selecting(asset).stream()
                .filter(rule -> rule.getKeep() > 0)
                .map(rule ->
                    "; the retention rule %s does not keep it, because it is not %s"
                        .formatted(rule.getName(), KeeperDescription.newest(rule, asset)))
                .collect(Collectors.joining()));
  }

  private static ExplainAssetResponse deleted(DeletedAsset deleted) {
    String how =
        deleted.getCollected() ? "collected as garbage" : "deleted by " + deleted.getDeletedBy();
    return ExplainAssetResponse.newBuilder()
        .setAsset(deleted.getAsset())
        .setDeletionNumber(deleted.getNumber())
        .addReasons(
            reason(
                Kind.KIND_DELETED,
                "it was %s at %s; it can be undeleted for another %s, and its blob stays until then"
                    .formatted(
                        how,
                        Instant.ofEpochSecond(deleted.getDeletedAt()),
                        DurationFormatter.text(deleted.getExpiresInSeconds()))))
        .build();
  }

  private Reason deleting(RegistryView view, Asset asset) {
    if (asset.getBackend() == StorageBackend.STORAGE_BACKEND_HTTP) {
      return reason(
          Kind.KIND_DELETING,
          "it is being deleted: the leader deletes the record; what is at %s stays"
              .formatted(asset.getLocation()));
    }
    boolean condemned = view.blobs().isCondemned(asset.getBackend(), asset.getLocation());
    if (condemned && asset.getBackend() != backend.get()) {
      return reason(
          Kind.KIND_DELETING,
          ("it is being deleted, but its blob %s is in %s and this cluster stores assets in %s: it"
                  + " waits for a leader that is configured for its store")
              .formatted(asset.getLocation(), asset.getBackend(), backend.get()));
    }
    return reason(
        Kind.KIND_DELETING,
        condemned
            ? "it is being deleted: the leader deletes its blob %s, then the record"
                .formatted(asset.getLocation())
            : "it is being deleted: the leader deletes the record; its blob %s stays for others"
                .formatted(asset.getLocation()));
  }

  private static String sharing(RegistryView view, Asset asset) {
    BlobRef blob = SharedBlobCheck.of(asset);
    int others = SharedBlobCheck.references(view, blob) - 1;
    if (others > 0) {
      return "its blob %s stays in any case, for %d other %s it"
          .formatted(blob.location(), others, others == 1 ? "asset uses" : "assets use");
    }
    if (blob.backend() != StorageBackend.STORAGE_BACKEND_HTTP
        && view.blobs().keepsBlobsForBackups()) {
      return "its blob %s stays until the present backups are forgotten".formatted(blob.location());
    }
    Set<Holder> holders = SharedBlobCheck.holders(view, blob);
    if (holders.contains(Holder.HOLD)) {
      return "its blob %s stays until the first \"gc sweep\" after the recovery"
          .formatted(blob.location());
    }
    if (holders.contains(Holder.DELETED_ASSET)) {
      return "its blob %s stays while a deleted asset that uses it can be undeleted"
          .formatted(blob.location());
    }
    return holders.contains(Holder.UPLOAD)
        ? "its blob %s stays for now, because an upload of the same bytes is in progress"
            .formatted(blob.location())
        : "";
  }
}
