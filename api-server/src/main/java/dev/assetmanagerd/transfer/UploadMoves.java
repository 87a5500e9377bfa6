package dev.assetmanagerd.transfer;

import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.UploadAssetMetadata;
import dev.assetmanagerd.asset.ChannelRequests;
import dev.assetmanagerd.call.errors.ApiErrors;
import dev.assetmanagerd.channel.v1.MoveChannelRequest;
import dev.assetmanagerd.log.v1.Built;
import dev.assetmanagerd.log.v1.RegisterAsset;
import dev.assetmanagerd.log.v1.RegisterAssetOrBuilder;
import dev.assetmanagerd.model.Standings;
import dev.assetmanagerd.registry.model.FormatFeature;

/** Checks the moves that an upload asks for: that of a channel, and waiting for warm hosts. */
final class UploadMoves {
  private UploadMoves() {}

  /** Below the level of image names, the name would not wait for the hosts. */
  static void requireLevel(RegisterAssetOrBuilder command) {
    if (!command.hasArrival()
        && command.getBuilt().hasWarmMove()
        && command.getBuilt().getChannel().isEmpty()) {
      throw ApiErrors.failedPrecondition(
          "warm: without a channel, this needs format level %d; upgrade all nodes, and run `cluster upgrade`"
              .formatted(FormatFeature.IMAGE_NAMES.level()));
    }
  }

  /** Begins the command with the moves. Throws if they are invalid, or not for this caller. */
  static RegisterAsset.Builder command(UploadAssetMetadata metadata) {
    Built.Builder moves = Built.newBuilder();
    if (!metadata.getChannel().isEmpty()) {
      moves.setChannel(ChannelRequests.movedWithAsset(metadata.getChannel()));
    }
    if (metadata.hasWarm()) {
      if (moves.getChannel().isEmpty()
          && Standings.imageName(
                  Asset.newBuilder()
                      .setType(metadata.getType())
                      .putAllLabels(metadata.getLabelsMap()))
              .isEmpty()) {
        throw ApiErrors.invalid(
            "warm",
            "needs a channel, or a root file system that metald finds by the label docker_image");
      }
      UploadAssetMetadata.Warm warm = metadata.getWarm();
      moves.setWarmMove(
          ChannelRequests.warmMove(
              MoveChannelRequest.Warm.newBuilder()
                  .setHosts(warm.getHosts())
                  .setTimeoutSeconds(warm.getTimeoutSeconds())
                  .setPercent(warm.getPercent())
                  .build()));
    }
    RegisterAsset.Builder command = RegisterAsset.newBuilder();
    return metadata.hasWarm() || !metadata.getChannel().isEmpty()
        ? command.setBuilt(moves)
        : command;
  }
}
