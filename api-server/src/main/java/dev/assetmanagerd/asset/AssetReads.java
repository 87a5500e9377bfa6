package dev.assetmanagerd.asset;

import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetFilter;
import dev.assetmanagerd.api.v1.AssetStatus;
import dev.assetmanagerd.api.v1.GetAssetRequest;
import dev.assetmanagerd.api.v1.GetAssetResponse;
import dev.assetmanagerd.api.v1.ListAssetsRequest;
import dev.assetmanagerd.api.v1.ListAssetsResponse;
import dev.assetmanagerd.asset.request.AssetRequestChecks;
import dev.assetmanagerd.call.CallScope;
import dev.assetmanagerd.call.PageToken;
import dev.assetmanagerd.call.errors.ApiErrors;
import dev.assetmanagerd.call.errors.FieldChecks;
import dev.assetmanagerd.call.registry.RegistryAccess;
import dev.assetmanagerd.client.ErrorReason;
import dev.assetmanagerd.host.files.AssetErrors;
import dev.assetmanagerd.host.files.AssetFiles;
import dev.assetmanagerd.model.AssetCursor;
import dev.assetmanagerd.model.AssetQuery;
import dev.assetmanagerd.model.ChannelRules;
import dev.assetmanagerd.registry.RegistryView;
import dev.assetmanagerd.registry.model.AssetPage;
import dev.assetmanagerd.registry.model.AssetStatusMessages;
import dev.assetmanagerd.registry.table.vm.VmRows;
import dev.assetmanagerd.storage.cache.LocalBlob;
import dev.assetmanagerd.vm.v1.PendingSave;
import io.grpc.Context;
import io.grpc.Deadline;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.time.Duration;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.Executor;
import java.util.concurrent.RejectedExecutionException;
import java.util.concurrent.TimeUnit;

/** GetAsset and ListAssets. Only GetAsset updates an asset's access time. */
public final class AssetReads {
  private final RegistryAccess registry;
  private final AssetFiles files;
  private final Duration fetchTimeout;
  private final Executor waiting;
  private final AccessTimeTracker access;

  /**
   * @param fetchTimeout how long to wait for bytes if the caller sent no deadline
   * @param waiting threads that may wait that long for bytes; may refuse tasks
   */
  public AssetReads(
      RegistryAccess registry,
      AssetFiles files,
      Duration fetchTimeout,
      Executor waiting,
      AccessTimeTracker access) {
    this.registry = registry;
    this.files = files;
    this.fetchTimeout = fetchTimeout;
    this.waiting = waiting;
    this.access = access;
  }

  public CompletableFuture<GetAssetResponse> get(CallScope scope, GetAssetRequest request) {
    String id = FieldChecks.idOrChannel("id", request.getId());
    Context call = Context.current();
    return registry
        .read(
            scope,
            registry.deadline(),
            view ->
                GetAssetResponse.newBuilder()
                    .setAsset(found(view, "id", id))
                    .setMovedAt(movedAt(view, id))
                    .build())
        .thenCompose(response -> {
          Asset asset = response.getAsset();
          if (request.getEnsureLocal() || (scope.isUse() && !request.getRequireBytes())) {
            access.touched(asset.getId());
          }
          scope.doing("the bytes of the asset are being fetched to this host");
          return request.getEnsureLocal()
              ? local(asset, call)
                  .exceptionallyCompose(failure -> localNow(scope, id, call, failure))
              : request.getRequireBytes()
                  ? CompletableFuture.runAsync(
                          () -> requireBytes(asset), call.fixedContextExecutor(waiting))
                      .thenApply(done -> response)
                  : CompletableFuture.completedFuture(response);
        });
  }

  private static long movedAt(RegistryView view, String reference) {
    return FieldChecks.isChannel(reference)
        ? view.channels()
            .find(reference)
            .map(channel -> channel.getCurrent().getMovedAt())
            .orElse(0L)
        : 0;
  }

