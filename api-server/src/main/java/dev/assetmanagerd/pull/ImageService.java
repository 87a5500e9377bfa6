package dev.assetmanagerd.pull;

import com.google.common.hash.Hashing;
import dev.assetmanagerd.access.Caller;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.api.v1.UploadAssetMetadata;
import dev.assetmanagerd.asset.AssetContentDetector;
import dev.assetmanagerd.asset.AssetReads;
import dev.assetmanagerd.asset.ChannelRequests;
import dev.assetmanagerd.asset.request.AssetRequestChecks;
import dev.assetmanagerd.asset.request.AssetSettings;
import dev.assetmanagerd.build.BuildListService;
import dev.assetmanagerd.build.BuildWaiter;
import dev.assetmanagerd.call.CallScope;
import dev.assetmanagerd.call.CanonicalEncoding;
import dev.assetmanagerd.call.RpcTable;
import dev.assetmanagerd.call.errors.ApiErrors;
import dev.assetmanagerd.call.errors.FieldChecks;
import dev.assetmanagerd.call.registry.RegistryAccess;
import dev.assetmanagerd.fleet.FleetPrefetcher;
import dev.assetmanagerd.image.ImageContent;
import dev.assetmanagerd.image.v1.GetPullRequest;
import dev.assetmanagerd.image.v1.GetPullResponse;
import dev.assetmanagerd.image.v1.ImageServiceGrpc;
import dev.assetmanagerd.image.v1.InspectAssetResponse;
import dev.assetmanagerd.image.v1.PullAssetRequest;
import dev.assetmanagerd.image.v1.PullAssetResponse;
import dev.assetmanagerd.image.v1.PullWithLoginRequest;
import dev.assetmanagerd.log.v1.Build;
import dev.assetmanagerd.model.ImportArchives;
import dev.assetmanagerd.oci.Platform;
import dev.assetmanagerd.registry.RegistryView;
import dev.assetmanagerd.storage.blob.InvalidLocationException;
import java.util.Locale;
import java.util.Optional;

