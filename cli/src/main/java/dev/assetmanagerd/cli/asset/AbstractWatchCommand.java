package dev.assetmanagerd.cli.asset;

import dev.assetmanagerd.cli.base.ExitCodes;
import dev.assetmanagerd.cli.base.OptionConverters;
import dev.assetmanagerd.cli.base.RemoteCommand;
import dev.assetmanagerd.cli.base.TextTable;
import dev.assetmanagerd.client.CallFailedException;
import dev.assetmanagerd.client.ChangeWatcher;
import dev.assetmanagerd.client.NodeClient;
import dev.assetmanagerd.watch.v1.Change;
import dev.assetmanagerd.watch.v1.VmDetail;
import dev.assetmanagerd.watch.v1.VmSummary;
import dev.assetmanagerd.watch.v1.WatchAssetsRequest;
import java.time.Duration;
import java.util.stream.Collectors;
import picocli.CommandLine.Option;

/** A command that prints the changes of a watch, one on each line. */
public abstract class AbstractWatchCommand extends RemoteCommand {
  @Option(
      names = "--after",
      paramLabel = "POSITION",
      description =
          "Shows the changes after this position (from an earlier watch) or Raft log "
              + "index. Default: now.")
  private String position = "";

  /** Returns a request with the command's filters. */
  protected abstract WatchAssetsRequest.Builder filters();

  @Override
  public Duration defaultTimeout() {
    return ENDLESS;
  }

  @Override
  protected int run(NodeClient client) {
    ChangeWatcher watcher = new ChangeWatcher(client, filters().setAfter(position).build());
    try {
      watcher.run(this::show, this::outputIsClosed);
      return ExitCodes.OK;
    } catch (CallFailedException e) {
      if (!watcher.position().isEmpty()) {
        err().println("the last position is " + TextTable.shown(watcher.position()));
      }
      throw e;
    }
  }

  private void show(Change change) {
    if (structured()) {
      printOneOfMany(toJson(change));
      return;
    }
    String kind = OptionConverters.nameOf(change.getKind(), "KIND_");
    String action = OptionConverters.nameOf(change.getAction(), "ACTION_");
    String time = change.getTimeMillis() == 0 ? "-" : TextTable.time(change.getTimeMillis() / 1000);
    if (forPeople()) {
      out()
          .println(
              TextTable.shown(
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
    TextTable row = new TextTable("ID", "POSITION", "KIND", "ACTION", "DETAIL", "TIME");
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
                  ? " next: " + ChannelCommands.next(change.getChannel().getWarming())
                  : "");
      case LABELS ->
          change.getAsset().getName()
              + " labels: "
              + TextTable.labels(change.getAsset().getLabelsMap());
      case VM -> describe(change.getVm());
      case DETAIL_NOT_SET ->
          change.getKind() == Change.Kind.KIND_VM
              ? ""
              : change.getAsset().getName()
                  + " "
                  + (forPeople()
                      ? OptionConverters.statusOf(change.getAsset())
                      : OptionConverters.nameOf(change.getAsset().getStatus(), "ASSET_STATUS_"));
    };
  }

  private static String describe(VmDetail change) {
    VmSummary vm = change.getAfter();
    return change.getEventsList().stream()
            .map(event -> OptionConverters.nameOf(event, "EVENT_"))
            .collect(Collectors.joining(","))
        + (vm.hasOwner() ? " owner=" + vm.getOwner().getHost() : "")
        + (vm.getHeadId().isEmpty() ? "" : " head=" + vm.getHeadId());
  }
}
