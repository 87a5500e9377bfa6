package dev.assetmanagerd.cli.asset;

import dev.assetmanagerd.channel.v1.Channel;
import dev.assetmanagerd.channel.v1.ChannelServiceGrpc;
import dev.assetmanagerd.channel.v1.DeleteChannelRequest;
import dev.assetmanagerd.channel.v1.GetChannelRequest;
import dev.assetmanagerd.channel.v1.GetChannelResponse;
import dev.assetmanagerd.channel.v1.ListChannelsRequest;
import dev.assetmanagerd.channel.v1.Move;
import dev.assetmanagerd.channel.v1.MoveChannelRequest;
import dev.assetmanagerd.channel.v1.MoveChannelResponse;
import dev.assetmanagerd.channel.v1.Note;
import dev.assetmanagerd.channel.v1.RollBackChannelRequest;
import dev.assetmanagerd.channel.v1.Warming;
import dev.assetmanagerd.cli.base.MutatingCommand;
import dev.assetmanagerd.cli.base.RemoteCommand;
import dev.assetmanagerd.cli.base.TextTable;
import dev.assetmanagerd.client.NodeClient;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code channel}: moves channels, and moves them back. */
@Command(
    name = "channel",
    mixinStandardHelpOptions = true,
    description = "Points names such as ubuntu/stable to assets, and rolls them back.",
    subcommands = {
      ChannelCommands.MoveCommand.class,
      ChannelCommands.RollbackCommand.class,
      ChannelCommands.GetCommand.class,
      ChannelCommands.HistoryCommand.class,
      ChannelCommands.ListCommand.class,
      ChannelCommands.DeleteCommand.class
    })
public final class ChannelCommands {
  private static TextTable table(List<Channel> channels) {
    TextTable table =
        new TextTable(
                "CHANNEL",
                "ASSET",
                "REVISION",
                "MOVED",
                "BY",
                "REASON",
                "KEEP",
                "KEPT WARM",
                "NEXT")
            .wideOnly("BY", "REASON", "KEEP")
            .ids("ASSET")
            .truncate("KEPT WARM");
    if (channels.stream().noneMatch(Channel::hasWarmHosts)) {
      table.wideOnly("BY", "REASON", "KEEP", "KEPT WARM");
    }
    for (Channel channel : channels) {
      Move move = channel.getCurrent();
      table.add(
          channel.getName(),
          move.getAssetId(),
          move.getRevision(),
          channel.hasCurrent() ? TextTable.time(move.getMovedAt()) : "",
          who(move.getNote()),
          move.getNote().getReason(),
          channel.getKeep(),
          channel.hasWarmHosts() ? hosts(channel.getWarmHosts()) : "",
          next(channel.getWarming()));
    }
    return table;
  }

  /** The move that a channel waits for; empty if there is none. */
  static String next(Warming warming) {
    if (warming.getAssetId().isEmpty()) {
      return "";
    }
    if (!warming.getError().isEmpty()) {
      return warming.getAssetId() + ", given up: " + warming.getError();
    }
    String share = warming.getPercent() == 0 ? "" : warming.getPercent() + "% of ";
    return warming.getAssetId() + ", warming " + share + hosts(warming.getHosts());
  }

  private static String hosts(String selector) {
    return selector.isBlank() ? "all hosts" : selector;
  }

  static String who(Note note) {
    return note.getMovedBy().isEmpty()
        ? note.getCaller()
        : note.getMovedBy() + " (" + note.getCaller() + ")";
  }

  static GetChannelResponse get(NodeClient client, String name) {
    return client.read(
        ChannelServiceGrpc.getGetChannelMethod(),
        GetChannelRequest.newBuilder().setName(name).build());
  }

  /** Options of both kinds of moves. */
  static final class MoveOptions {
    @Mixin private NoteOptions history = new NoteOptions();

    @Option(
        names = "--if-revision",
        paramLabel = "N",
        description =
            "Fails with exit code 5 unless the channel has this revision; 0 for a new channel.")
    private @Nullable Long expected;

    Note note() {
      return history.note();
    }
  }

  @Command(
      name = "move",
      description = "Points a channel to an asset. Creates the channel if it is new.")
  static final class MoveCommand extends WarmMoveCommand {
    @Parameters(
        index = "0",
        paramLabel = "CHANNEL",
        description = "Name of the channel. It must contain a slash, as in ubuntu/stable.")
    private String name = "";