/** Takes requests for pulls, and says what the bytes of assets are. */
public record ImageService(
    RegistryAccess registry,
    AssetSettings assets,
    BuildWaiter builds,
    PullRunner pulls,
    AssetContentDetector contents,
    FleetPrefetcher fleet) {
  private static final int MAX_PASSWORD_CHARS = 16 << 10;

  public void bindTo(RpcTable rpcs) {
    rpcs.blocking(ImageServiceGrpc.getPullAssetMethod(), this::pullAsset);
    rpcs.blocking(ImageServiceGrpc.getStartPullMethod(), this::pullAsset);
    rpcs.blocking(ImageServiceGrpc.getStartPullWithLoginMethod(), this::startPullWithLogin);
    rpcs.blocking(ImageServiceGrpc.getGetPullMethod(), this::getPull);
    rpcs.blocking(
        ImageServiceGrpc.getInspectAssetMethod(),
        request -> inspect(FieldChecks.idOrChannel("id", request.getId())));
  }

  private PullAssetResponse pullAsset(PullAssetRequest request) {
    return PullAssetResponse.newBuilder()
        .setPull(BuildListService.shown(request(checked(request), Optional.empty())))
        .build();
  }

  private PullAssetResponse startPullWithLogin(CallScope scope, PullWithLoginRequest request) {
    // The log gets a digest of what is asked for, from which a password could be guessed.
    scope.asksFor(request.getPull());
    PullAssetRequest pull = checked(request.getPull());
    if (!ImageReference.isImage(pull.getSource())) {
      throw ApiErrors.invalid(
          "pull.source", "must be an image, because the login is for a registry");
    }
    allowed("source", "https://" + ImageReference.parse("source", pull.getSource()).host() + "/");
    if (FieldChecks.requiredText("username", request.getUsername(), FieldChecks.MAX_NAME_CHARS)
            .contains(":")
        || request.getPassword().isEmpty()
        || request.getPassword().length() > MAX_PASSWORD_CHARS) {
      throw ApiErrors.invalid(
          "login",
          "needs a username without a colon, and a password of 1 to "
              + MAX_PASSWORD_CHARS
              + " characters");
    }
    ContainerRegistryLogin login =
        new ContainerRegistryLogin(
            ContainerRegistryLogin.basic(request.getUsername(), request.getPassword()),
            "",
            "",
            "check the name, and your login");
    return PullAssetResponse.newBuilder()
        .setPull(
            BuildListService.shown(
                request(pull.toBuilder().setOwnLogin(true).build(), Optional.of(login))))
        .build();
  }

  private Build request(PullAssetRequest request, Optional<ContainerRegistryLogin> login) {
    // Who asks does not matter, so a colleague's repeated command finds the same asset.
    PullAssetRequest.Builder same = request.toBuilder();
    same.getMetadataBuilder().clearCreatedBy();
    if (login.isPresent()) {
      same.getMetadataBuilder().setCreatedBy(Caller.current().name());
    }
    CallScope scope = CallScope.current();
    boolean repeated = registry.replayed(scope, registry.deadline()).isPresent();
    if (!repeated) {
      ImageArchive.idIn(request.getSource())
          .ifPresent(id -> same.setSource(ImageArchive.SCHEME + archive(id).getChecksum()));
    }
    String key = Hashing.sha256().hashBytes(CanonicalEncoding.bytes(same.build())).toString();
    if (!repeated) {
      var _ =
          registry.readLinearizableAndWait(registry.deadline(), view -> check(view, request, key));
      login.ifPresent(own -> pulls.keepLogin(key, own));
    }

    return registry
        .proposeAndWait(
            scope,
            scope.keyed(PullRunner.order(key, request, builds.timeout())),
            registry.deadline())
        .getBuildRequested()
        .getBuild();
  }

  private Asset archive(String id) {
    Asset archive =
        registry.readLinearizableAndWait(
            registry.deadline(), view -> AssetReads.found(view, "source", id));
    if (!ImportArchives.isArchive(archive)) {
      throw ApiErrors.invalid(
          "source", id, "must be a disk image whose id begins with " + ImportArchives.ID_PREFIX);
    }
    return archive;
  }

  /** Refuses now what would fail after the download. */
  private static boolean check(RegistryView view, PullAssetRequest request, String key) {
    if (!request.getBusybox().isEmpty()) {
      var _ = AssetReads.found(view, "busybox", request.getBusybox());
    }
    String id = request.getMetadata().getId();
    if (view.asset(id)
        .filter(asset -> !asset.getBuildId().equals(BuildWaiter.pullId(key)))
        .isPresent()) {
      throw ApiErrors.alreadyExists(
          "metadata.id: asset "
              + ApiErrors.quoted(id)
              + " exists, and is not from a pull with the same source and options");
    }
    if (!request.getOverlay().isEmpty() && !request.getOverlay().equals(ImageBuild.NO_OVERLAY)) {
      var _ = AssetReads.found(view, "overlay", request.getOverlay());
    }
    if (view.builds().countUnfinished() >= BuildWaiter.MAX_UNFINISHED) {
      throw ApiErrors.resourceExhausted(
          "source: "
              + BuildWaiter.MAX_UNFINISHED
              + " builds and pulls are unfinished already, which is the limit, so try again"
              + " later; nothing was changed");
    }
    return true;
  }

  private PullAssetRequest checked(PullAssetRequest given) {
    String source =
        FieldChecks.requiredText("source", given.getSource(), FieldChecks.MAX_LOCATION_CHARS);
    String checksum =
        given.getChecksum().strip().toLowerCase(Locale.ROOT).replaceFirst("^sha(256|512):", "");
    if (!checksum.matches("([0-9a-f]{64}){0,2}")) {
      throw ApiErrors.invalid(
          "checksum", checksum, "must be a SHA-256 or SHA-512: 64 or 128 hexadecimal digits");
    }
    PullAssetRequest request = given.toBuilder().setChecksum(checksum).build();
    checkMetadata(request.getMetadata());
    if (request.getOwnLogin()) {
      throw ApiErrors.invalid("own_login", "must be left out; call StartPullWithLogin");
    }
    if (ImageArchive.idIn(source).isPresent()) {
      FieldChecks.id("source", ImageArchive.idIn(source).get());
      checkImage(request);
    } else if (ImageReference.isImage(source)) {
      ImageReference image = ImageReference.parse("source", source);
      checkImage(request);
      String mirror = pulls.settings().mirrors().get(image.registry());
      allowed("source", "https://" + (mirror == null ? image : image.at(mirror)).host() + "/");
      // An older leader knows only this scheme.
      request =
          request.toBuilder()
              .setSource(source.replaceFirst("^(\\w+://)?", ImageReference.SCHEME))
              .build();
    } else {
      checkUrl(request);
    }
    if (!request.getBusybox().isEmpty() && !request.getInit()) {
      throw ApiErrors.invalid("busybox", "needs init");
    }
    if (request.hasWarm()) {
      if (request.getChannel().isEmpty()) {
        throw ApiErrors.invalid("warm", "needs a channel");
      }
      var _ =
          fleet.selector("warm.hosts", ChannelRequests.warmMove(request.getWarm()).getWarmHosts());
    }
    if (!request.getChannel().isEmpty()) {
      var _ = ChannelRequests.movedWithAsset(request.getChannel());
    }
    return request;
  }

  private void checkMetadata(UploadAssetMetadata metadata) {
    if (!metadata.getChannel().isEmpty() || metadata.hasWarm()) {
      throw ApiErrors.invalid("metadata", "has channel or warm; set those of the pull instead");
    }
    if (metadata.getSizeBytes() != 0
        || !metadata.getBuildId().isEmpty()
        || !metadata.getSourceImage().isEmpty()) {
      throw ApiErrors.invalid(
          "metadata", "has size_bytes, build_id or source_image, which the pull sets");
    }
    var _ =
        AssetRequestChecks.upload(
            metadata.toBuilder()
                .setName(metadata.getName().isEmpty() ? "pull" : metadata.getName())
                .setTypeValue(
                    metadata.getTypeValue() == 0
                        ? AssetType.ASSET_TYPE_ROOTFS_VALUE
                        : metadata.getTypeValue())
                .build(),
            assets);
  }

  private void checkImage(PullAssetRequest request) {
    if (!request.getChecksum().isEmpty() || !request.getChecksumsUrl().isEmpty()) {
      throw ApiErrors.invalid("checksum", "is for URLs; name the image as NAME@sha256:DIGEST");
    }
    if (!request.getPlatform().isEmpty()) {
      var _ = Platform.parse("platform", request.getPlatform());
    }
    if (!request.getOverlay().isEmpty()) {
      FieldChecks.idOrChannel("overlay", request.getOverlay());
    }
    FieldChecks.size("free_bytes", request.getFreeBytes(), assets.maxBytes());
  }

  private void checkUrl(PullAssetRequest request) {
    if (!request.getSource().matches("(?i)https?://.*")) {
      throw ApiErrors.invalid(
          "source",
          request.getSource(),
          "must begin with https://, oci:// or docker://, or be the name of an image");
    }
    allowed("source", request.getSource());
    if (!request.getPlatform().isEmpty()
        || !request.getOverlay().isEmpty()
        || request.hasFreeBytes()
        || request.getInit()) {
      throw ApiErrors.invalid(
          "source", "is a URL, but platform, overlay, init and free_bytes are for images");
    }
    if (!request.getChecksumsUrl().isEmpty()) {
      allowed("checksums_url", request.getChecksumsUrl());
      if (!request.getChecksum().isEmpty()) {
        throw ApiErrors.invalid("checksum", "excludes checksums_url");
      }
    }
  }

  private void allowed(String field, String url) {
    try {
      pulls.web().check(url);
    } catch (InvalidLocationException e) {
      throw PullErrors.forbidden(field, e);
    }
  }

  private GetPullResponse getPull(CallScope scope, GetPullRequest request) {
    return registry.readAndWait(
        scope,
        registry.deadline(),
        view ->
            view.builds()
                .find(request.getKey())
                .map(build ->
                    GetPullResponse.newBuilder().setPull(BuildListService.shown(build)).build())
                .orElseThrow(() ->
                    ApiErrors.notFound(
                        "key: there is no image pull with the key "
                            + ApiErrors.quoted(request.getKey()))));
  }

  private InspectAssetResponse inspect(String reference) {
    Asset asset =
        registry.readLinearizableAndWait(
            registry.deadline(), view -> AssetReads.found(view, "id", reference));
    ImageContent content = contents.of(asset);
    Optional<String> warning =
        content
            .problem(asset.getType(), asset.getSizeBytes())
            .or(() ->
                AssetContentDetector.builderWarning(
                    registry.readLocal(view -> view.metadata(asset.getId()))));
    return InspectAssetResponse.newBuilder()
        .setFormat(content.format().id())
        .setArchitecture(content.architecture())
        .setDescription(content.description())
        .setWarning(warning.orElse(""))
        .build();
  }
}
