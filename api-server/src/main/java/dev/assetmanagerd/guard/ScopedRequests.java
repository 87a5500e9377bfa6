package dev.assetmanagerd.guard;

import com.google.protobuf.InvalidProtocolBufferException;
import com.google.protobuf.Message;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.api.v1.DeleteAssetRequest;
import dev.assetmanagerd.api.v1.ListAssetsRequest;
import dev.assetmanagerd.api.v1.UploadAssetMetadata;
import dev.assetmanagerd.api.v1.UploadAssetRequest;
import dev.assetmanagerd.asset.AssetFilters;
import dev.assetmanagerd.call.errors.ApiErrors;
import dev.assetmanagerd.call.registry.RegistryAccess;
import dev.assetmanagerd.channel.v1.DeleteChannelRequest;
import dev.assetmanagerd.channel.v1.GetChannelRequest;
import dev.assetmanagerd.channel.v1.MoveChannelRequest;
import dev.assetmanagerd.channel.v1.RollBackChannelRequest;
import dev.assetmanagerd.image.v1.GetPullRequest;
import dev.assetmanagerd.image.v1.PullAssetRequest;
import dev.assetmanagerd.image.v1.PullWithLoginRequest;
import dev.assetmanagerd.label.v1.ChangeLabelsRequest;
import dev.assetmanagerd.lease.v1.ListLeasesRequest;
import dev.assetmanagerd.model.AccessScope;
import dev.assetmanagerd.registry.RegistryView;
import dev.assetmanagerd.registry.table.FormerIds;
import dev.assetmanagerd.registry.table.vm.ScopeVisibility;
import dev.assetmanagerd.search.v1.FindAssetsRequest;
import dev.assetmanagerd.set.v1.CreateSetRequest;
import dev.assetmanagerd.set.v1.UploadSetRequest;
import dev.assetmanagerd.transfer.v1.AbortUploadRequest;
import dev.assetmanagerd.transfer.v1.CompleteUploadRequest;
import dev.assetmanagerd.transfer.v1.GetUploadRequest;
import dev.assetmanagerd.transfer.v1.OpenUploadRequest;
import dev.assetmanagerd.transfer.v1.WriteUploadRequest;
import dev.assetmanagerd.watch.v1.WatchAssetsRequest;
import java.io.UncheckedIOException;
import java.util.Map;
import java.util.Optional;
import java.util.function.Predicate;

/**
 * Refuses requests that name something outside a scope, and adds the scope's labels to those that
 * create or list assets. Blocks.
 */
record ScopedRequests(RegistryAccess registry, AccessScope scope) {
  private static final String ARCHIVE = "archive://";

  /** Returns the request for the handler, or throws the refusal. */
  Message admitted(Message request) {
    return switch (request) {
      // The registry decides these, so that its audit trail also has their refusals.
      case MoveChannelRequest _,
          RollBackChannelRequest _,
          DeleteChannelRequest _,
          ChangeLabelsRequest _,
          DeleteAssetRequest _ ->
          request;
      // A stream is checked once. The base of its chunks is looked up in the limited registry.
      case UploadAssetRequest upload ->
          upload.hasMetadata()
              ? upload.toBuilder().setMetadata(created(upload.getMetadata())).build()
              : upload;
      case UploadSetRequest upload ->
          upload.hasSet() ? upload.toBuilder().setSet(created(upload.getSet())).build() : upload;
      case WriteUploadRequest write ->
          write.hasHeader() ? ofOwnUpload(write, write.getHeader().getUploadId()) : write;
      case OpenUploadRequest open ->
          open.toBuilder().setMetadata(created(open.getMetadata())).build();
      case GetUploadRequest get -> ofOwnUpload(get, get.getUploadId());
      case CompleteUploadRequest complete -> ofOwnUpload(complete, complete.getUploadId());
      case AbortUploadRequest abort -> ofOwnUpload(abort, abort.getUploadId());
      case CreateSetRequest set -> created(set);
      case PullAssetRequest pull -> created(pull);
      case PullWithLoginRequest login ->
          login.toBuilder().setPull(created(login.getPull())).build();
      case GetPullRequest get -> ofOwnPull(get);
      case ListAssetsRequest list ->
          list.toBuilder()
              .putAllLabelSelector(labels(AssetFilters.read(list).getLabelSelectorMap()))
              .build();
      // Exact ids and names are lookups, which also find shared assets.
      case FindAssetsRequest find ->
          find.getIdsCount() > 0 || !find.getName().isEmpty()
              ? find
              : find.toBuilder()
                  .putAllLabelSelector(labels(AssetFilters.read(find).getLabelSelectorMap()))
                  .build();
      case GetChannelRequest get -> ofVisibleChannel(get);
      case ListLeasesRequest list -> {
        require(!list.getAssetId().isEmpty(), "a list of leases without asset_id");
        yield readable(list);
      }
      case WatchAssetsRequest watch -> {
        require(watch.getVmNamesCount() == 0 && watch.getVmHost().isEmpty(), "a watch of VMs");
        yield watch;
      }
      default -> readable(request);
    };
  }

