package dev.assetmanagerd.cli.asset;

import dev.assetmanagerd.channel.v1.MoveChannelRequest;
import dev.assetmanagerd.cli.base.MutatingCommand;
import java.time.Duration;
import java.util.Optional;
import picocli.CommandLine.ArgGroup;
import picocli.CommandLine.Option;

/** A command that moves a channel or an image name, and may wait for warm hosts first. */
abstract class WarmMoveCommand extends MutatingCommand {
  @ArgGroup(exclusive = false)
  private WarmOptions warming = new WarmOptions();

  @Option(
      names = "--no-wait",
      description = "With --warm, returns at once instead of waiting for the move.")
  boolean noWait;

  @Override
  public Duration defaultTimeout() {
    return warming.warm ? warming.timeout.plusMinutes(10) : super.defaultTimeout();
  }

  /** Returns the options of --warm; empty without it. */
  final Optional<MoveChannelRequest.Warm> warm() {
    return warming.warm
        ? Optional.of(warming.request(positiveSeconds("--warm-timeout", warming.timeout)))
        : Optional.empty();
  }
}
