package dev.assetmanagerd.cli.asset;

import dev.assetmanagerd.api.v1.Asset;
import dev.assetmanagerd.api.v1.AssetStatus;
import dev.assetmanagerd.api.v1.Standing;
import dev.assetmanagerd.channel.v1.Channel;
import dev.assetmanagerd.channel.v1.Move;
import dev.assetmanagerd.cli.base.AssetNameResolver;
import dev.assetmanagerd.cli.base.MutatingCommand;
import dev.assetmanagerd.cli.base.OptionConverters;
import dev.assetmanagerd.cli.base.PagedCommand;
import dev.assetmanagerd.cli.base.RemoteCommand;
import dev.assetmanagerd.cli.base.TextTable;
import dev.assetmanagerd.client.NodeClient;
import dev.assetmanagerd.imagename.v1.GetImageNameResponse;
import dev.assetmanagerd.imagename.v1.ImageMove;
import dev.assetmanagerd.imagename.v1.ImageName;
import dev.assetmanagerd.imagename.v1.ImageNameServiceGrpc;
import dev.assetmanagerd.imagename.v1.ListImageNamesRequest;
import dev.assetmanagerd.imagename.v1.ReleaseImageRequest;
import dev.assetmanagerd.imagename.v1.ReleaseImageResponse;
import dev.assetmanagerd.imagename.v1.RollBackImageRequest;
import dev.assetmanagerd.model.Standings;
import java.io.PrintWriter;
import java.util.List;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code image}: decides which root file system metald gets for a container image's name. */
@Command(
    name = "image",
    mixinStandardHelpOptions = true,
    description = "Shows and changes what VMs boot for a name such as nginx:latest.",
    subcommands = {
      ImageCommands.ListCommand.class,
      ImageCommands.GetCommand.class,
      ImageCommands.HistoryCommand.class,
      ImageCommands.ReleaseCommand.class,
      ImageCommands.RollbackCommand.class,
      RebuildCommand.class
    })
public final class ImageCommands {
  private static final String NAME = "The name, as in the label docker_image.";

  private static TextTable table(List<ImageName> names) {
    TextTable table =
        new TextTable("IMAGE", "ASSET", "MOVED", "CAUSE", "BY", "NEXT").wideOnly("BY").ids("ASSET");
    for (ImageName name : names) {
      ImageMove move = name.getLastMove();
      table.add(
          name.getName(),
          name.getAssetId(),
          name.hasLastMove() ? TextTable.time(move.getMovedAt()) : "",
          name.hasLastMove() ? cause(move) : "",
          ChannelCommands.who(move.getNote()),
          ChannelCommands.next(name.getWarming()));
    }
    return table;
  }

  private static String cause(ImageMove move) {
    return OptionConverters.nameOf(move.getCause(), "CAUSE_");
  }

  /** Shows the progress of the hosts until a name that waits for an asset has moved to it. */
  static ImageName awaitRelease(
      NodeClient client, ImageName name, String assetId, PrintWriter err) {
    if (!name.getWarming().getAssetId().equals(assetId)) {
      return name;
    }
    var _ =
        WarmOptions.awaitMove(
            client,
            name.getName(),
            name.getWarming().toBuilder().clearError().build(),
            () -> {
              ImageName now = AssetNameResolver.image(name.getName(), client).getName();
              return Channel.newBuilder()
                  .setCurrent(Move.newBuilder().setAssetId(now.getAssetId()))
                  .setWarming(now.getWarming())
                  .build();
            },
            err);
    return AssetNameResolver.image(name.getName(), client).getName();
  }

  @Command(name = "list", description = "Lists the names, each with its current asset.")
  static final class ListCommand extends PagedCommand {
    @Override
    protected Page page(NodeClient client, int size, String token) {
      var page =
          client.read(
              ImageNameServiceGrpc.getListImageNamesMethod(),
              ListImageNamesRequest.newBuilder().setPageSize(size).setPageToken(token).build());
      return new Page(
          "names", page.getNamesList(), table(page.getNamesList()), page.getNextPageToken());
    }
  }