    @Parameters(
        index = "1",
        paramLabel = "ID|CHANNEL",
        description = "The new target: an asset, or another channel whose current asset is used.")
    private String target = "";

    @Mixin private MoveOptions move = new MoveOptions();

    @Option(
        names = "--keep",
        paramLabel = "N",
        description =
            "How many earlier targets are protected from garbage collection, 0 to 50. "
                + "Default: unchanged; 3 for a new channel.")
    private @Nullable Integer keep;

    @Override
    protected int run(NodeClient client) {
      var request =
          MoveChannelRequest.newBuilder().setName(name).setAssetId(target).setNote(move.note());
      Optional.ofNullable(move.expected).ifPresent(request::setExpectedRevision);
      Optional.ofNullable(keep).ifPresent(request::setKeep);
      warm().ifPresent(request::setWarm);
      Channel channel =
          change(client, ChannelServiceGrpc.getMoveChannelMethod(), request.build()).getChannel();
      if (channel.hasWarming() && !noWait) {
        channel = WarmOptions.awaitMove(client, name, channel.getWarming(), err());
      }
      return print(
          MoveChannelResponse.newBuilder().setChannel(channel).build(), table(List.of(channel)));
    }
  }

  @Command(
      name = "rollback",
      description =
          "Undoes the last move of a channel. Each further rollback undoes one earlier" + " move.")
  static final class RollbackCommand extends MutatingCommand {
    @Parameters(paramLabel = "CHANNEL", description = "Name of the channel.")
    private String name = "";

    @Option(
        names = "--to",
        paramLabel = "REVISION",
        description = "Points the channel to the asset that it had at this revision.")
    private long toRevision;

    @Mixin private MoveOptions move = new MoveOptions();

    @Override
    protected int run(NodeClient client) {
      var request =
          RollBackChannelRequest.newBuilder()
              .setName(name)
              .setToRevision(toRevision)
              .setNote(move.note());
      Optional.ofNullable(move.expected).ifPresent(request::setExpectedRevision);
      var response = change(client, ChannelServiceGrpc.getRollBackChannelMethod(), request.build());
      return print(response, table(List.of(response.getChannel())));
    }
  }

  @Command(name = "get", description = "Shows one channel.")
  static final class GetCommand extends RemoteCommand {
    @Parameters(paramLabel = "CHANNEL", description = "Name of the channel.")
    private String name = "";

    @Override
    protected int run(NodeClient client) {
      GetChannelResponse response = get(client, name);
      return print(response, table(List.of(response.getChannel())));
    }
  }

  @Command(
      name = "history",
      description = "Lists the last 100 moves of a channel, the latest first.")
  static final class HistoryCommand extends RemoteCommand {
    @Parameters(paramLabel = "CHANNEL", description = "Name of the channel.")
    private String name = "";

    @Override
    protected int run(NodeClient client) {
      GetChannelResponse response = get(client, name);
      TextTable table =
          new TextTable("REVISION", "ASSET", "MOVED", "BY", "REASON").ids("ASSET").truncate("BY");
      for (Move move : response.getHistoryList()) {
        String back =
            move.getRestoredRevision() == 0 ? "" : "(back to " + move.getRestoredRevision() + ") ";
        table.add(
            move.getRevision(),
            move.getAssetId(),
            TextTable.time(move.getMovedAt()),
            who(move.getNote()),
            (back + move.getNote().getReason()).strip());
      }
      return print(response, table);
    }
  }

  @Command(name = "list", description = "Lists all channels.")
  static final class ListCommand extends RemoteCommand {
    @Override
    protected int run(NodeClient client) {
      var response =
          client.read(
              ChannelServiceGrpc.getListChannelsMethod(), ListChannelsRequest.getDefaultInstance());
      return print(response, table(response.getChannelsList()));
    }
  }

  @Command(
      name = "delete",
      description = "Deletes a channel and its history. Its assets may then be garbage collected.")
  static final class DeleteCommand extends MutatingCommand {
    @Parameters(paramLabel = "CHANNEL", description = "Name of the channel.")
    private String name = "";

    @Override
    protected int run(NodeClient client) {
      var request = DeleteChannelRequest.newBuilder().setName(name).build();
      return print(
          change(client, ChannelServiceGrpc.getDeleteChannelMethod(), request), "deleted: " + name);
    }
  }
}
