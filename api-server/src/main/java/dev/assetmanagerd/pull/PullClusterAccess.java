package dev.assetmanagerd.pull;

import com.google.protobuf.ByteString;
import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetOrBuilder;
import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.api.v1.UploadAssetMetadata;
import dev.assetmanagerd.asset.AssetReads;
import dev.assetmanagerd.asset.ChannelRequests;
import dev.assetmanagerd.asset.request.AssetRequestChecks;
import dev.assetmanagerd.call.CallScope;
import dev.assetmanagerd.call.errors.ApiErrors;
import dev.assetmanagerd.call.registry.RegistryAccess;
import dev.assetmanagerd.channel.v1.Note;
import dev.assetmanagerd.host.files.AssetFiles;
import dev.assetmanagerd.image.v1.PullAssetRequest;
import dev.assetmanagerd.log.v1.Built;
import dev.assetmanagerd.log.v1.Command;
import dev.assetmanagerd.log.v1.Origin;
import dev.assetmanagerd.log.v1.RegisterAsset;
import dev.assetmanagerd.log.v1.ReleaseImage;
import dev.assetmanagerd.log.v1.TouchAssets;
import dev.assetmanagerd.model.AccessScope;
import dev.assetmanagerd.model.Standings;
import dev.assetmanagerd.registry.RegistryView;
import dev.assetmanagerd.registry.model.FormatFeature;
import dev.assetmanagerd.storage.cache.LocalBlob;
import dev.assetmanagerd.transfer.TransferModule;
import io.grpc.StatusRuntimeException;
import java.io.IOException;
import java.io.InputStream;
import java.nio.file.Files;
import java.time.Duration;
import java.util.Comparator;
import java.util.List;
import java.util.Optional;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/**
 * The cluster, as one pull reads and changes it. Blocks.
 *
 * @param origin who has asked for the pull
 * @param newId for the asset, if the pull makes one
 * @param term of the leader; no change is made in a later one
 */