  private void requireBytes(Asset asset) {
    if (asset.getStatus() != AssetStatus.ASSET_STATUS_AVAILABLE) {
      throw ApiErrors.failedPrecondition(
          "id: " + AssetStatusMessages.notAvailable(asset.getId(), asset.getStatus()));
    }
    try {
      if (!files.isHere(asset) && files.reader(asset).stat(asset.getLocation()).isEmpty()) {
        throw AssetErrors.missing(asset);
      }
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  private CompletableFuture<GetAssetResponse> local(Asset asset, Context call) {
    return localPath(asset, call)
        .thenApply(
            path -> GetAssetResponse.newBuilder().setAsset(asset).setLocalPath(path).build());
  }

  /**
   * Tries once more after missing or wrong bytes. GetAsset holds no lease, so the asset may have
   * been deleted meanwhile, and even registered again. That is no data loss.
   */
  private CompletableFuture<GetAssetResponse> localNow(
      CallScope scope, String id, Context call, Throwable failure) {
    if (!ApiErrors.isDataLoss(failure)) {
      return CompletableFuture.failedFuture(failure);
    }
    return registry
        .read(scope, registry.deadline(), view -> found(view, "id", id))
        .thenCompose(asset -> local(asset, call));
  }

  private CompletableFuture<String> localPath(Asset asset, Context call) {
    Deadline caller = call.getDeadline();
    Deadline deadline =
        caller == null ? Deadline.after(fetchTimeout.toNanos(), TimeUnit.NANOSECONDS) : caller;
    try {
      return CompletableFuture.supplyAsync(
          () -> fetched(asset, deadline), call.fixedContextExecutor(waiting));
    } catch (RejectedExecutionException e) {
      throw ApiErrors.resourceExhausted(
          "ensure_local: too many calls are waiting for downloads on this node; nothing was changed");
    }
  }

  /** Returns the asset of an id or a channel; throws if there is none or it is being deleted. */
  public static Asset found(RegistryView view, String field, String reference) {
    String id = resolved(view, field, reference);
    Asset asset =
        view.asset(id)
            .orElseThrow(() ->
                ErrorReason.ASSET_NOT_FOUND.error(
                    field + ": there is no asset " + ApiErrors.quoted(id)));
    if (asset.getStatus() == AssetStatus.ASSET_STATUS_DELETING) {
      throw ErrorReason.ASSET_NOT_FOUND.error(
          field + ": asset " + ApiErrors.quoted(id) + " is being deleted");
    }
    return asset;
  }

  private static RuntimeException withoutSave(RegistryView view, String field, String name) {
    ErrorReason reason =
        view.saves()
            .vms()
            .live(name)
            .map(vm ->
                VmRows.pending(vm).stream().allMatch(PendingSave::getLost)
                    ? ErrorReason.VM_NEVER_SAVED
                    : ErrorReason.SAVE_PENDING)
            .orElse(ErrorReason.VM_NOT_FOUND);
    return reason.addTo(
        ApiErrors.notFound(field + ": the VM " + ApiErrors.quoted(name) + " has no snapshot"));
  }

  /** Returns an id as it is, and for a channel the id of its target. */
  public static String resolved(RegistryView view, String field, String reference) {
    Optional<String> vm = FieldChecks.vmOf(reference);
    if (vm.isPresent()) {
      return view.saves().newest(vm.get()).orElseThrow(() -> withoutSave(view, field, vm.get()));
    }
    String id = ChannelRules.isName(reference) ? view.channels().resolve(reference) : reference;
    if (ChannelRules.isName(id)) {
      throw ErrorReason.ASSET_NOT_FOUND.error(
          field + ": there is no channel " + ApiErrors.quoted(id) + ", or it has no target yet");
    }
    return id;
  }

  private String fetched(Asset asset, Deadline deadline) {
    Duration timeout = Duration.ofNanos(Math.max(0, deadline.timeRemaining(TimeUnit.NANOSECONDS)));
    try (LocalBlob file = files.hold(asset, timeout, /* signed= */ false)) {
      return file.path().toString();
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
  }

  public CompletableFuture<ListAssetsResponse> list(CallScope scope, ListAssetsRequest request) {
    AssetFilter filter = AssetFilters.read(request);
    AssetQuery query =
        AssetRequestChecks.list(filter, request.getPageSize(), request.getPageToken());
    return registry.read(
        scope,
        registry.deadline(),
        view -> {
          AssetPage page = view.list(query, filter);
          return ListAssetsResponse.newBuilder()
              .addAllAssets(page.assets())
              .setNextPageToken(token(page, query))
              .putAllStandings(
                  request.getWithStandings()
                      ? view.context().standings().ofAll(page.assets())
                      : Map.of())
              .build();
        });
  }

  public static String token(AssetPage page, AssetQuery query) {
    AssetCursor next = page.next();
    return next == null ? "" : PageToken.encode(next, query.type(), query.status(), query.labels());
  }
}
