package dev.assetmanagerd.cli.asset;

import dev.assetmanagerd.channel.v1.Channel;
import dev.assetmanagerd.channel.v1.MoveChannelRequest;
import dev.assetmanagerd.channel.v1.Warming;
import dev.assetmanagerd.cli.base.OptionConverters;
import dev.assetmanagerd.client.CallFailedException;
import dev.assetmanagerd.client.NodeClient;
import io.grpc.Status;
import java.io.PrintWriter;
import java.time.Duration;
import java.util.function.Supplier;
import picocli.CommandLine.Option;

/** Options for warming hosts before a move. */
final class WarmOptions {
  @Option(
      names = "--warm",
      required = true,
      description =
          "Moves the channel or image name only after the hosts have fetched the asset, even if this "
              + "command is interrupted. For a channel, agents that join or return later also fetch it.")
  boolean warm;

  @Option(names = "--hosts", paramLabel = "SELECTOR", description = PrefetchCommands.HOSTS)
  private String hosts = "";

  @Option(
      names = "--share",
      paramLabel = "PERCENT",
      converter = OptionConverters.Percents.class,
      description =
          "Moves once this share of the hosts has the asset, such as 90%%. " + "Default: all.")
  private int percent;

  @Option(
      names = "--warm-timeout",
      paramLabel = "DURATION",
      description = "How long to wait for the hosts before abandoning the move. Default: 1h.")
  Duration timeout = Duration.ofHours(1);

  /** Returns the options for a request. */
  MoveChannelRequest.Warm request(long timeoutSeconds) {
    return MoveChannelRequest.Warm.newBuilder()
        .setHosts(hosts)
        .setPercent(percent)
        .setTimeoutSeconds(timeoutSeconds)
        .build();
  }

  /** Shows the progress of the hosts until the channel has moved. */
  static Channel awaitMove(NodeClient client, String name, Warming wanted, PrintWriter err) {
    return awaitMove(
        client, name, wanted, () -> ChannelCommands.get(client, name).getChannel(), err);
  }

  /**
   * @param state reads the present target and the waiting move of the name
   */
  static Channel awaitMove(
      NodeClient client, String name, Warming wanted, Supplier<Channel> state, PrintWriter err) {
    PrefetchProgress progress =
        new PrefetchProgress(client, wanted.getAssetId(), wanted.getHosts(), err);
    Channel channel = progress.withRetries(state);
    while (channel.getWarming().equals(wanted)) {
      var _ = progress.next();
      channel = progress.withRetries(state);
    }
    if (channel.getWarming().toBuilder().clearError().build().equals(wanted)) {
      throw new CallFailedException(
          Status.Code.FAILED_PRECONDITION,
          name + " has not moved: " + channel.getWarming().getError());
    }
    if (!channel.getCurrent().getAssetId().equals(wanted.getAssetId())) {
      throw new CallFailedException(
          Status.Code.ABORTED, "another call has moved " + name + " meanwhile; see its history");
    }
    return channel;
  }
}