record PullClusterAccess(
    RegistryAccess registry,
    TransferModule transfers,
    AssetFiles files,
    Duration fetchTimeout,
    PullAssetRequest request,
    @Nullable Origin origin,
    String newId,
    long term) {
  private static final int MAX_EARLIER = 100;

  Asset find(String field, String reference) {
    return read(view -> AssetReads.found(view, field, reference));
  }

  boolean isScoped() {
    return origin != null && origin.hasScope();
  }

  /** A pull neither uses nor copies an asset that its caller may not read. */
  private <T> T read(Function<RegistryView, T> query) {
    return registry.readLocal(
        origin != null && origin.hasScope()
            ? RegistryAccess.limited(new AccessScope(origin.getScope()), query)
            : query);
  }

  LocalBlob hold(Asset asset) throws IOException {
    if (asset.getType() == AssetType.ASSET_TYPE_SNAPSHOT_FILE) {
      throw ApiErrors.permissionDenied(
          "asset "
              + ApiErrors.quoted(asset.getId())
              + " holds the secrets of a VM, so no image is made from it");
    }
    return files.hold(asset, fetchTimeout, /* signed= */ false);
  }

  InputStream open(Asset asset) throws IOException {
    try (LocalBlob file = hold(asset)) {
      return Files.newInputStream(file.path());
    }
  }

  /** Whether the store still has the blob. If not, fetching the source again repairs it. */
  boolean hasBytes(Asset asset) {
    try {
      files.reader(asset).open(asset.getLocation(), 0, Math.min(1, asset.getSizeBytes())).close();
      return true;
    } catch (IOException | StatusRuntimeException e) {
      return false;
    }
  }

  /** The metadata.json of a built image. No caller can set it. */
  Optional<ByteString> metadata(Asset asset) {
    return registry.readLocal(view -> view.metadata(asset.getId()));
  }

  /** The assets with a source: first the target of the pull's channel, then the newest. */
  List<Asset> earlier(String sourceImage) {
    return read(view -> view.madeFrom(sourceImage, MAX_EARLIER)).stream()
        .sorted(Comparator.comparing(asset -> !isChannelAt(asset.getId())))
        .toList();
  }

  /** The newest assets whose source begins like this. */
  List<Asset> earlierWithPrefix(String prefix) {
    return read(view -> view.madeFromPrefix(prefix, MAX_EARLIER));
  }

  /** Whether an asset with the right bytes is also all else that the pull asks for. */
  boolean satisfies(Asset asset, UploadAssetMetadata wanted) {
    // The build id stands for the whole request, and still holds if somebody has changed labels.
    boolean same =
        asset.getBuildId().equals(wanted.getBuildId())
            || (asset.getName().equals(wanted.getName())
                && asset.getType() == wanted.getType()
                && asset.getLabelsMap().equals(wanted.getLabelsMap()));
    return same
        && (wanted.getId().isEmpty() || wanted.getId().equals(asset.getId()))
        && registry
            .readLocal(view -> view.signatures(asset.getId()))
            .containsAll(AssetRequestChecks.signatures(wanted));
  }

  /** Makes an existing asset the result. A new leader can safely repeat these steps. */
  Asset reuse(Asset asset) {
    var unused =
        registry.proposeInTerm(
            term,
            Command.newBuilder()
                .setTouchAssets(TouchAssets.newBuilder().addAssetIds(asset.getId())));
    Built built = built(asset).build();
    String name = Standings.imageName(asset);
    if (!name.isEmpty()
        && name.equals(
            Standings.imageName(
                asset.toBuilder().clearLabels().putAllLabels(request.getMetadata().getLabelsMap())))
        && registry.<Boolean>readLocal(view -> view.has(FormatFeature.IMAGE_NAMES))) {
      Command.Builder release =
          Command.newBuilder()
              .setReleaseImage(
                  ReleaseImage.newBuilder()
                      .setName(name)
                      .setAssetId(asset.getId())
                      .setWarmMove(built.getWarmMove())
                      .setPulled(true));
      unused = registry.proposeInTerm(term, origin == null ? release : release.setOrigin(origin));
    }
    if (!built.getChannel().isEmpty()) {
      Command.Builder move =
          Command.newBuilder()
              .setMoveChannel(
                  built.getWarmMove().toBuilder()
                      .setName(built.getChannel())
                      .setPulled(
                          registry.<Boolean>readLocal(view -> view.has(FormatFeature.IMAGE_NAMES)))
                      .setAssetId(asset.getId())
                      .setNote(Note.newBuilder().setReason("pulled")));
      unused = registry.proposeInTerm(term, origin == null ? move : move.setOrigin(origin));
    }
    return asset;
  }

  /**
   * Stores the bytes up to the end of the stream. One command registers them and moves the channel.
   */
  Asset store(UploadAssetMetadata metadata, ByteString companion, InputStream bytes) {
    CallScope scope =
        CallScope.ofJob(
            origin,
            command -> {
              RegisterAsset.Builder register =
                  command.setOnlyInTerm(term).getRegisterAssetBuilder();
              Asset.Builder asset = register.getAssetBuilder();
              // Only now is it known whether a file is unchanged. Registering it again changes
              // nothing.
              if (companion.isEmpty() && !asset.getChecksum().isEmpty()) {
                earlier(metadata.getSourceImage()).stream()
                    .filter(old ->
                        old.getChecksum().equals(asset.getChecksum())
                            && old.getBackend() == asset.getBackend()
                            && satisfies(old, metadata))
                    .findFirst()
                    .ifPresent(old ->
                        asset
                            .setId(old.getId())
                            .setName(old.getName())
                            .setBuildId(old.getBuildId()));
              }
              register.setBuilt(built(asset).setMetadata(companion));
              if (register.hasArrival()) {
                register.getArrivalBuilder().setPulled(true);
              }
            });
    return transfers.receive(scope, metadata.toBuilder().setId(newId).build(), bytes);
  }

  /** A cold move to the present target would stop the channel from being kept warm. */
  private Built.Builder built(AssetOrBuilder asset) {
    refuseIfRolledBack(asset.getChecksum());
    Built.Builder built = Built.newBuilder().setChannel(request.getChannel());
    if (request.hasWarm()) {
      return built.setWarmMove(ChannelRequests.warmMove(request.getWarm()));
    }
    return isChannelAt(asset.getId()) ? built.clearChannel() : built;
  }

  /**
   * Refuses early what the command would refuse, and also below the format level at which it does.
   */
  private void refuseIfRolledBack(String checksum) {
    Optional<String> refusal =
        registry.readLocal(view -> view.channels().whyNoPull(request.getChannel(), checksum));
    if (refusal.isPresent()) {
      throw ApiErrors.failedPrecondition("channel: " + refusal.get());
    }
  }

  boolean isChannelAt(String assetId) {
    return registry
        .readLocal(view -> view.channels().find(request.getChannel()))
        .filter(channel -> channel.getCurrent().getAssetId().equals(assetId))
        .isPresent();
  }
}