  private UploadAssetMetadata created(UploadAssetMetadata metadata) {
    requireType(metadata.getType());
    requireId(metadata.getId());
    return metadata.toBuilder()
        .putAllLabels(labels(metadata.getLabelsMap()))
        .putAllLabels(scope.mark())
        .build();
  }

  private CreateSetRequest created(CreateSetRequest set) {
    requireType(AssetType.ASSET_TYPE_SET);
    requireChannel(set.getChannel());
    requireId(set.getId());
    return readable(set).toBuilder()
        .putAllLabels(labels(set.getLabelsMap()))
        .putAllLabels(scope.mark())
        .build();
  }

  private PullAssetRequest created(PullAssetRequest pull) {
    requireChannel(pull.getChannel());
    if (pull.getSource().startsWith(ARCHIVE)) { // the pull deletes it
      requireAsset(pull.getSource().substring(ARCHIVE.length()), scope::covers);
    }
    return readable(pull).toBuilder().setMetadata(created(pull.getMetadata())).build();
  }

  /** Returns the labels to add to these. */
  private Map<String, String> labels(Map<String, String> given) {
    scope.conflict(given).ifPresent(label -> require(false, label));
    return scope.labels();
  }

  /** A pull may leave its type open. The registry then checks what it turns out to be. */
  private void requireType(AssetType type) {
    require(
        type == AssetType.ASSET_TYPE_UNSPECIFIED || scope.allows(type),
        "the type " + AccessScope.nameOf(type));
  }

  private void requireId(String id) {
    requireAsset(id, scope::covers);
    Predicate<RegistryView> free = view -> !new FormerIds(view.context()).wasOutside(scope, id);
    require(
        registry.readLocal(free::test) || holdsNow(free),
        "the deleted asset " + ApiErrors.quoted(id));
  }

  private void requireChannel(String name) {
    require(name.isEmpty() || scope.moves(name), "the channel " + ApiErrors.quoted(name));
  }

  private <M extends Message> M readable(M request) {
    RequestReferences named = RequestReferences.of(request);
    named.vms().forEach(vm -> require(false, "the VM " + ApiErrors.quoted(vm)));
    named.ids().forEach(reference -> requireAsset(reference, _ -> true));
    return request;
  }

  /**
   * This only names the reason early. If this node is behind, or the asset changes meanwhile, the
   * handler does not find it, or the registry rejects the command.
   */
  private void requireAsset(String reference, Predicate<Asset> allowed) {
    Predicate<RegistryView> fits =
        view -> {
          var visibility = new ScopeVisibility(view.context(), scope);
          String id = view.channels().resolve(reference);
          return view.asset(id)
              .map(asset -> visibility.reads(asset) && allowed.test(asset))
              .or(() -> view.deleted().deletion(id, 0).map(old -> visibility.reads(old.record())))
              .orElse(true);
        };
    require(
        reference.isEmpty() || registry.readLocal(fits::test) || holdsNow(fits),
        "the asset " + ApiErrors.quoted(reference));
  }

  private GetChannelRequest ofVisibleChannel(GetChannelRequest request) {
    Predicate<RegistryView> fits =
        view ->
            view.channels().find(request.getName()).stream()
                .allMatch(new ScopeVisibility(view.context(), scope)::reads);
    require(
        registry.readLocal(fits::test) || holdsNow(fits),
        "the channel " + ApiErrors.quoted(request.getName()));
    return request;
  }

  private Message ofOwnUpload(Message request, String id) {
    require(
        holdsNow(view ->
            view.uploads().find(id).stream()
                .map(upload -> parsed(() -> UploadAssetMetadata.parseFrom(upload.getMetadata())))
                .allMatch(metadata ->
                    scope.isOwn(metadata.getLabelsMap()) && scope.allows(metadata.getType()))),
        "the upload " + ApiErrors.quoted(id));
    return request;
  }

  /** An automatic build has a key too, but no order. */
  private GetPullRequest ofOwnPull(GetPullRequest request) {
    String key = request.getKey();
    require(
        holdsNow(view -> {
          Optional<PullAssetRequest> pull =
              view.pull(key)
                  .map(order -> parsed(() -> PullAssetRequest.parseFrom(order.getRequest())));
          return pull.map(found -> scope.isOwn(found.getMetadata().getLabelsMap()))
              .orElseGet(() -> view.builds().outline(key).isEmpty());
        }),
        "the pull " + ApiErrors.quoted(key));
    return request;
  }

  private boolean holdsNow(Predicate<RegistryView> condition) {
    registry.awaitLinearizable();
    return registry.readLocal(condition::test);
  }

  private void require(boolean allowed, String what) {
    if (!allowed) {
      throw ApiErrors.permissionDenied(scope.excludes(what));
    }
  }

  private interface Parsing<M> {
    M parse() throws InvalidProtocolBufferException;
  }

  private static <M> M parsed(Parsing<M> parsing) {
    try {
      return parsing.parse();
    } catch (InvalidProtocolBufferException e) {
      throw new UncheckedIOException(e);
    }
  }
}
