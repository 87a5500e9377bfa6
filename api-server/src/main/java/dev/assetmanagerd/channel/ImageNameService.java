package dev.assetmanagerd.channel;

import com.google.common.collect.Lists;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetStatus;
import dev.assetmanagerd.asset.AssetContentDetector;
import dev.assetmanagerd.asset.ChannelRequests;
import dev.assetmanagerd.call.CallScope;
import dev.assetmanagerd.call.PageLimits;
import dev.assetmanagerd.call.PageToken;
import dev.assetmanagerd.call.RpcTable;
import dev.assetmanagerd.call.errors.ApiErrors;
import dev.assetmanagerd.call.errors.FieldChecks;
import dev.assetmanagerd.call.registry.RegistryAccess;
import dev.assetmanagerd.fleet.FleetPrefetcher;
import dev.assetmanagerd.host.files.SignatureCheck;
import dev.assetmanagerd.imagename.v1.GetImageNameRequest;
import dev.assetmanagerd.imagename.v1.GetImageNameResponse;
import dev.assetmanagerd.imagename.v1.ImageName;
import dev.assetmanagerd.imagename.v1.ImageNameServiceGrpc;
import dev.assetmanagerd.imagename.v1.ListImageNamesRequest;
import dev.assetmanagerd.imagename.v1.ListImageNamesResponse;
import dev.assetmanagerd.imagename.v1.ReleaseImageRequest;
import dev.assetmanagerd.imagename.v1.ReleaseImageResponse;
import dev.assetmanagerd.imagename.v1.RollBackImageRequest;
import dev.assetmanagerd.imagename.v1.RollBackImageResponse;
import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.log.v1.ReleaseImage;
import dev.assetmanagerd.log.v1.RollBackImage;
import dev.assetmanagerd.model.Standings;
import dev.assetmanagerd.prepare.RegistryAssetResolver;
import dev.assetmanagerd.registry.RegistryView;
import dev.assetmanagerd.registry.command.ImageNameHandler;
import dev.assetmanagerd.registry.model.FormatFeature;
import dev.assetmanagerd.registry.sql.PageBytes;
import dev.assetmanagerd.registry.table.ImageNameRows;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;

