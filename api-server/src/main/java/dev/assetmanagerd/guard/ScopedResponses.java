package dev.assetmanagerd.guard;

import com.google.protobuf.Message;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetStatus;
import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.call.errors.ApiErrors;
import dev.assetmanagerd.call.registry.RegistryAccess;
import dev.assetmanagerd.channel.v1.GetChannelResponse;
import dev.assetmanagerd.channel.v1.ListChannelsResponse;
import dev.assetmanagerd.console.v1.GetOverviewResponse;
import dev.assetmanagerd.garbage.v1.ExplainAssetResponse;
import dev.assetmanagerd.garbage.v1.ExplainAssetResponse.Kind;
import dev.assetmanagerd.lease.v1.ListLeasesResponse;
import dev.assetmanagerd.model.AccessScope;
import dev.assetmanagerd.registry.RegistryView;
import dev.assetmanagerd.registry.table.vm.ScopeVisibility;
import dev.assetmanagerd.watch.v1.Change;
import dev.assetmanagerd.watch.v1.WatchAssetsResponse;
import java.util.List;
import java.util.function.Function;
import java.util.function.Predicate;

/** Removes from responses what is outside a scope. */
record ScopedResponses(RegistryAccess registry, AccessScope scope) {
  /** Returns the response for the caller. Throws if it still has an asset of another scope. */
  Message shown(Message response) {
    Message shown =
        switch (response) {
          case ListChannelsResponse list -> read(view -> channels(view, list));
          case GetChannelResponse get -> read(view -> history(view, get));
          case ListLeasesResponse list -> read(view -> leases(view, list));
          case WatchAssetsResponse watch when watch.getChangesCount() > 0 ->
              read(view -> changes(view, watch));
          case ExplainAssetResponse explained -> read(view -> reasons(view, explained));
          case GetOverviewResponse overview ->
              overview.toBuilder()
                  .setScope(scope.message())
                  .clearSamples()
                  .clearVms()
                  .clearSaves()
                  .build();
          default -> response;
        };
    require(hasOnlyReadable(shown));
    return shown;
  }

  private ScopeVisibility visibility(RegistryView view) {
    return new ScopeVisibility(view.context(), scope);
  }

  private Message channels(RegistryView view, ListChannelsResponse list) {
    return list.toBuilder()
        .clearChannels()
        .addAllChannels(only(list.getChannelsList(), visibility(view)::reads))
        .build();
  }

  private Message history(RegistryView view, GetChannelResponse get) {
    require(visibility(view).reads(get.getChannel()));
    return scope.moves(get.getChannel().getName())
        ? get
        : get.toBuilder()
            .clearHistory()
            .addAllHistory(
                only(
                    get.getHistoryList(),
                    move ->
                        view.asset(move.getAssetId())
                            .filter(asset -> asset.getChecksum().equals(move.getChecksum()))
                            .isPresent()))
            .build();
  }

  /** The holders of a shared asset are the VMs of all teams. All leases are on one asset. */
  private Message leases(RegistryView view, ListLeasesResponse list) {
    return list.getLeasesList().stream()
            .limit(1)
            .allMatch(lease -> view.asset(lease.getAssetId()).filter(this::showsLeases).isPresent())
        ? list
        : ListLeasesResponse.getDefaultInstance();
  }

  private boolean showsLeases(Asset asset) {
    return scope.owns(asset) && !scope.isOnlyFirstUserOf(asset);
  }

  private Message changes(RegistryView view, WatchAssetsResponse watch) {
    return watch.toBuilder()
        .clearChanges()
        .addAllChanges(only(watch.getChangesList(), change -> concerns(view, change)))
        .build();
  }

  private boolean concerns(RegistryView view, Change change) {
    Asset asset = change.getAsset();
    boolean readable = scope.reads(asset.getLabelsMap()) && !view.hides(asset, view.visibility());
    return switch (change.getKind()) {
      case KIND_ASSET -> readable && scope.isIn(asset.getLabelsMap());
      case KIND_LEASE -> readable && showsLeases(asset);
      case KIND_CHANNEL -> readable && visibility(view).reads(change.getChannel());
      default -> false;
    };
  }

  /** A shared blob would tell that another scope has the same bytes. */
  private Message reasons(RegistryView view, ExplainAssetResponse explained) {
    Asset asset = explained.getAsset();
    require(!view.hides(asset, view.visibility()));
    // A set is shared only as far as its members are, and those of a deleted set may be gone.
    require(
        asset.getType() != AssetType.ASSET_TYPE_SET
            || asset.getStatus() != AssetStatus.ASSET_STATUS_DELETING
            || scope.isIn(asset.getLabelsMap()));
    return explained.toBuilder()
        .clearReasons()
        .addAllReasons(
            explained.getReasonsList().stream()
                .filter(reason -> reason.getKind() != Kind.KIND_BLOB_SHARED)
                .distinct()
                .toList())
        .build();
  }

  private boolean hasOnlyReadable(Object value) {
    return switch (value) {
      case Asset asset ->
          scope.reads(asset.getLabelsMap())
              && asset.getType() != AssetType.ASSET_TYPE_SNAPSHOT_FILE;
      case Message message ->
          message.getAllFields().values().stream().allMatch(this::hasOnlyReadable);
      case List<?> list -> list.stream().allMatch(this::hasOnlyReadable);
      default -> true;
    };
  }

  private Message read(Function<RegistryView, Message> filter) {
    return registry.readLocal(RegistryAccess.limited(scope, filter));
  }

  private void require(boolean allowed) {
    if (!allowed) {
      throw ApiErrors.permissionDenied(scope.excludes("a part of the answer"));
    }
  }

  private static <T> List<T> only(List<T> all, Predicate<T> shown) {
    return all.stream().filter(shown).toList();
  }
}
