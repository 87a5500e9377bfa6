package dev.assetmanagerd.cli.asset;

import dev.assetmanagerd.api.v1.AssetType;
import dev.assetmanagerd.cli.base.ExitCodes;
import dev.assetmanagerd.cli.base.RemoteCommand;
import dev.assetmanagerd.cli.base.Table;
import dev.assetmanagerd.cli.base.Values;
import dev.assetmanagerd.client.CallFailedException;
import dev.assetmanagerd.client.ChangeWatcher;
import dev.assetmanagerd.client.NodeClient;
import dev.assetmanagerd.watch.v1.Change;
import dev.assetmanagerd.watch.v1.WatchAssetsRequest;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import picocli.CommandLine.Command;
import picocli.CommandLine.Option;

/** {@code asset watch}. */
@Command(
    name = "watch",
    description = {
      "Prints changes of assets, leases, builds, channels and members, a line each, until it is interrupted or --timeout has passed.",
      "If a node fails, it continues at the next endpoint without a gap."
    })
final class WatchCommand extends RemoteCommand {
  @Option(
      names = "--after",
      paramLabel = "POSITION",
      description =
          "Shows the changes after this position (from an earlier watch) or Raft log "
              + "index. Default: now.")
  private String position = "";

  @Option(
      names = "--kind",
      paramLabel = "KIND",
      split = ",",
      converter = Values.Kinds.class,
      completionCandidates = Values.Kinds.class,
      description = "Only these: ${COMPLETION-CANDIDATES}.")
  private List<Change.Kind> kinds = new ArrayList<>();

  @Option(
      names = "--type",
      paramLabel = "TYPE",
      converter = Values.Types.class,
      completionCandidates = Values.Types.class,
      description = "Shows only changes to assets of this type.")
  private AssetType type = AssetType.ASSET_TYPE_UNSPECIFIED;

  @Option(
      names = "--label",
      paramLabel = "KEY=VALUE",
      description = "Shows only changes to assets with this label. May be given several times.")
  private List<Values.Label> labels = new ArrayList<>();

  @Option(
      names = "--id",
      paramLabel = "ASSET-ID",
      description = "Shows only changes to this asset. May be given several times.")
  private List<String> ids = new ArrayList<>();

  @Override
  public Duration defaultTimeout() {
    return ENDLESS;
  }

  @Override
  protected int run(NodeClient client) {
    var request =
        WatchAssetsRequest.newBuilder()
            .setAfter(position)
            .addAllKinds(kinds)
            .setType(type)
            .putAllLabelSelector(Values.Label.map(labels))
            .addAllIds(ids)
            .build();
    ChangeWatcher watcher = new ChangeWatcher(client, request);
    try {
      watcher.run(this::show, this::outputIsClosed);
      return ExitCodes.OK;
    } catch (CallFailedException e) {
      if (!watcher.position().isEmpty()) {
        err().println("the last position is " + Table.shown(watcher.position()));
      }
      throw e;
    }
  }

  private void show(Change change) {
    if (structured()) {
      printOneOfMany(toJson(change));
      return;
    }
    String kind = Values.nameOf(change.getKind(), "KIND_");
    String action = Values.nameOf(change.getAction(), "ACTION_");
    String time = change.getTimeMillis() == 0 ? "-" : Table.time(change.getTimeMillis() / 1000);
    if (forPeople()) {
      out()
          .println(
              Table.shown(
                  "%-20s %-10s %-7s %-7s %s  %s"
                      .formatted(
                          time,
                          change.getPosition(),
                          kind,
                          action,
                          change.getId(),
                          detail(change))));
      return;
    }
    Table row = new Table("ID", "POSITION", "KIND", "ACTION", "DETAIL", "TIME");
    row.add(change.getId(), change.getPosition(), kind, action, detail(change), time);
    print(row, false);
  }

  private String detail(Change change) {
    return switch (change.getDetailCase()) {
      case LEASE -> change.getAsset().getId() + " by " + change.getLease().getAcquiredBy();
      case BUILD ->
          "%s %s %d%% %s"
              .formatted(
                  change.getBuild().getDockerImage(),
                  change.getBuild().getStatus(),
                  change.getBuild().getProgressPercent(),
                  change.getBuild().getErrorMessage());
      case MEMBERS ->
          "term %d, voters %s, listeners %s"
              .formatted(
                  change.getMembers().getTerm(),
                  change.getMembers().getVotersList(),
                  change.getMembers().getListenersList());
      case CHANNEL ->
          change.getChannel().getCurrent().getAssetId()
              + (change.getChannel().hasWarming()
                  ? " next: " + ChannelCommands.next(change.getChannel())
                  : "");
      case LABELS ->
          change.getAsset().getName()
              + " labels: "
              + Table.labels(change.getAsset().getLabelsMap());
      case DETAIL_NOT_SET ->
          change.getAsset().getName()
              + " "
              + (forPeople()
                  ? Values.statusOf(change.getAsset())
                  : Values.nameOf(change.getAsset().getStatus(), "ASSET_STATUS_"));
    };
  }
}
