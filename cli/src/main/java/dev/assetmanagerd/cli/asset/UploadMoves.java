package dev.assetmanagerd.cli.asset;

import dev.assetmanagerd.api.v1.UploadAssetMetadata;
import dev.assetmanagerd.call.errors.FieldChecks;
import dev.assetmanagerd.channel.v1.Channel;
import dev.assetmanagerd.channel.v1.ChannelServiceGrpc;
import dev.assetmanagerd.channel.v1.MoveChannelRequest;
import dev.assetmanagerd.cli.base.AssetNameResolver;
import dev.assetmanagerd.client.CallFailedException;
import dev.assetmanagerd.client.NodeClient;
import io.grpc.Status;
import java.io.PrintWriter;
import java.util.Optional;
import java.util.UUID;

/**
 * What moves to an asset that is yet to be uploaded.
 *
 * @param channel without its target; its name is empty if no channel moves
 * @param imageName empty unless the command waits for an image name to move
 */
record UploadMoves(NodeClient client, MoveChannelRequest channel, String imageName) {
  /**
   * Finds out before the upload whether the cluster can make these moves. A node looks for the
   * target of a channel only after it has checked the role, the scope and the options.
   *
   * @param imageName of the upload; may be empty
   */
  static UploadMoves checked(
      NodeClient client, String channel, String imageName, WarmOptions warming, long seconds) {
    var request = MoveChannelRequest.newBuilder();
    if (warming.warm) {
      request.setWarm(warming.request(seconds));
    }
    try {
      if (!channel.isEmpty()) {
        request.setName(FieldChecks.channel("--channel", channel));
        var _ =
            client.changeOnce(
                ChannelServiceGrpc.getMoveChannelMethod(),
                request.clone().setAssetId("import-" + UUID.randomUUID()).build());
      } else if (warming.warm) {
        var _ = AssetNameResolver.image(imageName, client);
      }
    } catch (CallFailedException e) {
      if (e.code() != Status.Code.NOT_FOUND) {
        throw e;
      }
    }
    return new UploadMoves(
        client, request.build(), channel.isEmpty() && warming.warm ? imageName : "");
  }

  /** Has the upload make the moves, in the step that creates its asset. */
  UploadAssetMetadata.Builder addTo(UploadAssetMetadata.Builder metadata) {
    if (channel.hasWarm()) {
      MoveChannelRequest.Warm warm = channel.getWarm();
      metadata
          .getWarmBuilder()
          .setHosts(warm.getHosts())
          .setTimeoutSeconds(warm.getTimeoutSeconds())
          .setPercent(warm.getPercent());
    }
    return metadata.setChannel(channel.getName());
  }

  /** Returns when they point to the asset. */
  void await(String assetId, PrintWriter err) {
    if (!imageName.isEmpty()) {
      var _ =
          ImageCommands.awaitRelease(
              client, AssetNameResolver.image(imageName, client).getName(), assetId, err);
    }
    if (!channel.getName().isEmpty()) {
      Channel moved =
          movedTo(assetId)
              .orElseGet(() ->
                  client
                      .change(
                          ChannelServiceGrpc.getMoveChannelMethod(),
                          channel.toBuilder().setAssetId(assetId).build())
                      .getChannel());
      if (moved.getWarming().getAssetId().equals(assetId)) {
        var _ =
            WarmOptions.awaitMove(
                client,
                channel.getName(),
                moved.getWarming().toBuilder().clearError().build(),
                err);
      }
    }
  }

  /** Empty if the upload has not moved the channel, as at a node that awaits its upgrade. */
  private Optional<Channel> movedTo(String assetId) {
    try {
      return Optional.of(ChannelCommands.get(client, channel.getName()).getChannel())
          .filter(now ->
              now.getCurrent().getAssetId().equals(assetId)
                  || now.getWarming().getAssetId().equals(assetId));
    } catch (CallFailedException e) {
      if (e.code() != Status.Code.NOT_FOUND) {
        throw e;
      }
      return Optional.empty();
    }
  }
}