  /** A command that shows something about one name. */
  abstract static class ShowCommand extends RemoteCommand {
    @Parameters(paramLabel = "IMAGE", description = NAME)
    private String name = "";

    abstract TextTable tabulate(GetImageNameResponse response);

    @Override
    protected int run(NodeClient client) {
      GetImageNameResponse response = AssetNameResolver.image(name, client);
      return print(response, tabulate(response));
    }
  }

  @Command(name = "get", description = "Lists the assets that have a name, the newest first.")
  static final class GetCommand extends ShowCommand {
    @Override
    TextTable tabulate(GetImageNameResponse response) {
      TextTable table = new TextTable("ASSET", "STATE", "SIZE", "CREATED", "LEASES").ids("ASSET");
      for (Asset asset : response.getAssetsList()) {
        table.add(
            asset.getId(),
            state(response, asset),
            TextTable.size(asset.getSizeBytes()),
            TextTable.time(asset.getCreatedAt()),
            asset.getReferenceCount());
      }
      return table;
    }

    private static String state(GetImageNameResponse image, Asset asset) {
      if (asset.getStatus() != AssetStatus.ASSET_STATUS_AVAILABLE) {
        return OptionConverters.statusOf(asset);
      }
      Standing standing = image.getStandingsOrThrow(asset.getId());
      return Standings.isHeld(standing)
          ? OptionConverters.nameOf(standing.getHold(), "HOLD_")
          : asset.getId().equals(image.getName().getAssetId()) ? "current" : "earlier";
    }
  }

  @Command(name = "history", description = "Lists the last 100 moves of a name, the latest first.")
  static final class HistoryCommand extends ShowCommand {
    @Override
    TextTable tabulate(GetImageNameResponse response) {
      TextTable table =
          new TextTable("REVISION", "ASSET", "MOVED", "CAUSE", "BY", "REASON")
              .ids("ASSET")
              .truncate("BY");
      for (ImageMove move : response.getHistoryList()) {
        table.add(
            move.getRevision(),
            move.getAssetId(),
            TextTable.time(move.getMovedAt()),
            cause(move),
            ChannelCommands.who(move.getNote()),
            move.getNote().getReason());
      }
      return table;
    }
  }

  @Command(
      name = "release",
      description = "Makes an asset the current one of a name, even if it was rolled back from.")
  static final class ReleaseCommand extends WarmMoveCommand {
    @Parameters(index = "0", paramLabel = "IMAGE", description = NAME)
    private String name = "";

    @Parameters(
        index = "1",
        paramLabel = "ID|CHANNEL",
        description = "A root file system with this name, or with none yet.")
    private String target = "";

    @Mixin private NoteOptions note = new NoteOptions();

    @Override
    protected int run(NodeClient client) {
      var request =
          ReleaseImageRequest.newBuilder().setName(name).setAssetId(target).setNote(note.note());
      warm().ifPresent(request::setWarm);
      ImageName moved =
          change(client, ImageNameServiceGrpc.getReleaseImageMethod(), request.build()).getName();
      if (moved.hasWarming() && !noWait) {
        moved = awaitRelease(client, moved, moved.getWarming().getAssetId(), err());
      }
      return print(ReleaseImageResponse.newBuilder().setName(moved).build(), table(List.of(moved)));
    }
  }

  @Command(
      name = "rollback",
      description =
          "Returns a name to the asset before its current one. Each further rollback goes further back.")
  static final class RollbackCommand extends MutatingCommand {
    @Parameters(paramLabel = "IMAGE", description = NAME)
    private String name = "";

    @Option(
        names = "--to",
        paramLabel = "ID",
        description = "An earlier asset that \"image get\" lists.")
    private String target = "";

    @Mixin private NoteOptions note = new NoteOptions();

    @Override
    protected int run(NodeClient client) {
      var request =
          RollBackImageRequest.newBuilder().setName(name).setToAssetId(target).setNote(note.note());
      var response = change(client, ImageNameServiceGrpc.getRollBackImageMethod(), request.build());
      return print(response, table(List.of(response.getName())));
    }
  }
}