/** Lists, releases and rolls back the names of images. Each method blocks. */
public record ImageNameService(
    RegistryAccess registry,
    FleetPrefetcher fleet,
    SignatureCheck signatures,
    AssetContentDetector contents) {
  private static final int ASSETS_MAX = 100;
  private static final int NAMES_MAX = 1000;

  public void bindTo(RpcTable rpcs) {
    rpcs.blocking(ImageNameServiceGrpc.getListImageNamesMethod(), this::list);
    rpcs.blocking(ImageNameServiceGrpc.getGetImageNameMethod(), this::get);
    rpcs.blocking(ImageNameServiceGrpc.getReleaseImageMethod(), this::release);
    rpcs.blocking(ImageNameServiceGrpc.getRollBackImageMethod(), this::rollBack);
  }

  private ListImageNamesResponse list(ListImageNamesRequest request) {
    if (request.getNamesCount() > NAMES_MAX) {
      throw ApiErrors.invalid(
          "names",
          "has %d entries; at most %d are allowed".formatted(request.getNamesCount(), NAMES_MAX));
    }
    ListImageNamesResponse.Builder response = ListImageNamesResponse.newBuilder();
    if (request.getNamesCount() > 0) {
      List<ImageName> found =
          read(view ->
              request.getNamesList().stream()
                  .distinct()
                  .flatMap(name -> view.context().imageNames().find(name).stream())
                  .toList());
      // The history has the details of rollbacks, which would not fit.
      return response
          .addAllNames(Lists.transform(found, name -> name.toBuilder().clearLastMove().build()))
          .build();
    }
    int size = PageLimits.size(request.getPageSize());
    ListImageNamesRequest filters = ListImageNamesRequest.getDefaultInstance();
    String after =
        request.getPageToken().isEmpty()
            ? ""
            : PageToken.decode("page_token", request.getPageToken(), filters);
    List<ImageName> read = read(view -> view.context().imageNames().page(after, size + 1));
    List<ImageName> page = read.stream().limit(size).takeWhile(new PageBytes()::fits).toList();
    return response
        .addAllNames(page)
        .setNextPageToken(
            page.size() == read.size() ? "" : PageToken.encode(page.getLast().getName(), filters))
        .build();
  }

  private GetImageNameResponse get(GetImageNameRequest request) {
    String name = name(request.getName());
    return read(view -> {
      ImageNameRows names = view.context().imageNames();
      List<Asset> assets = names.assets(name, ASSETS_MAX);
      return GetImageNameResponse.newBuilder()
          .setName(
              names
                  .find(name)
                  .orElseThrow(() ->
                      ApiErrors.notFound("name: there is no image " + ApiErrors.quoted(name))))
          .addAllHistory(names.history(name, ImageNameRows.HISTORY_MAX))
          .addAllAssets(assets)
          .putAllStandings(view.context().standings().ofAll(assets))
          .build();
    });
  }

  private ReleaseImageResponse release(ReleaseImageRequest request) {
    ReleaseImage.Builder release =
        ReleaseImage.newBuilder()
            .setName(name(request.getName()))
            .setAssetId(FieldChecks.idOrChannel("asset_id", request.getAssetId()))
            .setNote(ChannelRequests.note(request.getNote()));
    if (request.hasWarm()) {
      var _ = fleet.selector("warm.hosts", request.getWarm().getHosts());
      release.setWarmMove(ChannelRequests.warmMove(request.getWarm()));
    }
    checkTarget(
            "asset_id",
            release.getName(),
            view -> Optional.of(view.channels().resolve(release.getAssetId())))
        .filter(asset -> asset.getStatus() == AssetStatus.ASSET_STATUS_AVAILABLE)
        .ifPresent(asset ->
            contents.checkTarget(
                CallScope.current(),
                asset,
                registry.readLocal(view -> view.metadata(asset.getId()))));
    return ReleaseImageResponse.newBuilder()
        .setName(change(Command.newBuilder().setReleaseImage(release)))
        .build();
  }

  /** The content is not checked, because a rollback must work at once, whatever is down. */
  private RollBackImageResponse rollBack(RollBackImageRequest request) {
    RollBackImage back =
        RollBackImage.newBuilder()
            .setName(name(request.getName()))
            .setToAssetId(FieldChecks.optionalId("to_asset_id", request.getToAssetId()))
            .setNote(ChannelRequests.note(request.getNote()))
            .build();
    var _ =
        checkTarget(
            "to_asset_id",
            back.getName(),
            view -> ImageNameHandler.rollbackTarget(view.context(), back).map(Asset::getId));
    return RollBackImageResponse.newBuilder()
        .setName(change(Command.newBuilder().setRollBackImage(back)))
        .build();
  }

  /**
   * Refuses an asset that hosts would refuse to prepare under a name. Returns it, unless it is
   * missing or the call is a repeat. The registry checks all other rules.
   */
  private Optional<Asset> checkTarget(
      String field, String name, Function<RegistryView, Optional<String>> id) {
    if (registry.replayed(CallScope.current(), registry.deadline()).isPresent()) {
      return Optional.empty();
    }
    return read(view -> {
      Optional<Asset> target =
          id.apply(view)
              .flatMap(view::asset)
              .map(asset -> asset.toBuilder().putLabels(Standings.IMAGE_LABEL, name).build());
      target.ifPresent(asset ->
          signatures.requireNoRefusal(
              field,
              asset,
              RegistryAssetResolver.found(view, asset).refusalBy(signatures.policy())));
      return target;
    });
  }

  private ImageName change(Command.Builder command) {
    CallScope scope = CallScope.current();
    return registry
        .proposeAndWait(scope, scope.keyed(command), registry.deadline())
        .getImageNameChanged()
        .getName();
  }

  private static String name(String name) {
    return FieldChecks.requiredText("name", name, FieldChecks.MAX_LABEL_VALUE_CHARS);
  }

  private <T> T read(Function<RegistryView, T> query) {
    return registry.readAndWait(
        CallScope.current(),
        registry.deadline(),
        view -> {
          if (!view.has(FormatFeature.IMAGE_NAMES)) {
            throw ApiErrors.failedPrecondition(
                "image names need format level %d; upgrade all nodes, and run `cluster upgrade`"
                    .formatted(FormatFeature.IMAGE_NAMES.level()));
          }
          return query.apply(view);
        });
  }
}
